//go:build long

package wal

import (
	"fmt"
	"slices"
	"testing"
)

func TestTornTailAtEveryByte(t *testing.T) {
	const n = 6
	for _, size := range []int{1, 11, 700} {
		data, at := image(t, n, size)
		whole := len(at) - 1 - n // records before the first entry
		for cut := at[whole+n-2]; cut < at[whole+n]; cut++ {
			left := n - 2
			if cut >= at[whole+n-1] {
				left = n - 1
			}
			onBoundary := slices.Contains(at, cut)
			what := fmt.Sprintf("entries of %d bytes, cut at %d", size, cut)
			requireEntries(t, placeLog(t, data[:cut]), left, !onBoundary, "end of file: "+what)

			zeroed := slices.Clone(data)
			clear(zeroed[cut:])
			// Zeros that were zeros before do no harm.
			lastByte := at[whole+left+1]
			for lastByte > 0 && data[lastByte-1] == 0 {
				lastByte--
			}
			want, torn := left, !onBoundary
			if cut >= lastByte {
				want, torn = left+1, false
			}
			requireEntries(t, placeLog(t, zeroed), want, torn, "zeros: "+what)
		}
	}
}
