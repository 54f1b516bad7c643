package files

import (
	"bytes"
	"io"
	"os"
	"path/filepath"
	"testing"

	"filippo.io/age"
	"github.com/klauspost/compress/zstd"
	"github.com/stretchr/testify/require"

	"github.com/cairn-kv/cairn/test/testtime"
)

// The recipe in docs/format/archive.md needs no code of cairn.
func TestEtcdServesABaseOfTheArchive(t *testing.T) {
	dir, archive := t.TempDir(), t.TempDir()
	key := filepath.Join(t.TempDir(), "archive.key")
	cairn(t, "archive", "key", key)
	s, c := start(t, cairnProgram, dir)
	fill(t, c)
	require.NoError(t, s.Stop())
	t.Setenv("ETCD_ARCHIVE", archive)
	t.Setenv("ETCD_ARCHIVE_KEY_FILE", key)
	_, c = start(t, cairnProgram, dir)
	var done []string
	testtime.Until(t, "a base in the archive", func() bool {
		done, _ = filepath.Glob(archive + "/*/base/*/done")
		return len(done) > 0
	})

	read := func(name string) io.Reader {
		b, err := os.ReadFile(name)
		require.NoError(t, err)
		return bytes.NewReader(b)
	}
	identities, err := age.ParseIdentities(read(key))
	require.NoError(t, err)
	compressed, err := age.Decrypt(read(filepath.Dir(done[0])+"/part-000000"), identities...)
	require.NoError(t, err)
	z, err := zstd.NewReader(compressed)
	require.NoError(t, err)
	defer z.Close()
	base, err := io.ReadAll(z)
	require.NoError(t, err)
	file := filepath.Join(t.TempDir(), "snapshot.db")
	require.NoError(t, os.WriteFile(file, base, 0o600))
	_, etcd := start(t, etcdProgram, restored(t, file))
	compareKeys(t, c, etcd)
}
