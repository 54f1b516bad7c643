package endings

import (
	"testing"

	"github.com/stretchr/testify/require"
)

var (
	byAnn  = Ending{Deleted, "ann"}
	expiry = Ending{Cause: Expired}
)

func TestAListJoinsEqualEndings(t *testing.T) {
	var l List
	require.Zero(t, l.At(0))
	require.Empty(t, l.Between(0, 9))
	l.Add(3, byAnn)
	earlier := l
	l.Add(5, byAnn)
	l.Add(7, expiry)
	l.Add(9, byAnn)
	for revision, want := range map[int64]Ending{2: {}, 3: byAnn, 5: byAnn, 6: {}, 7: expiry,
		9: byAnn, 10: {}} {
		require.Equal(t, want, l.At(revision), revision)
	}
	require.Zero(t, earlier.At(5))
	require.Equal(t, Spans{{3, 5, byAnn}, {7, 7, expiry}}, l.Between(5, 8))

	l.ForgetBefore(7)
	require.Equal(t, Spans{{7, 7, expiry}, {9, 9, byAnn}}, l.Between(0, 99))
}

func TestAListHasABound(t *testing.T) {
	var l List
	for i := range int64(2 * MaxSpans) {
		l.Add(2*i+1, byAnn)
		l.Add(2*i+2, expiry)
	}
	require.Len(t, l.Between(0, 4*MaxSpans), MaxSpans)
	require.Zero(t, l.At(3*MaxSpans))
	require.Equal(t, byAnn, l.At(3*MaxSpans+1))
	require.True(t, l.Crowded(1))
	require.False(t, l.Crowded(4*MaxSpans-100))
}
