package archive

import (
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
}

// findPromotion returns the last promotion of a cluster that no operator has overruled, or nil.
func findPromotion(all []*Timeline, id cluster.ID, own *history.History) *Promotion {
	isOwn := func(t *Timeline) bool {
		return belongsTo(t.Name, id) && (t.head.Format == 0 || sameLog(t.head.History, own))
	}
	for _, ended := range slices.Backward(all) {
		if ended.End == 0 || !isOwn(ended) {
			continue
		}
		p := &Promotion{Timeline: ended.Name}
		for _, t := range all {
			_, descends := t.head.linkTo(ended.Name)
			_, precedes := ended.head.linkTo(t.Name)
			switch {
			case t != ended && isOwn(t):
				later := descends || !precedes && t.Name > ended.Name
				p.Outlived = p.Outlived || later &&
					(t.head.Format == 0 || leadsTo(own, ended.head.History, t.head.History))
			case !t.Retired && (t == ended || t.head.covers(ended)):
				p.Rivals = append(p.Rivals, t.Name)
			}
		}
		if len(p.Rivals) > 0 {
			return p
		}
	}
	return nil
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

// silenceAtStart bounds the time by which a store that is down delays a start.
const silenceAtStart = 3 * time.Second

// ErrNoOwnTimeline says that the archive tells nothing about a promotion. It may be new, but a
// directory that is not mounted, a wrong URL and a missing key look the same.
var ErrNoOwnTimeline = errors.New("found no current timeline of this cluster that its keys open")

// ReadPromotionAtStart is ReadPromotion for a member whose clients wait. It gives up on a store
// that is down, but not on a distant one: the archive of a standby usually is in another region.
func (s *Shipper) ReadPromotionAtStart(ctx context.Context) error {
	if s.Promotion() == nil {
		ctx = objects.WithCallLimit(ctx, silenceAtStart)
	}
	known, err := s.lookForPromotion(ctx)
	if err != nil && !errors.Is(err, objects.ErrSilent) { // one failed request is no outage
		known, err = s.lookForPromotion(ctx)
	}
	if err == nil && !known {
		return ErrNoOwnTimeline
	}
	return err
}

// ReadPromotion updates Promotion. After an error, that stays as it was.
func (s *Shipper) ReadPromotion(ctx context.Context) error {
	_, err := s.lookForPromotion(ctx)
	return err
}

// lookForPromotion also reports whether it has read the end of the cluster's newest timeline.
func (s *Shipper) lookForPromotion(ctx context.Context) (known bool, err error) {
	names, markers, err := s.Archive.top(ctx)
	if err != nil {
		return false, err
	}
	// A start waits for this, so the usual case reads no timeline of another cluster.
	own := slices.DeleteFunc(slices.Clone(names), func(name string) bool {
		return !belongsTo(name, s.Member.ClusterID())
	})
	all, err := s.Archive.heads(ctx, own, markers)
	if err != nil {
		return false, err
	}
	if n := len(all); n > 0 {
		known = all[n-1].head.Format != 0 && len(all[n-1].Faults) == 0
	}
	if slices.ContainsFunc(all, func(t *Timeline) bool { return t.End > 0 }) {
		if s.Promotion() == nil { // it holds, also if the next requests fail
			s.notePromotion(all)
		}
		if all, err = s.Archive.heads(ctx, names, markers); err != nil {
			return false, err
		}
	}
	s.notePromotion(all)
	return known, nil
}

func (s *Shipper) notePromotion(all []*Timeline) {
	if known := s.Promotion(); known != nil && !known.Outlived {
		if t := named(all, known.Timeline); t == nil || t.End == 0 {
			return // a directory that is not mounted looks like this
		}
	}
	s.promotion.Store(findPromotion(all, s.Member.ClusterID(), s.Member.History()))
}

// heads returns timelines without their bases.
func (a *Archive) heads(ctx context.Context, names, markers []string) ([]*Timeline, error) {
	var all []*Timeline
	for _, name := range names {
		t := &Timeline{Name: name}
		if err := a.readHead(ctx, t); err != nil && !errors.Is(err, objects.ErrRefused) {
			return nil, err
		}
		t.Retired = slices.Contains(markers, markerName(retiredMarker, name, t.last))
		all = append(all, t)
	}
	return all, nil
}
