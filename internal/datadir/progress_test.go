package datadir

import (
	"os"
	"path/filepath"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/cairn-kv/cairn/internal/state/cluster"
	"github.com/cairn-kv/cairn/internal/storage/vfs"
	"github.com/cairn-kv/cairn/internal/storage/vfs/vfstest"
)

const peerProgressV1 = "cairn progress 1 3cc93087\n" +
	`{"cluster":7,"others":[{"member":2,"term":3,"index":40}]}` + "\n"

func TestPeerProgressFile(t *testing.T) {
	d := Dir{FS: vfstest.NewMemory(), Path: "/data"}
	require.NoError(t, d.now().Create())
	want := []cluster.Progress{{Member: 2, Term: 3, Index: 40}}
	require.NoError(t, d.SavePeerProgress(7, want))
	path := filepath.Join(d.now().Home, peerProgressFile)
	b, err := vfs.ReadFile(d.FS, path, maxSummed)
	require.NoError(t, err)
	require.Equal(t, peerProgressV1, string(b))
	got, err := d.PeerProgress(7)
	require.NoError(t, err)
	require.Equal(t, want, got)
	got, err = d.PeerProgress(8)
	require.NoError(t, err)
	require.Empty(t, got, "of another cluster")

	// A wrong number would turn a healthy member away.
	for i := range b {
		damaged := []byte(peerProgressV1)
		damaged[i] ^= 1
		require.NoError(t, vfs.WriteFile(d.FS, path, damaged))
		_, err = d.PeerProgress(7)
		require.ErrorContains(t, err, "damaged", "byte %d", i)
	}
}

const peerProgressWithBirth = "cairn progress 1 b8585b19\n" +
	`{"cluster":7,"others":null,"birth":1799143532917558152}` + "\n"

// bornFS gives all its files one birth.
type bornFS struct {
	vfs.FS
	birth vfs.Birth
}

func (f *bornFS) Birth(string) vfs.Birth { return f.birth }

func TestOnlyTwoKnownBirthsShowACopy(t *testing.T) {
	const birth = 1799143532917558152
	for _, c := range []struct {
		written, found vfs.Birth
		copied         bool
	}{{birth, birth, false}, {birth, birth + 1, true}, {birth, 0, false}, {0, birth, false}} {
		fs := &bornFS{vfstest.NewMemory(), c.written}
		d := Dir{FS: fs, Path: "/data"}
		require.NoError(t, d.now().Create())
		require.False(t, d.Copied(), "without the file")
		require.NoError(t, d.SavePeerProgress(7, nil))
		if c.written != 0 {
			b, err := vfs.ReadFile(fs, filepath.Join(d.now().Home, peerProgressFile), maxSummed)
			require.NoError(t, err)
			require.Equal(t, peerProgressWithBirth, string(b))
		}
		fs.birth = c.found
		require.Equal(t, c.copied, d.Copied(), c)
	}
}

func TestARenameOrAChangeOfModesIsNoCopy(t *testing.T) {
	d := Dir{Path: filepath.Join(t.TempDir(), "data")}
	require.NoError(t, d.now().Create())
	require.NoError(t, d.SavePeerProgress(7, nil))
	require.False(t, d.Copied())

	moved := Dir{Path: d.Path + "-moved"}
	require.NoError(t, os.Rename(d.Path, moved.Path))
	require.NoError(t, os.Chmod(filepath.Join(moved.now().Home, peerProgressFile), 0o660))
	require.False(t, moved.Copied())
}
