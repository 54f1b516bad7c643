package inspect

import (
	"bytes"
	"cmp"
	"context"
	"math"
	"slices"

	inspectpb "github.com/cairn-kv/cairn/api/inspect/v1"
	"github.com/cairn-kv/cairn/internal/api/access"
	"github.com/cairn-kv/cairn/internal/watch"
	"github.com/cairn-kv/cairn/internal/wire"
)

const (
	usualWatchers = 100
	mostWatchers  = 1000 // of each member
)

// watchersQuestion asks a member for the watchers of some ranges.
var watchersQuestion = question[watchersOf, watchers]{
	name: "watchers",
	answer: func(s *Server, _ context.Context, q *watchersOf) (*watchers, error) {
		out := &watchers{}
		most := atMost(int32(min(q.Limit, mostWatchers)), usualWatchers, mostWatchers)
		readable := parted(q.Readable)
		s.member.Hub().Watchers(q.Range.keys(), func(i watch.Info) bool {
			shown, visible := readable.shownPart(i.Range, q.Range.keys())
			if !visible {
				return true
			}
			out.Count++
			who, _ := i.Label.(access.Caller)
			out.First = append(out.First, watcher{who, spanOf(shown), i.Since.Unix(), i.Delivered,
				i.Waiting, i.First, i.NoPut, i.NoDelete})
			if len(out.First) >= 2*most {
				out.First = slowest(out.First, most)
			}
			return true
		})
		out.First = slowest(out.First, most)
		return out, nil
	},
}

type watchersOf struct {
	Range    span   `json:"range"`
	Readable []span `json:"readable"` // all that the caller may read, also outside of Range
	Limit    int    `json:"limit"`
}

type watchers struct {
	Count int64     `json:"count"`
	First []watcher `json:"first"`
}

type watcher struct {
	access.Caller
	Range     span  `json:"range"`
	Since     int64 `json:"since"`
	Delivered int64 `json:"delivered"`
	Waiting   int64 `json:"waiting"`
	First     int64 `json:"first"`
	NoPut     bool  `json:"noPut"`
	NoDelete  bool  `json:"noDelete"`
}

// keyChange is the newest change of a key. Its revision is 0 if there is none.
type keyChange struct {
	revision int64
	deleted  bool
}

func (w *watcher) deliveryOf(c keyChange) inspectpb.Watcher_Delivery {
	switch {
	case c.revision == 0 || w.First == 0:
		return inspectpb.Watcher_UNKNOWN
	case w.First > c.revision:
		return inspectpb.Watcher_BEGAN_LATER
	case c.deleted && w.NoDelete, !c.deleted && w.NoPut:
		return inspectpb.Watcher_FILTERED
	case w.Delivered < c.revision:
		return inspectpb.Watcher_PENDING
	}
	return inspectpb.Watcher_SENT
}

// slowest returns the watchers that wait for most events.
func slowest(all []watcher, n int) []watcher {
	slices.SortFunc(all, func(a, b watcher) int {
		return cmp.Or(cmp.Compare(b.Waiting, a.Waiting), cmp.Compare(a.Since, b.Since),
			bytes.Compare(a.Range.Lo, b.Range.Lo), cmp.Compare(a.Address, b.Address))
	})
	return first(all, n)
}

// newestChange fails if the caller may read nothing of r. Only a single key has a result.
func (s *Server) newestChange(ctx context.Context, r wire.Range) (keyChange, error) {
	k, err := s.permitted(ctx, r)
	key, single := r.Single()
	if err != nil || !single {
		return keyChange{}, err
	}
	if e := k.kv.Get(key); e != "" {
		return keyChange{revision: e.Meta().ModRevision}, nil
	}
	versions, _, err := k.kv.Versions(key, math.MaxInt64, 1)
	if err != nil || len(versions) == 0 {
		return keyChange{}, err
	}
	return keyChange{revision: versions[0].Rev.Main, deleted: true}, nil
}

// Watchers implements inspectpb.InspectServer.
func (s *Server) Watchers(
	ctx context.Context, q *inspectpb.WatchersRequest,
) (*inspectpb.WatchersPage, error) {
	r := rangeOf(q.Key, q.RangeEnd)
	newest, err := s.newestChange(ctx, r)
	if err != nil {
		return nil, err
	}
	readable, err := s.readableSpans(ctx, wire.Range{})
	if err != nil {
		return nil, err
	}
	who, root, err := s.caller(ctx)
	if err != nil {
		return nil, err
	}
	ask := &watchersOf{spanOf(r), readable, atMost(q.Limit, usualWatchers, mostWatchers)}
	page := &inspectpb.WatchersPage{Newest: newest.revision}
	for _, a := range watchersQuestion.askAll(ctx, s, ask) {
		if a.answer == nil {
			page.Missing = append(page.Missing, nameOf(a.member))
			continue
		}
		page.Count += a.answer.Count
		for _, w := range a.answer.First {
			one := &inspectpb.Watcher{Member: nameOf(a.member), Since: w.Since,
				Delivered: w.Delivered, Waiting: w.Waiting, Delivery: w.deliveryOf(newest)}
			one.Key, one.RangeEnd = bounds(w.Range.keys())
			if root || (who.User != "" && w.User == who.User) {
				one.User, one.Address = w.User, w.Address
			}
			page.Watchers = append(page.Watchers, one)
		}
	}
	slices.SortStableFunc(page.Watchers, func(a, b *inspectpb.Watcher) int {
		return cmp.Compare(b.Waiting, a.Waiting)
	})
	return page, nil
}
