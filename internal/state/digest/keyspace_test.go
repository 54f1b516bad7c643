package digest

import (
	"testing"

	"github.com/stretchr/testify/require"
)

// follow returns the keyspace of a member that has started at an entry. Each entry writes.
func follow(start, end, altered uint64) (k Keyspace) {
	var writes Sum
	k.Add(start, int64(start), -1, 0)
	for index := start + 1; index <= end; index++ {
		writes += Sum(index).Bool(index == altered)
		k.Add(index, int64(index), -1, writes)
	}
	return k
}

func TestMembersFindAnEntryThatAllRemember(t *testing.T) {
	for _, end := range []uint64{5000, 3 * maxChanges} {
		members := []Keyspace{follow(0, end, 0), follow(1500, end+900, 0), follow(7, end, 2100)}
		var since uint64
		var sums [3]uint32
		for range 2 {
			for i, k := range members {
				var ok bool
				sums[i], since, ok = k.Between(since, end)
				require.True(t, ok)
			}
		}
		require.Equal(t, sums[0], sums[1])
		require.NotEqual(t, sums[0], sums[2])

		_, _, ok := members[1].Between(0, 1499)
		require.False(t, ok)
	}
}

func TestRevisionsShowWithoutAWrite(t *testing.T) {
	sum := func(rev, compacted int64) uint32 {
		var k Keyspace
		k.Add(9, rev, compacted, 0)
		sum, _, _ := k.Between(0, 9)
		return sum
	}
	require.NotEqual(t, sum(5, 3), sum(4, 3))
	require.NotEqual(t, sum(5, 3), sum(5, 2))
}
