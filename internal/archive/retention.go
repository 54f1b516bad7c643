package archive

import (
	"cmp"
	"context"
	"path"
	"slices"
	"sync"
	"time"

	"golang.org/x/sync/errgroup"
)

const (
	// leastBases stay whatever the clock says.
	leastBases    = 2
	deletesAtOnce = 16
	// uselessFor is how long all surveys must agree that a base is unfinished or unusable.
	uselessFor = time.Hour
)

// prune deletes what no restore within the time to keep needs. Of the other timelines, it deletes
// only those of this cluster whose data the present one has.
func (k *keeper) prune(ctx context.Context, own *Timeline, all []*Timeline) (err error) {
	k.dateBases(own)
	for _, t := range all {
		link, _ := own.head.linkTo(t.Name)
		switch {
		case err != nil:
		case t == own:
			err = k.shorten(ctx, t)
		case belongsTo(t.Name, k.Member.ClusterID()) && k.expiredBases(own) > 0 &&
			k.newest != nil && t.unread == nil && link.covers(t) &&
			k.Clock.now().Sub(link.Time) > max(k.Keep, silence):
			bases := slices.Concat(t.unfinished, t.unusable, namesOf(t.Bases))
			err = k.cut(ctx, t, bases, t.last, "a later timeline covers all of --archive-keep")
			if err == nil {
				err = k.Archive.Store.Delete(ctx, logName(t.Name, t.last)) // the link names it
			}
		}
	}
	return err
}

// dateBases notes on the monotonic clock what a survey has found.
func (k *keeper) dateBases(t *Timeline) {
	births, useless := map[string]birth{}, map[string]time.Time{}
	var next birth
	for _, b := range slices.Backward(t.Bases) {
		next = cmp.Or(k.births[b.Name], next.before(b.Moment.Time, min(day, k.Keep)))
		births[b.Name] = next
	}
	for _, name := range slices.Concat(t.unfinished, t.unusable) {
		useless[name] = cmp.Or(k.uselessSince[name], time.Now())
	}
	k.births, k.uselessSince = births, useless
}

// expiredBases counts the first bases that are older than the time to keep, without the newest one.
func (k *keeper) expiredBases(t *Timeline) (n int) {
	for n <= len(t.Bases)-leastBases && k.births[t.Bases[n].Name].expired(k.Clock, k.Keep) {
		n++
	}
	return n
}

func namesOf(bases []*Base) (names []string) {
	for _, b := range bases {
		names = append(names, b.Name)
	}
	return names
}

// shorten keeps the newest base that is older than the time to keep, and all that follows it.
func (k *keeper) shorten(ctx context.Context, t *Timeline) error {
	useless := func(names []string, before time.Time) []string {
		return slices.DeleteFunc(names, func(name string) bool {
			return path.Base(name) >= stamp(before) ||
				time.Since(k.uselessSince[name]) < min(uselessFor, k.Keep)
		})
	}
	unfinished := useless(t.unfinished, k.Clock.now().Add(-day))
	err := k.cut(ctx, t, unfinished, 0, "its upload was never finished")
	old := k.expiredBases(t)
	if old == 0 || err != nil {
		return err
	}
	kept, log := t.Bases[old-1:], t.last
	for _, b := range kept {
		log = min(log, b.Log)
	}
	bases := slices.Concat(namesOf(t.Bases[:old-1]), useless(t.unusable, kept[0].Moment.Time))
	return k.cut(ctx, t, bases, log, "a later base is older than --archive-keep")
}

// cut deletes bases, and then the log objects below a number. So no base loses its log.
func (k *keeper) cut(
	ctx context.Context, t *Timeline, bases []string, below uint64, reason string,
) error {
	a := k.Archive
	for _, name := range bases {
		k.Logger.Info("deleting a base of the archive", "base", a.URLOf(name), "reason", reason)
		if err := a.deleteBase(ctx, name); err != nil {
			return err
		}
	}
	if below == 0 {
		return nil
	}
	folders, err := a.numbers(ctx, t.Name+"/log")
	announce := sync.OnceFunc(func() {
		k.Logger.Info("deleting the oldest log of the archive", "before",
			a.URLOf(logName(t.Name, below)), "reason", reason)
	})
	for _, f := range folders {
		if err == nil && f*perFolder < below {
			err = a.deleteIn(ctx, logFolder(t.Name, f*perFolder), func(name string) bool {
				goes := f < below/perFolder || name < logName(t.Name, below)
				if goes {
					announce()
				}
				return goes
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
	items, err := a.Store.List(ctx, folder, "")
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
