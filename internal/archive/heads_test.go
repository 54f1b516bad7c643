package archive

import (
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/cairn-kv/cairn/internal/state/cluster"
	"github.com/cairn-kv/cairn/internal/state/history"
)

func TestWhenTheArchiveIsBeyondALog(t *testing.T) {
	var none *history.History
	parent := none.Begin(history.Founded, history.Mark{Index: 1, Term: 2, Sum: 1}, 0)
	own := parent.Begin(history.Forced, history.Mark{Index: 5, Term: 3, Sum: 2}, 0)
	child := own.Begin(history.Forced, history.Mark{Index: 8, Term: 3, Sum: 3}, 0)
	at := func(h *history.History, index uint64) Head {
		return Head{Position: history.Position{History: h, Index: index}}
	}
	promoted := Head{Position: at(own, 10).Position, Promoted: true}
	for name, c := range map[string]struct {
		heads []Head
		want  bool
	}{
		"empty":                          {nil, false},
		"in the log, but not applied":    {[]Head{at(own, 12)}, false},
		"one more entry":                 {[]Head{at(own, 13)}, true},
		"a later leader":                 {[]Head{at(own.Follow(11, 4, nil), 11)}, true},
		"given up by a recovery":         {[]Head{at(parent, 99)}, false},
		"behind another history":         {[]Head{at(parent, 9), at(own, 13)}, true},
		"another survivor has recovered": {[]Head{at(child, 9)}, true},
		"promoted":                       {[]Head{promoted}, true},
		"gone on after a promotion":      {[]Head{at(own, 12), promoted}, false},
	} {
		_, got := Beyond(c.heads, at(own, 10).Position, cluster.Progress{Term: 3, Index: 12})
		require.Equal(t, c.want, got, name)
	}
}

func TestTheOtherSideOfARecoveryOutlivesNoPromotion(t *testing.T) {
	var none *history.History
	parent := none.Begin(history.Founded, history.Mark{Index: 1, Sum: 1}, 0)
	child := parent.Begin(history.Forced, history.Mark{Index: 5, Sum: 2}, 0)
	id := cluster.ID(7)
	outlived := func(own, promoted, later *history.History) bool {
		return findPromotion([]*Timeline{
			{Name: "20000101T000000Z-7", End: 1, head: header{Format: 1, History: promoted}},
			{Name: "20000101T000001Z-7", head: header{Format: 1, History: later}},
		}, id, history.Position{History: own}).Outlived
	}
	require.False(t, outlived(parent, parent, child))
	require.False(t, outlived(child, child, parent))
	require.True(t, outlived(child, parent, parent))
	require.True(t, outlived(child, parent, child))
	require.True(t, outlived(nil, nil, nil))
}
