//go:build e2e && linux

package single

import (
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"
	clientv3 "go.etcd.io/etcd/client/v3"

	"github.com/cairn-kv/cairn/test/process"
	"github.com/cairn-kv/cairn/test/testtime"
)

// segments returns the files of the log, oldest first.
func (p server) segments() []string {
	p.T.Helper()
	files, err := filepath.Glob(filepath.Join(p.Dir, "member", "wal", "*.wal"))
	require.NoError(p.T, err)
	require.NotEmpty(p.T, files)
	slices.Sort(files)
	return files
}

// written returns the number of bytes in a log file that contain records. The rest was allocated in
// advance.
func written(t *testing.T, file string) (data []byte, n int) {
	t.Helper()
	data, err := os.ReadFile(file)
	require.NoError(t, err)
	for n = len(data); n > 0 && data[n-1] == 0; n-- {
	}
	return data, n
}

func fill(t *testing.T, c *clientv3.Client, n int) {
	t.Helper()
	for i := range n {
		_, err := c.Put(testtime.Context(t), fmt.Sprintf("key%d", i), strings.Repeat("x", 100))
		require.NoError(t, err)
	}
}

func TestASecondProcessIsRefused(t *testing.T) {
	t.Parallel()
	p := start(t)
	second := process.NewMember(t, "default")
	second.Dir = p.Dir
	out := second.Refusal()
	require.Contains(t, out, "in use by another process")
	require.Contains(t, out, p.Dir)
	fill(t, p.Connect(), 1) // the first server still works
	p.Alive()
	// A second server cannot use the same address either.
	other := process.NewMember(t, "default")
	other.Client = p.Client
	require.Contains(t, other.Refusal(), "address already in use")
	require.NoDirExists(t, other.Dir)
	p.Stop()
	second.Start() // the directory is free again
	second.Stop()
}

// If synced data is damaged, the server does not repair the log by deleting it. It reports the
// position, and does not change the files.
func TestACorruptLogIsRefused(t *testing.T) {
	t.Parallel()
	p := start(t)
	fill(t, p.Connect(), 200)
	p.Kill()
	file := p.segments()[0]
	data, n := written(t, file)
	at := n / 2
	// inside of a value, because damage in the padding of a record has no effect
	for data[at] != 'x' {
		at++
	}
	data[at] ^= 0x10
	require.NoError(t, os.WriteFile(file, data, 0o600))
	for range 2 {
		out := p.Refusal()
		require.Contains(t, out, filepath.Base(file))
		var offset int
		i := strings.Index(out, "offset ")
		require.GreaterOrEqual(t, i, 0, "%s", out)
		_, err := fmt.Sscanf(out[i:], "offset %d", &offset)
		require.NoError(t, err, "%s", out)
		require.LessOrEqual(t, offset, at, "the record with the damage")
		require.Greater(t, offset, at-1000)
		same, err := os.ReadFile(file)
		require.NoError(t, err)
		require.Equal(t, data, same)
	}
	data[at] ^= 0x10
	require.NoError(t, os.WriteFile(file, data, 0o600))
	p.Start()
	get, err := p.Connect().Get(testtime.Context(t), "key", clientv3.WithPrefix(),
		clientv3.WithCountOnly())
	require.NoError(t, err)
	require.EqualValues(t, 200, get.Count)
}

// A power failure leaves the last write incomplete. That write was not acknowledged, and no other
// write is lost.
func TestATornTailIsRepaired(t *testing.T) {
	t.Parallel()
	p := start(t)
	fill(t, p.Connect(), 50)
	p.Kill()
	file := p.segments()[len(p.segments())-1]
	data, n := written(t, file)
	// The beginning of an incomplete record, as large as one sector.
	torn := []byte{0x60, 2, 0, 0, 0, 0, 0, 0, 0x08, 2, 0x10, 0xff, 0xff, 3, 0x1a}
	n = (n + 7) / 8 * 8
	copy(data[n:], torn)
	for i := n + len(torn); i < (n+512)/512*512; i++ {
		data[i] = 0x55
	}
	require.NoError(t, os.WriteFile(file, data, 0o600))
	p.Start()
	require.Contains(t, p.Out.String(), "torn")
	c := p.Connect()
	get, err := c.Get(testtime.Context(t), "key", clientv3.WithPrefix(), clientv3.WithCountOnly())
	require.NoError(t, err)
	require.EqualValues(t, 50, get.Count)
	fill(t, c, 60)
	p.Kill()
	p.Start() // the server appends to the repaired log
	get, err = c.Get(testtime.Context(t), "key", clientv3.WithPrefix(), clientv3.WithCountOnly())
	require.NoError(t, err)
	require.EqualValues(t, 60, get.Count)
	p.Stop()
}

func TestADamagedEtcdDirectoryIsRefused(t *testing.T) {
	t.Parallel()
	p := process.NewMember(t, "default")
	snap := filepath.Join(p.Dir, "member", "snap")
	require.NoError(t, os.MkdirAll(snap, 0o700))
	require.NoError(t, os.WriteFile(filepath.Join(snap, "db"), []byte("bolt"), 0o600))
	require.Contains(t, p.Refusal(), "not a database file")
}
