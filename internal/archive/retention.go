package archive

import (
	"context"
	"path"
	"slices"

	"golang.org/x/sync/errgroup"
)

const (
	// leastBases stay whatever the clock says.
	leastBases    = 2
	deletesAtOnce = 16
)

// prune deletes what no restore within the time to keep needs. Of the other timelines, it deletes
// only those of this cluster whose data the present one has.
func (k *keeper) prune(ctx context.Context, own *Timeline, all []*Timeline) (err error) {
	for _, t := range all {
		link, _ := own.head.linkTo(t.Name)
		switch {
		case err != nil:
		case t == own:
			err = k.shorten(ctx, t)
		case belongsTo(t.Name, k.Member.ClusterID()) && len(own.Bases) >= leastBases &&
			k.newest != nil && t.unread == nil && link.covers(t) &&
			now().Sub(link.Time) > max(k.Keep, silence):
			bases := slices.Concat(t.unfinished, t.unusable, namesOf(t.Bases))
			if err = k.Archive.cut(ctx, t, bases, t.last); err == nil {
				err = k.Archive.Store.Delete(ctx, logName(t.Name, t.last)) // the link names it
			}
		}
	}
	return err
}

func namesOf(bases []*Base) (names []string) {
	for _, b := range bases {
		names = append(names, b.Name)
	}
	return names
}

// shorten keeps the newest base that is older than the time to keep, and all that follows it.
func (k *keeper) shorten(ctx context.Context, t *Timeline) error {
	before := func(names []string, stamp string) []string {
		return slices.DeleteFunc(names, func(name string) bool { return path.Base(name) >= stamp })
	}
	bases, old := before(t.unfinished, stamp(now().Add(-day))), 0
	for old <= len(t.Bases)-leastBases && now().Sub(t.Bases[old].Moment.Time) > k.Keep {
		old++
	}
	if old == 0 {
		return k.Archive.cut(ctx, t, bases, 0)
	}
	kept, log := t.Bases[old-1:], t.last
	for _, b := range kept {
		log = min(log, b.Log)
	}
	return k.Archive.cut(ctx, t, slices.Concat(bases, namesOf(t.Bases[:old-1]),
		before(t.unusable, stamp(kept[0].Moment.Time))), log)
}

// cut deletes bases, and then the log objects below a number. So no base loses its log.
func (a *Archive) cut(ctx context.Context, t *Timeline, bases []string, below uint64) error {
	for _, name := range bases {
		if err := a.deleteBase(ctx, name); err != nil {
			return err
		}
	}
	if below == 0 {
		return nil
	}
	folders, err := a.numbers(ctx, t.Name+"/log")
	for _, f := range folders {
		if err == nil && f*perFolder < below {
			err = a.deleteIn(ctx, logFolder(t.Name, f*perFolder), func(name string) bool {
				return f < below/perFolder || name < logName(t.Name, below)
			})
		}
	}
	return err
}

func (a *Archive) deleteBase(ctx context.Context, name string) error {
	if err := a.Store.Delete(ctx, doneName(name)); err != nil {
		return err
	}
	return a.deleteIn(ctx, name, func(string) bool { return true })
}

func (a *Archive) deleteIn(ctx context.Context, folder string, goes func(name string) bool) error {
	items, err := a.Store.List(ctx, folder)
	if err != nil {
		return err
	}
	calls, ctx := errgroup.WithContext(ctx)
	calls.SetLimit(deletesAtOnce)
	for _, item := range items {
		if name := folder + "/" + item.Name; goes(name) {
			calls.Go(func() error { return a.Store.Delete(ctx, name) })
		}
	}
	return calls.Wait()
}
