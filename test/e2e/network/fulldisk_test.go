//go:build linux && e2e

package network

import (
	"fmt"
	"math/rand/v2"
	"os/exec"
	"path/filepath"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"
	pb "go.etcd.io/etcd/api/v3/etcdserverpb"
	"go.etcd.io/etcd/api/v3/v3rpc/rpctypes"
	clientv3 "go.etcd.io/etcd/client/v3"
	"google.golang.org/grpc/codes"
	"google.golang.org/grpc/status"

	"github.com/cairn-kv/cairn/test/process"
	"github.com/cairn-kv/cairn/test/testtime"
)

// onSmallDisks starts members that have the directory of a flag on disks of 128 MiB.
func onSmallDisks(t *testing.T, n int, flags ...string) (*process.Group, map[string]*process.Disk) {
	if unable != "" {
		t.Skip("SKIP: " + unable)
	}
	g, disks := &process.Group{T: t}, map[string]*process.Disk{}
	for i := range n {
		name := fmt.Sprint("small", i)
		disks[name] = newDisk(t, 128<<20)
		m := process.NewMember(t, name, "--wal-dir", filepath.Join(t.TempDir(), "wal"))
		for _, flag := range flags {
			m.Flags = append(m.Flags, "--"+flag, filepath.Join(disks[name].Path, flag))
		}
		g.Members = append(g.Members, m)
	}
	g.Start()
	return g, disks
}

// putMiB writes a value that does not compress.
func putMiB(t *testing.T, c *clientv3.Client, i int) error {
	value := make([]byte, 1<<20)
	_, _ = rand.NewChaCha8([32]byte{byte(i)}).Read(value)
	_, err := c.Put(testtime.Context(t), fmt.Sprint("large/", i), string(value))
	return err
}

func awaitWrites(t *testing.T, m *process.Member) {
	t.Helper()
	c := m.Connect()
	testtime.UntilNoError(t, "a write", func() error {
		_, err := c.Put(testtime.Context(t), "again", "")
		return err
	})
}

// health returns the response of a member to /health.
func health(t testing.TB, m *process.Member) string {
	_, body, err := m.Page("/health", testtime.Patience)
	require.NoError(t, err)
	return body
}

// The disk of the leader has 0 bytes left. Nobody restarts the member, or disarms an alarm.
func TestOneDiskIsFull(t *testing.T) {
	// The log and the database meet the error of the kernel in different code.
	for _, flag := range []string{"wal-dir", "data-dir"} {
		t.Run(flag, func(t *testing.T) {
			g, disks := onSmallDisks(t, 3, flag)
			full := g.Leader()
			well := g.Others(full)[0]
			c, own := well.Connect(), full.Connect()
			require.NoError(t, disks[full.Name].Fill(0))
			written := 0
			for ; !strings.Contains(full.Out.String(), "the member waits for space"); written++ {
				require.NoError(t, putMiB(t, c, written), "%s", full.Out)
			}
			require.NoError(t, putMiB(t, c, written))
			require.ErrorIs(t, putMiB(t, own, 0), rpctypes.ErrNoSpace)
			_, err := own.Get(testtime.Context(t), "large/0", clientv3.WithSerializable())
			require.NoError(t, err)
			_, err = pb.NewKVClient(own.ActiveConnection()).Range(testtime.Context(t),
				&pb.RangeRequest{Key: []byte("large/0")})
			require.Equal(t, codes.Unavailable, status.Code(err), err)
			require.Contains(t, health(t, full), "DISK FULL")
			require.Contains(t, health(t, well), `"true"`)
			out, _ := exec.Command(process.Binary, "doctor", "--endpoints", well.URL()).Output()
			require.Contains(t, string(out), "MiB left ("+disks[full.Name].Path)

			disks[full.Name].Empty()
			awaitWrites(t, full)
			full.Kill()
			full.Start()
			g.Agree()
			r, err := own.Get(testtime.Context(t), "large/", clientv3.WithPrefix(),
				clientv3.WithCountOnly())
			require.NoError(t, err)
			require.EqualValues(t, written+1, r.Count)
		})
	}
}

// A single member fills its volume with keys, and keeps the space that it needs to delete them.
func TestASmallVolume(t *testing.T) {
	g, _ := onSmallDisks(t, 1, "wal-dir", "data-dir")
	m, c := g.Members[0], g.Connect()
	written := 0
	for putMiB(t, c, written) == nil {
		written++
	}
	t.Logf("%d MiB fit", written)
	require.Greater(t, written, 32, "%s", m.Out)
	r, err := c.Delete(testtime.Context(t), "large/", clientv3.WithPrefix())
	require.NoError(t, err, "%s", m.Out)
	_, err = c.Compact(testtime.Context(t), r.Header.Revision, clientv3.WithCompactPhysical())
	require.NoError(t, err)
	_, err = c.Defragment(testtime.Context(t), m.URL())
	require.NoError(t, err)
	awaitWrites(t, m)
}
