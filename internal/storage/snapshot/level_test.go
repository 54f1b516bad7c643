//go:build long

package snapshot

import (
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/cairn-kv/cairn/internal/wire"
)

// The plan of a backup has to fit beside the index of a large store.
func TestLevelNeedsFewBytesForALeaf(t *testing.T) {
	const leaves = 100_000
	key := func(i int) []byte { // three records in a leaf, from transactions of 100 puts
		rev := wire.Rev{Main: int64(3 * i / 100), Sub: int64(3 * i % 100)}
		return wire.AppendRevKey(nil, rev, false)
	}
	run := func(i int) packer { return packer{size: 3500 + i%2*pageSize, count: 1 + i%3} }
	all, parts := level{first: 7}, [3]level{}
	for i := range leaves {
		parts[i/60_000*2].add(run(i), key(i)) // the second part stays empty
	}
	for i := range parts {
		all.join(&parts[i])
	}
	r, id, size := all.read(), all.first, 0
	for i := range leaves {
		require.True(t, r.next())
		require.Equal(t, page{id, run(i).pages(), run(i).count}, r.page)
		require.Equal(t, key(i), r.key)
		id += r.pages
	}
	require.False(t, r.next())
	require.Equal(t, all.first+all.pages, id)
	for _, chunk := range all.chunks {
		size += cap(chunk)
	}
	require.Less(t, size, 8*leaves)
}
