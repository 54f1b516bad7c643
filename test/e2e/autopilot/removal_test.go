//go:build e2e && unix

package autopilot

import (
	"os"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/cairn-kv/cairn/test/process"
	"github.com/cairn-kv/cairn/test/testtime"
)

// A member asks who has told it of its removal, and an etcd does not know that question.
func TestAMemberBelievesAnEtcdThatHasRemovedIt(t *testing.T) {
	heavy(t)
	g := &process.Group{T: t}
	for _, name := range []string{"a", "b", "c"} {
		g.Members = append(g.Members, process.NewMember(t, name, "--strict-reconfig-check=false"))
	}
	removed, etcds := g.Members[0], g.Members[1:]
	for _, m := range etcds {
		m.Program = os.Getenv("ETCD_PROGRAM")
		require.NotEmpty(t, m.Program, "set ETCD_PROGRAM")
	}
	g.Start()
	id := g.Status(removed).Header.MemberId
	removed.Stop()

	_, err := g.Connect(etcds...).MemberRemove(testtime.Context(t), id)
	require.NoError(t, err)
	require.Contains(t, removed.Refusal(), "permanently removed")
}
