package archive

import (
	"cmp"
	"fmt"
	"iter"
	"math"
	"slices"
	"time"
)

// Interval is what a time means: the cluster then had one of the revisions from Earliest to Latest.
// Readers take Earliest, which has no write from after the time.
type Interval struct {
	Earliest int64
	Latest   int64
	// Doubt is set if clocks contradict each other. It says how, and names the revisions.
	Doubt string
}

// cadence says how a source notes the moments that are not Late.
type cadence struct {
	precision  time.Duration // the writes of a moment are at most this much older
	longestGap time.Duration // between two moments of a clock that runs

	// afterOmitted has the revisions of the moments that are Late only because earlier ones are
	// left out. The gap before them is no jump.
	afterOmitted map[int64]bool
}

var (
	archiveCadence = cadence{lateAfter, silence, nil}
	localCadence   = cadence{widestPeriod, math.MaxInt64, nil} // an idle member adds no moment
)

// crossing is a place between two moments at which a clock may have shown the wanted time.
type crossing struct {
	from Moment
	to   Moment
	kind crossingKind
}

func (c crossing) setback() time.Duration { return c.from.Time.Sub(c.to.Time) }

type crossingKind int

const (
	passed   crossingKind = iota // a member has seen its clock run through the time
	skipped                      // the clock has jumped over it, or no member ran
	replaced                     // the times went back before the clock could reach it
)

// placement is an Interval, with the moments at its ends.
type placement struct {
	Interval
	from      Moment
	to        Moment
	untimed   bool // the writes in between have no times
	contested bool // clocks put the time at different revisions, and none is known to be wrong
}

// stepsBack reports whether the times of two moments contradict their order. Members note their
// moments independently of each other, so a small overlap is usual.
func stepsBack(from, to Moment) bool { return from.Time.Sub(to.Time) > noteEvery }

func describeStep(from, to Moment) string {
	return fmt.Sprintf("times go back from %s (rev:%d) to %s (rev:%d)",
		At{Time: from.Time}, from.Revision, At{Time: to.Time}, to.Revision)
}

// placeTime turns a time into revisions, for the archive and for the local history
// (docs/decisions/archive.md#a-time-is-an-interval). The moments come in the order of the log, and
// their times in any order. ok is false if all of them are later.
func placeTime(moments iter.Seq[Moment], at time.Time, notes cadence) (p placement, ok bool) {
	all, step := findCrossings(moments, at, notes)
	if len(all) == 0 {
		return p, false
	}
	slices.SortStableFunc(all, func(a, b crossing) int {
		return cmp.Compare(a.from.Revision, b.from.Revision)
	})
	// A clock that has run through the time is a better witness than one that has jumped over it.
	best := all
	if slices.ContainsFunc(all, func(c crossing) bool { return c.kind == passed }) {
		best = slices.DeleteFunc(slices.Clone(all), func(c crossing) bool {
			return c.kind == skipped
		})
	}
	first, last := best[0], best[len(best)-1]
	p.from, p.to = first.from, last.to
	p.Earliest, p.Latest = p.from.Revision, p.to.Revision
	p.contested = step != "" && first.from.Revision != last.from.Revision
	p.untimed = first.to.Late && p.Earliest < p.Latest &&
		at.Sub(p.from.Time) > noteEvery
	lowest, highest := all[0].from.Revision, all[len(all)-1].from.Revision
	if step != "" && lowest != highest {
		p.Doubt = fmt.Sprintf("clocks contradict each other: %s. By one clock, %s is at rev:%d, "+
			"and by another at rev:%d", step, At{Time: at}, lowest, highest)
	}
	return p, true
}

// findCrossings also describes the last step back that has a part in them.
func findCrossings(
	moments iter.Seq[Moment], at time.Time, notes cadence,
) (all []crossing, step string) {
	var first, prev Moment
	var beyond time.Time // the first reading after the last crossing
	var behind crossing  // the largest step back long before the time that no jump has made up for
	add := func(c crossing) {
		if c.kind == skipped && c.from.Time.Add(behind.setback()).After(at) {
			all, step = append(all, behind), describeStep(behind.from, behind.to)
		}
		all, behind = append(all, c), crossing{}
	}
	for m := range moments {
		reached, back := !prev.Time.After(at), stepsBack(prev, m)
		switch {
		case prev.Time.IsZero():
			first = m
		case reached && m.Time.After(at):
			c := crossing{prev, m, passed}
			if m.Late || m.Time.Sub(prev.Time) > notes.longestGap {
				c.kind = skipped
			}
			if at.Equal(prev.Time) || !m.Late && m.Time.Sub(at) > notes.precision {
				c.to = prev
			}
			add(c)
			beyond = m.Time
		case !back:
			omitted := m.Late && notes.afterOmitted[m.Revision]
			if !omitted && m.Time.Sub(prev.Time) > behind.setback()/2 {
				behind = crossing{}
			}
		case reached && at.Sub(prev.Time) < idleEvery: // an idle leader leaves no later moment
			all, step = append(all, crossing{prev, m, replaced}), describeStep(prev, m)
		case reached:
			if c := (crossing{prev, m, replaced}); c.setback() > behind.setback() {
				behind = c
			}
		case !m.Time.After(at):
			step = describeStep(prev, m)
		case m.Time.Before(beyond): // the time lies within a wrong clock's run
			all, step = append(all, crossing{m, m, skipped}), describeStep(prev, m)
		}
		prev = m
	}
	switch {
	case prev.Time.IsZero() || prev.Time.After(at):
	case at.Sub(prev.Time) > silence:
		add(crossing{prev, prev, skipped})
	default:
		add(crossing{prev, prev, passed})
	}
	if step != "" && first.Time.After(at) { // by the first clock, the time is before all moments
		all = append(all, crossing{first, first, skipped})
	}
	return all, step
}
