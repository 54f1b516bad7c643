package connections

import (
	"os"
	"os/exec"
	"path/filepath"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/cairn-kv/cairn/client"
	"github.com/cairn-kv/cairn/compat/process"
	"github.com/cairn-kv/cairn/test/testtime"
)

// etcd waits for the index in a simple token, which the new log of a restore has not reached.
func TestTheClientOutlastsARestoreWithPasswords(t *testing.T) {
	if !*long {
		t.Skip("it needs -long")
	}
	etcd, cairn, err := process.Build()
	require.NoError(t, err)
	etcdutl, err := process.Etcdutl("3.7")
	require.NoError(t, err)
	for program, tool := range map[process.Program][]string{
		etcd: {etcdutl}, cairn: {cairn.Path, "utl"},
	} {
		t.Run(string(program.Kind), func(t *testing.T) {
			ctx, backup := testtime.Context(t), filepath.Join(t.TempDir(), "backup")
			s, err := process.New(program, t.TempDir())
			require.NoError(t, err)
			require.NoError(t, s.Start(ctx))
			t.Cleanup(func() { require.NoError(t, s.Kill()) })
			run := func(path string, args ...string) {
				out, err := exec.Command(path, args...).CombinedOutput()
				require.NoError(t, err, "%s", out)
			}
			for _, args := range [][]string{{"user", "add", "root:secret"},
				{"user", "grant-role", "root", "root"}, {"auth", "enable"},
				{"snapshot", "save", backup, "--user", "root:secret"}} {
				run(cairn.Path, append(args, "--endpoints", s.Addr)...)
			}
			connect := func() *client.Client {
				c, err := client.New(client.Config{Endpoints: []string{s.Addr}, Username: "root",
					Password: "secret", DialTimeout: testtime.Limit()})
				require.NoError(t, err)
				t.Cleanup(func() { _ = c.Close() })
				return c
			}
			writer := connect()
			for range 100 {
				_, err := writer.Grant(ctx, 60) // an entry in the log, but no revision
				require.NoError(t, err)
			}
			c := connect()
			changes := c.Watch(ctx, "k", client.WithCreatedNotify())
			<-changes

			require.NoError(t, s.Kill())
			require.NoError(t, os.RemoveAll(s.DataDir()))
			run(tool[0], append(tool[1:], "snapshot", "restore", backup, "--data-dir", s.DataDir(),
				"--name", s.Name(), "--initial-cluster", s.Initial(),
				"--initial-advertise-peer-urls", s.PeerURL())...)
			require.NoError(t, s.Start(ctx))
			_, err = c.Get(ctx, "k")
			require.NoError(t, err)
			_, err = c.Put(ctx, "k", "v")
			require.NoError(t, err)
			// A watch brings the change, or says that the cluster has another history.
			response := <-changes
			require.NoError(t, ctx.Err())
			require.True(t, len(response.Events) == 1 || response.Err() != nil, response)
		})
	}
}
