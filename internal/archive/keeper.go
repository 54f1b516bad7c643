package archive

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"io"
	"math/rand/v2"
	"slices"
	"time"

	"github.com/cairn-kv/cairn/internal/base/clock"
	"github.com/cairn-kv/cairn/internal/state/machine"
	"github.com/cairn-kv/cairn/internal/storage/objects"
)

const (
	day = 24 * time.Hour
	// baseAfter is the least amount of log that makes a base due before its time.
	baseAfter = 1 << 30
	// The pause between two surveys, and that after a failure, double up to longestPause.
	longestPause = 5 * time.Minute
	// recheckFolders bounds the log that one survey lists again. With an object each second, the
	// surveys get through the log of a day in two hours.
	recheckFolders = 4
)

// keeper does the slow work of a leader beside the shipping: it writes bases, deletes what is old,
// and looks for other writers.
type keeper struct {
	*Shipper
	timeline     string
	newest       *Base // of the timeline; nil if it has none
	surveyed     time.Time
	pause        time.Duration // until the next survey
	others       map[string]growth
	births       map[string]birth     // of the bases, by name
	uselessSince map[string]time.Time // of the bases that each survey finds unfinished or unusable
	known        map[string]knownBase // by name
	refusal      error                // of the last survey
	refusedLog   string               // the last object that a survey could not read, or ""
	prunedBelow  uint64               // the timeline has no log before this object

	checked     time.Time
	checkedLog  uint64        // the log from the newest base up to this object was complete
	recheckFrom uint64        // where the next survey looks for a hole in that log
	leastLog    uint64        // a base counts only if its replay begins at this object, or later
	repaired    time.Time     // when a base was lost for the last time
	repairPause time.Duration // keeps a store that loses each base from getting one after the other
	hole        error         // why newest is nil, if there was one
	damaged     damage        // the last that the scrubber has found in the timeline
}

// wantedBase is the request of a marker.
type wantedBase struct {
	timeline string
	leastLog uint64
}

// growth is what the surveys have seen of another timeline.
type growth struct {
	last uint64
	at   time.Time // when last has changed
}

// longer doubles a pause and adds a second, so that it also grows from 0.
func longer(pause time.Duration) time.Duration {
	return clock.Backoff(pause+time.Second/2, longestPause, 1)
}

func (k *keeper) run(ctx context.Context) {
	for pause := time.Duration(0); clock.Sleep(ctx, pause) == nil && k.awaitShipment(ctx) == nil; {
		err := k.round(ctx)
		if k.logFails() {
			err = nil // the shipper reports the outage, and the work must go on right after it
		}
		if pause = longer(pause); err == nil {
			pause = 0
		} else if ctx.Err() == nil {
			k.failures.Add(1)
			k.Logger.Warn("failed to write a base to the archive", "archive", k.Archive.URL,
				"error", err.Error())
		}
		k.update(func(h *health) { h.baseErr = cmp.Or(err, k.hole) })
	}
}

// setNewest says from which base the latest state can be restored. b may be nil.
func (k *keeper) setNewest(b *Base) {
	k.newestBase.Store(b)
	if k.newest = b; b != nil {
		k.hole, k.checkedLog = nil, b.Log
	}
	k.update(func(h *health) {
		if b == nil {
			h.based, h.baseErr = "", cmp.Or(h.baseErr, k.hole)
		} else {
			h.based, h.baseTime = k.timeline, b.Moment.Time
		}
	})
}

func (k *keeper) awaitShipment(ctx context.Context) error {
	select {
	case <-k.shipped:
	case <-ctx.Done():
	}
	return ctx.Err()
}

func (k *keeper) round(ctx context.Context) error {
	h := k.head.Load()
	if h == nil {
		return nil
	}
	if h.Timeline != k.timeline {
		*k = keeper{Shipper: k.Shipper, timeline: h.Timeline, others: k.others,
			births: map[string]birth{}, known: map[string]knownBase{}}
		k.setNewest(nil)
	}
	if d := k.damage.Swap(nil); d != nil && d.timeline == k.timeline {
		k.damaged, k.leastLog = *d, max(k.leastLog, d.leastLog)
		if k.newest != nil && k.newest.Log < d.leastLog {
			k.lose(d.err)
		}
	}
	if k.surveyDue.Swap(false) {
		k.pause = 0
	}
	if k.knowsRival() { // "cairn status" fails until a survey sees its end
		k.pause = min(k.pause, checkPause(k.Every))
	}
	if time.Since(k.surveyed) >= k.pause {
		if err := k.survey(ctx); err != nil {
			return err
		}
		k.surveyed, k.pause = time.Now(), min(longer(k.pause), k.Keep)
	}
	if k.logFails() {
		return nil
	}
	if b := k.newest; b != nil && time.Since(k.checked) >= checkPause(k.Every) {
		if err := k.check(ctx, b, k.checkedLog, h.Number); err != nil {
			return err
		}
	}
	if w := k.baseWanted.Swap(nil); w != nil && w.timeline == k.timeline {
		k.leastLog, k.repairPause = max(k.leastLog, w.leastLog), 0
	}
	switch {
	case !k.baseDue(h):
		return nil
	case h.Number < k.leastLog || h.Key != k.key:
		k.requestObject()
		return nil
	}
	return k.writeBase(ctx, h)
}

func (k *keeper) baseDue(h *header) bool {
	b := k.newest
	if b == nil {
		return time.Since(k.repaired) >= k.repairPause
	}
	return b.OldKey || b.Log < k.leastLog ||
		k.Clock.now().Sub(b.Moment.Time).Abs() >= min(day, k.Keep) ||
		h.Bytes-b.LogBytes > max(b.Size, baseAfter)
}

// check makes a base the newest one if the store has its parts, and some log objects.
func (k *keeper) check(ctx context.Context, b *Base, first, last uint64) error {
	if b.Log < k.damaged.leastLog { // no listing shows that
		k.lose(k.damaged.err)
		return nil
	}
	missing, err := k.Archive.checkLog(ctx, k.timeline, first, last)
	if isFault(err) {
		k.leastLog = max(k.leastLog, missing+1)
	} else if err == nil {
		err = k.Archive.checkParts(ctx, b)
	}
	if isFault(err) {
		k.lose(err)
		return nil
	}
	if err == nil {
		k.setNewest(b)
		k.checked, k.checkedLog = time.Now(), last
	}
	return err
}

// lose notes that the latest state cannot be restored, until there is a new base.
func (k *keeper) lose(hole error) {
	if k.hole == nil {
		k.failures.Add(1)
		k.Logger.Warn("the archive has a hole, and gets a new base", "error", hole.Error())
		if k.repairPause = longer(k.repairPause); time.Since(k.repaired) > time.Hour {
			k.repairPause = 0
		}
		k.repaired = time.Now()
	}
	k.hole = hole
	k.setNewest(nil)
}

func (k *keeper) survey(ctx context.Context) error {
	head := k.head.Load()
	all, err := k.Archive.Timelines(ctx)
	if err != nil || head.Timeline != k.timeline {
		return err
	}
	own := cmp.Or(named(all, k.timeline), &Timeline{Name: k.timeline})
	if own.unread != nil {
		return own.unread
	}
	k.watchOthers(head, all)
	if !slices.ContainsFunc(all, func(t *Timeline) bool { return t.unread != nil }) ||
		!k.knowsRival() {
		k.notePromotion(all)
	}
	k.recallBases(own)
	k.noteRefusal(own)
	if err := k.replaceRefused(ctx, own); err != nil {
		return err
	}
	if err := k.checkOwn(ctx, own, head); err != nil {
		return err
	}
	if err = k.prune(ctx, own, all); err != nil && ctx.Err() == nil {
		k.failures.Add(1)
		k.Logger.Warn("failed to delete old objects of the archive", "error", err.Error())
		err = fmt.Errorf("cannot delete old objects: %w", err)
	}
	k.update(func(h *health) { h.pruneErr = err })
	return nil
}

// checkOwn finds the newest base. It takes bases without parts out of the timeline, so that
// retention does not keep them in the place of good ones.
func (k *keeper) checkOwn(ctx context.Context, own *Timeline, head *header) error {
	if !own.endKnown() && own.endRefusal == nil || own.last < head.Number {
		k.leastLog = max(k.leastLog, head.Number+1)
	}
	if !own.Restorable() {
		if k.newest != nil {
			k.lose(cmp.Or(cmp.Or(own.Faults...),
				k.Archive.fault(doneName(k.newest.Name), objects.ErrNotFound)))
		}
		return nil
	}
	n := len(own.Bases) - 1
	newest := own.Bases[n]
	for i := n - 1; i >= 0; i-- {
		if err := k.Archive.checkParts(ctx, own.Bases[i]); isFault(err) {
			own.unusable = append(own.unusable, own.Bases[i].Name)
			own.Bases = slices.Delete(own.Bases, i, i+1)
		} else if err != nil {
			return err
		}
	}
	if k.newest == nil || k.newest.Name != newest.Name {
		return k.check(ctx, newest, newest.Log, head.Number)
	}
	first, err := k.recheck(ctx)
	if err != nil {
		return err
	}
	return k.check(ctx, newest, first, head.Number)
}

// recheck lists the next part of the log that earlier checks have found complete. It returns the
// object at which a check has to begin.
func (k *keeper) recheck(ctx context.Context) (first uint64, _ error) {
	from := max(k.recheckFrom, k.newest.Log)
	to := min((from/perFolder+recheckFolders)*perFolder-1, k.checkedLog)
	missing, err := k.Archive.checkLog(ctx, k.timeline, from, to)
	if isFault(err) {
		return missing, nil
	}
	if err != nil {
		return 0, err
	}
	k.recheckFrom = to + 1
	if to == k.checkedLog {
		k.recheckFrom = 0
	}
	return k.checkedLog, nil
}

// watchOthers notes the timelines of other clusters that grow, or that compete for "latest".
func (k *keeper) watchOthers(head *header, all []*Timeline) {
	others, shared := map[string]growth{}, ""
	var forks []string
	for _, t := range all {
		if t.Name == k.timeline || t.unread != nil || t.Retired {
			continue
		}
		g, known := k.others[t.Name]
		if known && t.last > g.last {
			g.at = time.Now()
		}
		others[t.Name] = growth{t.last, g.at}
		if time.Since(g.at) < silence ||
			t.End > 0 && belongsTo(t.Name, k.Member.ClusterID()) && t.age() < day {
			shared = t.Name
		}
		if t.IsTip() && !head.covers(t) {
			forks = append(forks, t.Name)
		}
	}
	k.others = others
	k.update(func(h *health) { h.shared, h.forks = shared, forks })
}

// writeBase writes a base whose replay begins at the object h.
func (k *keeper) writeBase(ctx context.Context, h *header) error {
	b := &Base{Settings: k.Settings, Log: h.Number, LogBytes: h.Bytes,
		Name: fmt.Sprintf("%s/base/%s-%08x", h.Timeline, stamp(k.Clock.now()), rand.Uint32())}
	err := k.Archive.uploadParts(ctx, b, func(w io.Writer) error {
		return k.Member.WriteState(ctx, func(v *machine.View) {
			b.Moment = momentOf(v, k.Clock.now())
		}, w)
	})
	// Until the timeline has the entries of the base, a copy of the cluster may continue it with
	// other ones.
	k.hurry.raise()
	for h = k.head.Load(); err == nil; h = k.head.Load() {
		if h.Timeline != k.timeline {
			err = errors.New("its timeline has ended meanwhile")
		} else if h.Last >= b.Moment.Index {
			break
		} else {
			err = k.awaitShipment(ctx)
		}
	}
	if err != nil {
		_ = k.Archive.deleteBase(ctx, b.Name) // or else prune does it
		return err
	}
	b.Format = h.Format
	if err := k.Archive.finishBase(ctx, b); err != nil {
		return err
	}
	k.setNewest(b)
	k.births[b.Name], k.known[b.Name] = birth{b.Moment.Time, time.Now()}, knownBase{Base: b}
	k.Logger.Info("wrote a base to the archive", "base", k.Archive.URLOf(b.Name),
		"revision", b.Moment.Revision, "bytes", b.Size)
	return nil
}
