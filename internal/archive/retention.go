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
			k.newest != nil && k.refusal == nil && t.unread == nil && link.covers(t) &&
			k.Clock.now().Sub(link.Time) > max(k.Keep, silence):
			err = k.deleteTimeline(ctx, t)
		}
	}
	return err
}

func (k *keeper) deleteTimeline(ctx context.Context, t *Timeline) error {
	const reason = "a later timeline covers all of --archive-keep"
	bases := slices.Concat(t.unfinished, t.unusable, namesOf(t.Bases))
	if err := k.deleteBases(ctx, bases, reason); err != nil {
		return err
	}
	if err := k.deleteLog(ctx, t.Name, 0, t.last, reason); err != nil {
		return err
	}
	if t.Retired {
		marker := markerName(retiredMarker, t.Name, t.last)
		if err := k.Archive.Store.Delete(ctx, marker); err != nil {
			return err
		}
	}
	return k.Archive.Store.Delete(ctx, logName(t.Name, t.last)) // the link names it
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
	err := k.deleteBases(ctx, unfinished, "its upload was never finished")
	old := min(k.expiredBases(t), k.lastReadable(t)+1)
	if old == 0 || err != nil {
		return err
	}
	kept, log := t.Bases[old-1:], t.last
	for _, b := range kept {
		log = min(log, b.Log)
	}
	bases := slices.Concat(namesOf(t.Bases[:old-1]), useless(t.unusable, kept[0].Moment.Time))
	const reason = "a later base is older than --archive-keep"
	// The bases go first, so that none of them loses its log.
	if err := k.deleteBases(ctx, bases, reason); err != nil || log == k.prunedBelow {
		return err
	}
	from, err := k.Archive.startOfLog(ctx, t.Name, min(t.Bases[0].Log, log))
	if err == nil {
		err = k.deleteLog(ctx, t.Name, from, log, reason)
	}
	if err == nil {
		k.prunedBelow = log
	}
	return err
}

// startOfLog goes back from an object to the first folder of the log. An interrupted deletion
// leaves folders before the oldest base, and no gap between them, because it begins with the
// oldest.
func (a *Archive) startOfLog(ctx context.Context, timeline string, n uint64) (uint64, error) {
	for ; n >= perFolder; n -= perFolder {
		items, err := a.list(ctx, logFolder(timeline, n-perFolder), "")
		if err != nil || len(items) == 0 {
			return n, err
		}
	}
	return 0, nil
}

func (k *keeper) deleteBases(ctx context.Context, names []string, reason string) error {
	a := k.Archive
	for _, name := range names {
		k.Logger.Info("deleting a base of the archive", "base", a.URLOf(name), "reason", reason)
		if err := a.deleteBase(ctx, name); err != nil {
			return err
		}
	}
	return nil
}

// deleteLog deletes the log objects below a number. It begins with the folder of the object from.
func (k *keeper) deleteLog(
	ctx context.Context, timeline string, from, below uint64, reason string,
) error {
	a := k.Archive
	folders, err := a.logFolders(ctx, timeline, from)
	announce := sync.OnceFunc(func() {
		k.Logger.Info("deleting the oldest log of the archive", "before",
			a.URLOf(logName(timeline, below)), "reason", reason)
	})
	for _, f := range folders {
		if err == nil && f*perFolder < below {
			err = a.deleteIn(ctx, logFolder(timeline, f*perFolder), func(name string) bool {
				goes := f < below/perFolder || name < logName(timeline, below)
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
