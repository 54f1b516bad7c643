//go:build e2e && unix

package cluster

import (
	"os/exec"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/cairn-kv/cairn/test/process"
	"github.com/cairn-kv/cairn/test/testtime"
)

func TestCommandsTakeMembersByName(t *testing.T) {
	t.Parallel()
	g := process.NewGroup(t, 2)
	endpoints := g.Members[0].URL() + "," + g.Members[1].URL()
	cairn := func(args ...string) string {
		args = append([]string{"--endpoints", endpoints, "--command-timeout", "45s"}, args...)
		out, _ := exec.Command(process.Binary, args...).CombinedOutput()
		return string(out)
	}
	m := g.Members[1]
	var id string
	for line := range strings.Lines(cairn("member", "list")) {
		if strings.Contains(line, m.PeerURL()+",") {
			id, _, _ = strings.Cut(line, ",")
		}
	}
	require.NotEmpty(t, id)
	require.Contains(t, cairn("member", "update", m.Name, "--peer-urls", m.PeerURL()),
		id+" updated")
	require.Contains(t, cairn("member", "remove", "nobody"), "member not found")
	var out string
	testtime.Until(t, "a leader", func() bool {
		out = cairn("move-leader", m.Name)
		return !strings.Contains(out, "no leader") && !strings.Contains(out, "not leader")
	})
	require.Contains(t, out, " to "+id)
}
