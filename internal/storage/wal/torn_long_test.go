//go:build long

package wal

import (
	"errors"
	"fmt"
	"slices"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"
	"go.etcd.io/raft/v3/raftpb"

	"github.com/cairn-kv/cairn/internal/storage/vfs"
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

func TestFlippedBitsAreRefused(t *testing.T) {
	const n = 8
	for _, size := range []int{3, 150} {
		data, at := image(t, n, size)
		last := at[len(at)-2]
		for pos := int64(0); pos < last; pos++ {
			bit := byte(1) << (pos % 8)
			bad := slices.Clone(data)
			bad[pos] ^= bit
			fs := placeLog(t, bad)
			l, rec, err := Open(fs, "/m/wal", Options{SegmentSize: 4096})
			if err == nil {
				// Padding carries nothing.
				require.Len(t, rec.Entries, n, "bit of byte %d is lost silently", pos)
				require.Zero(t, data[pos], "byte %d", pos)
				require.NoError(t, l.Close())
				continue
			}
			var corrupt *CorruptError
			require.True(t, errors.As(err, &corrupt), "byte %d: %v", pos, err)
			require.Equal(t, firstSegment, corrupt.File)
			start := corrupt.Offset
			// A wrong checksum to start from shows in the record behind it.
			require.True(t, start <= max(pos, 16), "byte %d: %v", pos, err)
			require.ErrorContains(t, err, firstSegment)
			require.ErrorContains(t, err, fmt.Sprintf("offset %d", start))
			_, verifyErr := Verify(fs, "/m/wal")
			require.Equal(t, err.Error(), verifyErr.Error())
			after, err := vfs.ReadFile(fs, firstSegment, 1<<20)
			require.NoError(t, err)
			require.Equal(t, bad, after, "what is refused is not touched")
		}
	}
}

// No single flipped bit changes what a start reads: it is an error, or has no effect.
func TestEveryFlippedBit(t *testing.T) {
	fs := newFS(t)
	o := Options{SegmentSize: 2048}
	l := mustCreate(t, fs, o)
	for i := uint64(1); i <= 6; i++ {
		term := 1 + i/3
		data := ""
		if i%3 != 0 { // a new leader begins with an empty entry
			data = "value"
		}
		require.NoError(t, l.Append(hard(term, 0xb4d2a8f31aad387e, i-1),
			[]*raftpb.Entry{entry(term, i, data)}, true))
		if i == 5 {
			require.NoError(t, l.Mark(Mark{Index: 4, Term: 2, ConfState: &raftpb.ConfState{
				Voters: []uint64{0xb4d2a8f31aad387e}}}))
		}
	}
	require.NoError(t, l.Close())
	want, err := Load(fs, "/m/wal")
	require.NoError(t, err)
	names, err := fs.List("/m/wal")
	require.NoError(t, err)
	flips := 0
	for _, name := range names {
		path := "/m/wal/" + name
		whole, err := vfs.ReadFile(fs, path, 1<<20)
		require.NoError(t, err)
		for at := range whole[:written(whole)] {
			for bit := range 8 {
				flips++
				whole[at] ^= 1 << bit
				require.NoError(t, vfs.WriteFile(fs, path, whole))
				got, err := Load(fs, "/m/wal")
				whole[at] ^= 1 << bit
				if err != nil {
					continue
				}
				require.Equal(t, describe(want), describe(got), "%s, byte %d, bit %d", name, at, bit)
			}
		}
		require.NoError(t, vfs.WriteFile(fs, path, whole))
	}
	t.Log(flips, "bits")
}

// TestHoleInTheLastSyncedWrite zeroes a sector of the last write. A commit index was written behind
// it, which shows that the write was synced.
func TestHoleInTheLastSyncedWrite(t *testing.T) {
	for _, first := range []*raftpb.HardState{nil, hard(1, 1, 1)} { // what ends the last write
		for size := range sectorSize {
			fs := newFS(t)
			l := mustCreate(t, fs, Options{SegmentSize: 16 << 10})
			require.NoError(t, l.Append(hard(1, 1, 0), run(1, 1, 1), true))
			at := l.off
			value := strings.Repeat("x", 2*sectorSize+size)
			require.NoError(t, l.Append(first, []*raftpb.Entry{entry(1, 2, value)}, true))
			require.NoError(t, l.Append(hard(1, 1, 2), nil, false))
			require.NoError(t, l.Close())
			zero(t, fs, (at+sectorSize)/sectorSize*sectorSize, sectorSize)
			var damage *CorruptError
			_, _, err := Open(fs, "/m/wal", Options{SegmentSize: 16 << 10})
			require.ErrorAs(t, err, &damage, "%d bytes", size)
		}
	}
}
