//go:build e2e && linux

package single

import (
	"os"
	"os/exec"
	"path/filepath"
	"testing"

	"github.com/stretchr/testify/require"
	clientv3 "go.etcd.io/etcd/client/v3"

	"github.com/cairn-kv/cairn/test/process"
	"github.com/cairn-kv/cairn/test/testtime"
)

func verify(t *testing.T, p server) (out string, sound bool) {
	t.Helper()
	b, err := exec.Command(process.Binary, "verify", "--data-dir", p.Dir).CombinedOutput()
	return string(b), err == nil
}

// The tool finds a changed bit in the log and in the database. It reports nothing for undamaged
// files.
func TestVerify(t *testing.T) {
	t.Parallel()
	p := start(t)
	c := p.Connect()
	fill(t, c, 500)
	lease, err := c.Grant(testtime.Context(t), 600)
	require.NoError(t, err)
	_, err = c.Put(testtime.Context(t), "leased", "", clientv3.WithLease(lease.ID))
	require.NoError(t, err)
	_, err = c.Delete(testtime.Context(t), "key1", clientv3.WithPrefix())
	require.NoError(t, err)
	fill(t, c, 300)
	r, err := c.Get(testtime.Context(t), "key2")
	require.NoError(t, err)
	_, err = c.Compact(testtime.Context(t), r.Header.Revision-100, clientv3.WithCompactPhysical())
	require.NoError(t, err)
	out, sound := verify(t, p)
	require.False(t, sound, "a running member's directory is in use")
	require.Contains(t, out, "in use by another process")
	p.Kill()
	out, sound = verify(t, p)
	require.True(t, sound, out)
	p.Start()
	p.Stop()
	out, sound = verify(t, p)
	require.True(t, sound, out)
	require.Contains(t, out, "501 keys")
	require.Contains(t, out, "1 leases")

	tables, err := filepath.Glob(filepath.Join(p.Dir, "member", "db", "*.sst"))
	require.NoError(t, err)
	require.NotEmpty(t, tables)
	largest := tables[0]
	for _, f := range tables {
		if size(t, f) > size(t, largest) {
			largest = f
		}
	}
	for _, file := range []string{largest, p.segments()[0]} {
		whole, n := written(t, file)
		damaged := append([]byte(nil), whole...)
		at := n / 3
		// inside of a value, because damage in the padding of a log record has no effect
		for file != largest && damaged[at] != 'x' {
			at++
		}
		damaged[at] ^= 1
		require.NoError(t, os.WriteFile(file, damaged, 0o600))
		out, sound = verify(t, p)
		require.False(t, sound, file)
		require.Contains(t, out, "FAULT")
		require.Contains(t, out, filepath.Base(filepath.Dir(file)))
		require.NoError(t, os.WriteFile(file, whole, 0o600))
		out, sound = verify(t, p)
		require.True(t, sound, out)
	}
	p.Start()
}

func size(t *testing.T, file string) int64 {
	t.Helper()
	fi, err := os.Stat(file)
	require.NoError(t, err)
	return fi.Size()
}
