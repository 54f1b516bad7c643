package datadir

import (
	"bufio"
	"bytes"
	"errors"
	"math"
	"math/rand/v2"
	"os"
	"path/filepath"
	"testing"

	"github.com/stretchr/testify/require"
	"golang.org/x/sys/unix"

	"github.com/cairn-kv/cairn/internal/state/machine"
	"github.com/cairn-kv/cairn/internal/storage/engine"
	"github.com/cairn-kv/cairn/internal/storage/engine/mem"
	"github.com/cairn-kv/cairn/internal/storage/vfs"
)

func TestAStreamIsWrittenAroundThePageCache(t *testing.T) {
	fs := vfs.NewGradual()
	defer fs.Close()
	dir := Dir{FS: fs, Path: t.TempDir()}
	require.NoError(t, dir.Create())
	d := dir.Databases(machine.Config{}, 0)

	source, random := mem.New(), rand.NewChaCha8([32]byte{})
	b, value := source.NewBatch(), make([]byte, 100_001)
	for i := range 200 { // two tables
		_, _ = random.Read(value)
		b.Set(engine.Key, []byte{byte(i)}, value)
	}
	require.NoError(t, source.Commit(b))
	sent := streamOf(t, source)
	require.NoError(t, d.receive(t.Context(), 1, "db-1", bufio.NewReader(bytes.NewReader(sent))))

	tables, err := filepath.Glob(d.path("db-1/*.sst"))
	require.NoError(t, err)
	require.NotEmpty(t, tables)
	cached := cachedBytes(t, tables...)
	received, err := d.engine(fs, d.path("db-1"))
	require.NoError(t, err)
	defer received.Close()
	require.True(t, bytes.Equal(sent, streamOf(t, received)), "the database has other content")

	if !writesAroundTheCache(t, d.path("probe")) {
		t.Skip("this file system has no writes around the page cache")
	}
	require.Less(t, cached, len(sent)/4)
}

// writesAroundTheCache tries a direct write. It does not use vfs.Direct, which the test checks.
func writesAroundTheCache(t *testing.T, name string) bool {
	f, err := os.OpenFile(name, os.O_CREATE|os.O_WRONLY|unix.O_DIRECT, vfs.FileMode)
	if err != nil {
		return false
	}
	_, err = f.Write(make([]byte, 1<<20)) // Go aligns such a large buffer
	return errors.Join(err, f.Close()) == nil && cachedBytes(t, name) == 0
}

// cachedBytes returns how much of the files is in the page cache.
func cachedBytes(t *testing.T, names ...string) (n int) {
	for _, name := range names {
		f, err := os.Open(name)
		require.NoError(t, err)
		var stat unix.Cachestat_t
		err = unix.Cachestat(uint(f.Fd()), &unix.CachestatRange{}, &stat, 0)
		require.NoError(t, f.Close())
		if err != nil {
			return math.MaxInt // the kernel is older than 6.5
		}
		n += int(stat.Cache) * os.Getpagesize()
	}
	return n
}
