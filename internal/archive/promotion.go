package archive

import (
	"cmp"
	"context"
	"errors"
	"slices"
	"time"

	"github.com/cairn-kv/cairn/internal/state/cluster"
	"github.com/cairn-kv/cairn/internal/state/history"
	"github.com/cairn-kv/cairn/internal/storage/objects"
)

// Promotion says that standbys have taken the place of a cluster.
type Promotion struct {
	// Timeline is the one of the cluster that Promote has ended.
	Timeline string
	// Rivals has that timeline and those of the standbys' cluster, as far as they are not retired.
	// An operator who retires them all has chosen the old cluster.
	Rivals []string
	// Outlived is set if the old cluster has run on after the promotion, as in a rehearsal.
	Outlived bool
	// Over is set if it has, and no rival grows any more.
	Over bool
}

// findPromotion returns the last promotion of a cluster that no operator has overruled, or nil.
// If that one is over, an earlier one whose standbys still run takes its place.
func findPromotion(all []*Timeline, id cluster.ID, holds history.Position) (last *Promotion) {
	own := those(all, func(t *Timeline) bool {
		return belongsTo(t.Name, id) &&
			(t.head.Format == 0 || sameLog(t.head.History, holds.History))
	})
	for _, ended := range slices.Backward(own) {
		if ended.End == 0 || !continues(holds, ended, own) {
			continue
		}
		p := promotionOf(ended, all, own, holds.History)
		switch {
		case len(p.Rivals) == 0:
		case p.Over:
			last = cmp.Or(last, p)
		case last == nil || p.Outlived:
			return p
		}
	}
	return last
}

// continues reports whether a member goes on with the data of a timeline. own has all timelines
// that began with the same log, which those of its clones did, too.
func continues(holds history.Position, ended *Timeline, own []*Timeline) bool {
	name := ended.head.History.Name()
	if name != holds.History.Name() {
		_, descends := holds.History.Ancestor(name)
		return descends
	}
	// The copy of a whole cluster keeps the history ID. It counts as a copy only if the member has
	// a timeline of its own beside it: the member may just have returned from an older disk.
	has := func(t *Timeline) bool {
		return holds.Agrees(history.Position{History: t.head.History, Index: t.head.Last})
	}
	return has(ended) || !slices.ContainsFunc(own, func(t *Timeline) bool {
		_, descends := t.head.linkTo(ended.Name)
		return t.End == 0 && !t.Retired && t.head.History.Name() == name && has(t) && !descends &&
			!ended.head.covers(t)
	})
}

func promotionOf(ended *Timeline, all, own []*Timeline, h *history.History) *Promotion {
	p, grows := &Promotion{Timeline: ended.Name}, false
	for _, t := range all {
		_, descends := t.head.linkTo(ended.Name)
		_, precedes := ended.head.linkTo(t.Name)
		switch {
		case t != ended && slices.Contains(own, t):
			later := descends || !precedes && t.Name > ended.Name
			p.Outlived = p.Outlived || later &&
				(t.head.Format == 0 || leadsTo(h, ended.head.History, t.head.History))
		case !t.Retired && (t == ended || t.head.covers(ended)):
			p.Rivals = append(p.Rivals, t.Name)
			// The age of the ended one gives the standbys time to begin theirs.
			grows = grows || t.age() < silence
		}
	}
	p.Over = p.Outlived && !grows
	return p
}

// leadsTo reports whether a history is on the way from an earlier one to own. The other side of a
// recovery is not: its timeline tells nothing of this cluster.
func leadsTo(own, from, via *history.History) bool {
	for _, p := range own.Line(history.Point{}) {
		if p.History == via.Name() || p.History == from.Name() {
			return p.History == via.Name()
		}
	}
	return false
}

// sameLog reports whether two histories are one, or differ only by forced recoveries.
func sameLog(a, b *history.History) bool {
	return a.Name() == b.Name() ||
		a != nil && b != nil && a.Log.Root != 0 && a.Log.Root == b.Log.Root
}

// Promotion returns what the member has read last. It is nil if there is none.
func (s *Shipper) Promotion() *Promotion { return s.promotion.Load() }

// knowsRival reports whether the member has read of a promotion that is not over.
func (s *Shipper) knowsRival() bool {
	known := s.Promotion()
	return known != nil && !known.Over
}

// silenceAtStart bounds the time by which a store that is down delays a start.
const silenceAtStart = 3 * time.Second

// ErrNoOwnTimeline says that the archive tells nothing about a promotion. It may be new, but a
// wrong URL and a missing key look the same.
var ErrNoOwnTimeline = errors.New("found no current timeline of this cluster that its keys open")

// ReadPromotionAtStart updates Promotion for a member whose clients wait. It gives up on a store
// that is down, but not on a distant one: the archive of a standby usually is in another region.
func (s *Shipper) ReadPromotionAtStart(ctx context.Context) error {
	known := s.Promotion()
	if known == nil || known.Outlived {
		ctx = objects.WithCallLimit(ctx, silenceAtStart)
	}
	own, err := s.lookForPromotion(ctx)
	if err != nil && !errors.Is(err, objects.ErrSilent) { // one failed request is no outage
		own, err = s.lookForPromotion(ctx)
	}
	if err != nil {
		return err
	}
	if len(own) == 0 {
		return ErrNoOwnTimeline
	}
	switch newest := own[len(own)-1]; {
	case isRefusal(cmp.Or(newest.Faults...)): // unlike a new archive, that deserves a warning
		return newest.Faults[0]
	case newest.head.Format == 0 || len(newest.Faults) > 0:
		return ErrNoOwnTimeline
	}
	return nil
}

// lookForPromotion updates Promotion. After an error, that stays as it was. It returns the
// timelines of this cluster without their bases, as far as it has got.
func (s *Shipper) lookForPromotion(ctx context.Context) (own []*Timeline, err error) {
	names, markers, err := s.Archive.top(ctx)
	if err != nil {
		return nil, err
	}
	if err := s.checkSighting(names); err != nil {
		return nil, err
	}
	// A start waits for this, so the usual case reads no timeline of another cluster.
	ownNames := slices.DeleteFunc(slices.Clone(names), func(name string) bool {
		return !belongsTo(name, s.Member.ClusterID())
	})
	if own, err = s.Archive.heads(ctx, ownNames, markers); err != nil {
		return own, err
	}
	all := own
	if slices.ContainsFunc(own, func(t *Timeline) bool { return t.End > 0 }) {
		if !s.knowsRival() { // it holds, also if the next requests fail
			s.notePromotion(own)
		}
		if all, err = s.Archive.heads(ctx, names, markers); err != nil {
			return own, err
		}
	}
	s.notePromotion(all)
	return own, nil
}

func (s *Shipper) notePromotion(all []*Timeline) {
	all = those(all, (*Timeline).exists)
	if known := s.Promotion(); known != nil && !known.Outlived {
		if t := named(all, known.Timeline); t == nil || t.End == 0 {
			return // a directory that is not mounted looks like this
		}
	}
	holds := history.Position{Index: s.Member.View().Applied, History: s.Member.History()}
	s.promotion.Store(findPromotion(all, s.Member.ClusterID(), holds))
}

// heads returns timelines without their bases. It reads the newest first. After an outage of the
// store, it returns those that it has tried.
func (a *Archive) heads(ctx context.Context, names, markers []string) (all []*Timeline, _ error) {
	for _, name := range slices.Backward(names) {
		t := &Timeline{Name: name}
		all = slices.Insert(all, 0, t)
		err := a.readHead(ctx, t)
		if err != nil {
			t.Faults = append(t.Faults, err)
		}
		if err != nil && !isRefusal(err) {
			return all, err
		}
		t.Retired = slices.Contains(markers, markerName(retiredMarker, name, t.last))
	}
	return all, nil
}
