package past

import (
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/cairn-kv/cairn/client"
	"github.com/cairn-kv/cairn/internal/archive"
)

// An undo that got only a part of a revision would leave the rest out, and say nothing.
func TestRecentChangesOfferOnlyWholeRevisions(t *testing.T) {
	value := make([]byte, maxTailBytes/4) // three of them fit
	r := &recentChanges{after: 1}
	for _, revision := range []int64{2, 3, 3, 4, 5} {
		r.add(Change{In: Revision{Revision: revision}, Kv: &client.KeyValue{Value: value}})
	}
	require.LessOrEqual(t, r.bytes, maxTailBytes)
	require.False(t, r.reach(archive.At{Revision: 2}), "it has only one change of revision 3")
	require.True(t, r.reach(archive.At{Revision: 3}))

	var got []int64
	require.NoError(t, r.each(3, func(c Change) error {
		got = append(got, c.In.Revision)
		return nil
	}))
	require.Equal(t, []int64{4, 5}, got)
}
