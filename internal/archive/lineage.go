package archive

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"slices"
	"time"

	"github.com/cairn-kv/cairn/internal/base/clock"
	"github.com/cairn-kv/cairn/internal/base/words"
	"github.com/cairn-kv/cairn/internal/state/cluster"
	"github.com/cairn-kv/cairn/internal/state/history"
)

// Cluster is what a running cluster tells a client about itself.
type Cluster struct {
	ID       cluster.ID
	History  history.ID // zero if it has none
	Revision int64
}

// Errors of a Lineage.
var (
	ErrForeign = errors.New("has never written to this archive")
	ErrBehind  = errors.New("the archive is behind the cluster")
)

// Lineage is the past of one cluster: its own timeline, and those from which that descends.
type Lineage struct {
	archive   *Archive
	cluster   Cluster
	own       *Timeline
	ancestors []*Timeline // the nearest first
}

// Lineage finds the timelines of a cluster among the Choices. A history that has just begun, at a
// start or at the end of an upgrade, gets the time for one upload to show in the archive.
func (a *Archive) Lineage(ctx context.Context, all []*Timeline, c Cluster) (*Lineage, error) {
	l, err := a.lineage(all, c)
	unnamed := those(all, func(t *Timeline) bool {
		return belongsTo(t.Name, c.ID) && t.head.History == nil && t.age() < silence
	})
	if len(unnamed) == 0 {
		return l, err
	}
	every := unnamed[0].head.Every
	deadline := time.Now().Add(responseTime(every))
	for errors.Is(err, ErrForeign) && time.Now().Before(deadline) {
		_ = clock.Sleep(ctx, pollPause(every)) // Choices reports the end of the context
		if all, err = a.Choices(ctx); err == nil {
			l, err = a.lineage(all, c)
		}
	}
	return l, err
}

func (a *Archive) lineage(all []*Timeline, c Cluster) (*Lineage, error) {
	written := those(all, func(t *Timeline) bool {
		return belongsTo(t.Name, c.ID) && (t.head.Format == 0 || t.head.History.Name() == c.History)
	})
	newest := those(written, func(t *Timeline) bool {
		if t.Retired && len(written) > 1 {
			return false
		}
		return !slices.ContainsFunc(written, func(o *Timeline) bool {
			_, descends := o.head.linkTo(t.Name)
			return o.head.covers(t) || descends && t.End > 0
		})
	})
	switch {
	case len(newest) == 0:
		return nil, fmt.Errorf("the cluster %v %w", c.ID, ErrForeign)
	case len(newest) > 1:
		return nil, fmt.Errorf("%w may be that of this cluster. Give one of these URLs as "+
			"--archive:%s", ErrFork, a.describe(newest))
	case newest[0].head.Format == 0:
		return nil, a.whyNoBase(newest[0])
	}
	l := &Lineage{archive: a, cluster: c, own: newest[0]}
	for _, link := range l.own.head.Links {
		if t := named(all, link.Timeline); t != nil {
			l.ancestors = append(l.ancestors, t)
		}
	}
	return l, nil
}

// Timelines returns the timelines, the oldest first.
func (l *Lineage) Timelines() []*Timeline {
	all := append([]*Timeline{l.own}, l.ancestors...)
	slices.Reverse(all)
	return all
}

// End returns the last state of a timeline that the cluster has. Later ones were left behind by a
// restore, or belong to a cluster that has lived on.
func (l *Lineage) End(t *Timeline) At {
	link, _ := l.own.head.linkTo(t.Name)
	return At{Entry: link.Index}
}

// Await waits until the archive has all writes of the cluster up to a state. It gives the leader
// the time for one upload, and some patience more.
func (l *Lineage) Await(ctx context.Context, at At, patience time.Duration) error {
	every := cmp.Or(l.own.head.Every, time.Second)
	deadline := time.Now().Add(every + patience)
	for !l.own.Reaches(at) && !l.own.Reaches(At{Revision: l.cluster.Revision}) {
		if time.Now().After(deadline) {
			return fmt.Errorf("%w: it ends at %v, and the cluster has revision %d. "+
				"\"cairn doctor\" tells why", ErrBehind, l.own.To, l.cluster.Revision)
		}
		if err := clock.Sleep(ctx, pollPause(every)); err != nil {
			return err
		}
		if t := l.archive.timeline(ctx, l.own.Name); t.endKnown() {
			l.own = t
		}
	}
	return nil
}

// Open returns a reader with a state that the cluster has had. Call Await first.
func (l *Lineage) Open(ctx context.Context, at At, o Options) (*Reader, error) {
	a := l.archive
	found := those(l.Timelines(), func(t *Timeline) bool {
		switch {
		case !t.Restorable() || !t.beginsBy(at):
			return false
		case t == l.own && at.Revision == 0 && at.Entry == 0:
			return true
		}
		return at.compare(t.To) <= 0
	})
	if len(found) == 0 {
		return nil, a.lacks(at, l.Timelines())
	}
	if at.Entry > 0 && len(found) > 1 { // each restore counts entries anew
		return nil, a.ask(at, found)
	}
	t := found[len(found)-1]
	r, err := a.Open(ctx, t, at, o)
	if err != nil {
		return nil, err
	}
	if link, is := l.own.head.linkTo(t.Name); is && r.Moment().Revision > link.Revision {
		return nil, errors.Join(fmt.Errorf("this cluster has never had the state at %v: it has "+
			"left that timeline at rev:%d. To take its keys anyway, add --archive %s", at,
			link.Revision, words.LocalShell.Path(a.URLOf(t.Name))), r.Close())
	}
	return r, nil
}
