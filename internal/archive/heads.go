package archive

import (
	"cmp"
	"context"
	"slices"

	"github.com/cairn-kv/cairn/internal/state/cluster"
	"github.com/cairn-kv/cairn/internal/state/history"
)

// Head is the end of a timeline.
type Head struct {
	Timeline string
	history.Position
	Promoted bool
}

// Heads returns the ends of the newest timelines of a cluster that are not retired, the newest
// first. After an error, it still returns those that it could read. It writes nothing.
func (a *Archive) Heads(ctx context.Context, of cluster.ID) (heads []Head, _ error) {
	names, markers, failure := a.top(ctx)
	names = slices.DeleteFunc(names, func(n string) bool { return !belongsTo(n, of) })
	for _, name := range slices.Backward(names[max(len(names)-readTimelines, 0):]) {
		last, found, err := a.lastNumber(ctx, name, nil)
		failure = cmp.Or(failure, err)
		if !found || slices.Contains(markers, markerName(retiredMarker, name, last)) {
			continue
		}
		o, err := a.readLog(ctx, name, last)
		if err != nil {
			failure = cmp.Or(failure, err)
			continue
		}
		at := history.Position{History: o.History, Index: o.Last, Revision: o.newest().Revision}
		heads = append(heads, Head{Timeline: name, Position: at, Promoted: o.End > 0})
	}
	return heads, failure
}

// Beyond returns the newest of the heads that a member's log could have led to, if that has entries
// which the log lacks, or was promoted. last is the last entry in the log.
func Beyond(heads []Head, holds history.Position, last cluster.Progress) (Head, bool) {
	for _, h := range heads {
		if h.Replaces(holds) {
			return h, true
		}
		if h.History.Name() != holds.History.Name() && holds.History != nil {
			continue // an operator has left that history, or it is one of a restored copy
		}
		return h, h.Promoted || h.Index > last.Index || h.term() > last.Term
	}
	return Head{}, false
}

// term is that of the last entry, or 0 if it is not known.
func (h Head) term() uint64 {
	if h.History == nil || len(h.History.Log.Marks) == 0 {
		return 0
	}
	return h.History.Log.Marks[len(h.History.Log.Marks)-1].Term
}
