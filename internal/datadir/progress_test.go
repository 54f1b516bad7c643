package datadir

import (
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
