package archive

import (
	"cmp"
	"context"
	"fmt"
	"maps"
	"math"
	"slices"
	"time"
)

// placeIn finds a time in a timeline. Times need not ascend, so it cannot stop at the first later
// one. It reads evenly spaced log objects of the whole timeline, and then all objects near the time
// and where the times go back.
func (a *Archive) placeIn(
	ctx context.Context, t *Timeline, at time.Time,
) (_ placement, ok bool, _ error) {
	first := slices.MinFunc(t.Bases, func(a, b *Base) int { return cmp.Compare(a.Log, b.Log) }).Log
	stride := max(uint64(math.Sqrt(float64(t.last-first))/2), 1)
	samples := []uint64{t.last}
	for n := first; n < t.last; n += stride {
		samples = append(samples, n)
	}
	for _, b := range t.Bases { // a large jump of the clock causes a base
		samples = append(samples, b.Log)
	}
	slices.Sort(samples)
	samples = slices.Compact(samples)
	read := map[uint64][]Moment{}
	if err := a.readMoments(ctx, t, samples, read); err != nil {
		return placement{}, false, err
	}
	if err := a.readMoments(ctx, t, objectsNear(samples, read, at), read); err != nil {
		return placement{}, false, err
	}
	p, ok := placeTime(slices.Values(joinMoments(t, read)), at, archiveCadence)
	if ahead := t.To.Time.Sub(now()); p.Doubt == "" && ahead > lateAfter {
		p.Doubt = fmt.Sprintf("clocks contradict each other: the archive ends %v in the future "+
			"of this machine. By the clock of the leader, %s is at rev:%d of %d",
			ahead.Round(time.Second), At{Time: at}, p.Earliest, t.To.Revision)
	}
	return p, ok, nil
}

// objectsNear returns the numbers between the samples that may matter for a time.
func objectsNear(samples []uint64, read map[uint64][]Moment, at time.Time) (numbers []uint64) {
	matters := func(gap int) bool {
		if gap < 0 || gap+1 >= len(samples) {
			return false
		}
		left, right := read[samples[gap]], read[samples[gap+1]]
		if left == nil || right == nil {
			return true
		}
		from, to := left[0], right[len(right)-1]
		return stepsBack(from, to) ||
			from.Time.Sub(at) < idleEvery && at.Sub(to.Time) < idleEvery
	}
	for gap := range len(samples) - 1 {
		// A step back that is shorter than a gap does not show, and reaches into the next gap.
		if matters(gap-1) || matters(gap) || matters(gap+1) {
			for n := samples[gap] + 1; n < samples[gap+1]; n++ {
				numbers = append(numbers, n)
			}
		}
	}
	return numbers
}

// readMoments leaves out unusable objects. The replay reports those that it needs.
func (a *Archive) readMoments(
	ctx context.Context, t *Timeline, numbers []uint64, into map[uint64][]Moment,
) error {
	ctx, cancel := context.WithCancel(ctx)
	p := a.prefetch(ctx, aheadLog, a.logSizes(ctx, t.Name, slices.Values(numbers)))
	defer p.close()
	defer cancel()
	for _, n := range numbers {
		var o *logObject
		name, sealed, err := p.next()
		if err == nil {
			o, err = a.openLog(name, sealed)
		}
		if err == nil {
			into[n] = o.Moments
		} else if !isFault(err) {
			return err
		}
	}
	return nil
}

// joinMoments puts the moments of log objects and of bases into the order of the log.
func joinMoments(t *Timeline, read map[uint64][]Moment) (all []Moment) {
	index := t.From().Index
	for _, n := range slices.Sorted(maps.Keys(read)) {
		for _, m := range read[n] {
			if m.Index >= index { // two leaders may both have given times to some entries
				all, index = append(all, m), m.Index
			}
		}
	}
	for _, b := range t.Bases {
		m := b.Moment
		i, found := slices.BinarySearchFunc(all, m, func(a, b Moment) int {
			return cmp.Compare(a.Index, b.Index)
		})
		if found && (!all[i].Time.After(m.Time) || i > 0 && stepsBack(all[i], m)) {
			continue // the log has the time of this state
		}
		m.Late = i < len(all) && all[i].Late
		all = slices.Insert(all, i, m)
	}
	return all
}

// refusal is nil if a reader of the archive may take the earliest state.
func (p placement) refusal() error {
	advice := fmt.Sprintf("Use --at with rev:%d, rev:%d, or a revision between them", p.Earliest,
		p.Latest)
	switch {
	case p.contested:
		return fmt.Errorf("%s. %s", p.Doubt, advice)
	case p.untimed:
		return fmt.Errorf("the archive has no times for the writes between %v and %v, because a "+
			"member was down or its clock has jumped. %s", p.from, p.to, advice)
	}
	return nil
}

// beginsBy reports whether a timeline may have begun at a state. Its first time may be wrong.
func (t *Timeline) beginsBy(at At) bool {
	return slices.ContainsFunc(t.Bases, func(b *Base) bool { return at.compare(b.Moment) >= 0 }) ||
		!at.Time.IsZero() && stepsBack(t.From(), t.To)
}
