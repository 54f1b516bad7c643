package connections

import (
	"fmt"
	"os/exec"
	"strings"
	"sync"
	"testing"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"github.com/cairn-kv/cairn/compat/process"
	"github.com/cairn-kv/cairn/test/relay"
	"github.com/cairn-kv/cairn/test/testtime"
)

// The kernel ends a connection of etcdctl whose socket could send nothing for 6 s.
func TestCommandsShareASlowLink(t *testing.T) {
	if !*long {
		t.Skip("it needs -long")
	}
	etcd, cairn, err := process.Build()
	require.NoError(t, err)
	etcdctl, err := process.Tool("etcdctl")
	require.NoError(t, err)
	little := []string{"--memory-limit", "256MiB"}
	for name, c := range map[string]struct {
		server        process.Program
		args, command []string
	}{
		"etcd":                  {etcd, nil, []string{etcdctl}},
		"cairn":                 {cairn, little, []string{cairn.Path, "ctl"}},
		"cairn, etcd's command": {cairn, little, []string{etcdctl}},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			s, err := process.New(c.server, t.TempDir(), c.args...)
			require.NoError(t, err)
			require.NoError(t, s.Start(testtime.Context(t)))
			t.Cleanup(func() { _ = s.Kill() })
			addr := (&relay.Link{UploadRate: 700_000}).Listen(t, s.Addr)
			var puts sync.WaitGroup
			for i := range 40 {
				put := exec.CommandContext(testtime.Context(t), c.command[0], c.command[1:]...)
				put.Args = append(put.Args, "--endpoints", addr, "--dial-timeout", "5m",
					"--command-timeout", "5m", "put", fmt.Sprint(i))
				put.Stdin = strings.NewReader(strings.Repeat("v", 500_000))
				puts.Go(func() {
					out, err := put.CombinedOutput()
					assert.NoError(t, err, "%s", out)
				})
			}
			puts.Wait()
		})
	}
}
