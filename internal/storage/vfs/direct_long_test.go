//go:build long

package vfs

import (
	"bytes"
	"math/rand/v2"
	"os"
	"path/filepath"
	"testing"

	"github.com/stretchr/testify/require"
)

// TestDirectWritesEqualPlainOnes appends to files of zeros, and beyond their ends.
func TestDirectWritesEqualPlainOnes(t *testing.T) {
	gradual := NewGradual()
	defer gradual.Close()
	fs, source := Direct(gradual), rand.NewChaCha8([32]byte{})
	random := rand.New(source)
	sizes := []int{1, 300, directBlock - 1, directBlock, 3*directBlock + 7, maxDirect,
		maxDirect + 9}
	for _, zeros := range []int{0, 10_000, 8 * maxDirect, 8*maxDirect + 100} {
		name := filepath.Join(t.TempDir(), "log")
		f, err := fs.Create(name, Unspecified)
		require.NoError(t, err)
		want := make([]byte, zeros)
		_, err = f.WriteAt(want, 0)
		require.NoError(t, err)
		for i, at := 0, 0; i < 40; i++ {
			b := make([]byte, sizes[random.IntN(min(len(sizes), 2+i/2))])
			if gap := int(wholeBlocks(int64(at))) - at; i%5 == 3 && gap > 0 {
				b = make([]byte, gap)
			} else if i%5 == 4 { // whole blocks in aligned memory are written without a copy
				b = alignedBytes(2 * directBlock)
			}
			_, _ = source.Read(b)
			n, err := f.WriteAt(b, int64(at))
			require.NoError(t, err)
			require.Equal(t, len(b), n)
			want = append(want, make([]byte, max(0, at+n-len(want)))...)
			at += copy(want[at:], b)

			got, err := os.ReadFile(name)
			require.NoError(t, err)
			require.True(t, bytes.Equal(want, got), "%d zeros, write %d", zeros, i)
			if i%7 == 6 { // the next write does not know the start of its block
				require.NoError(t, f.Close())
				f, err = fs.OpenReadWrite(name, Unspecified)
				require.NoError(t, err)
			}
		}
		require.NoError(t, f.Close())
	}
}
