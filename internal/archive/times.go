package archive

import (
	"errors"
	"fmt"
	"iter"
	"slices"
	"sort"
	"sync"
	"time"
)

// widestPeriod is the largest error of a time that is shown.
const widestPeriod = 5 * time.Second

// period says when the cluster has made some revisions. Times are Unix milliseconds.
type period struct {
	First int64 `json:"first"`
	Last  int64 `json:"last"`
	After int64 `json:"after"` // none was acknowledged before; 0 if it is not known
	By    int64 `json:"by"`    // the member had them all
}

// empty periods show where the clock has jumped. They are not stored.
func (p period) empty() bool { return p.First > p.Last }

func (p period) narrow() bool {
	return p.After <= p.By && p.By-p.After <= widestPeriod.Milliseconds()
}

// times knows when revisions were made. That is not when the member has applied them: it may have
// been down, or behind. So it needs a proof now and then that the member lacks nothing.
type times struct {
	clock WallClock
	limit int // of the list

	mu      sync.Mutex
	list    []period // with ascending revisions
	current int64    // at this time, the list had each acknowledged revision

	// afterOmitted has the last revisions of the periods before which an outline has left some out.
	afterOmitted map[int64]bool
}

func (t *times) clone() *times {
	t.mu.Lock()
	defer t.mu.Unlock()
	return &times{clock: t.clock, limit: t.limit, list: slices.Clone(t.list), current: t.current}
}

// note adds the member's revision. current is the start of a linearizable read that has succeeded
// before the call, or zero.
func (t *times) note(revision func() int64, current time.Time) {
	t.mu.Lock()
	defer t.mu.Unlock()
	p := t.open(revision())
	jumped := p.After > 0 && !current.IsZero() && !p.narrow()
	if !p.empty() || jumped {
		p.Last = max(p.Last, p.First-1)
		t.list = append(t.list, p)
	}
	if over := len(t.list) - t.limit; over > 0 {
		t.list = slices.Delete(t.list, 0, over+t.limit/24)
	}
	if !current.IsZero() {
		t.current = current.UnixMilli()
	}
}

// open returns the period of the revisions behind the list. The caller holds the mutex.
func (t *times) open(last int64) period {
	p := period{First: 1, Last: last, After: t.current, By: t.clock.now().UnixMilli()}
	if n := len(t.list); n > 0 {
		p.First = t.list[n-1].Last + 1
	}
	return p
}

func (t *times) find(revision int64) int {
	return sort.Search(len(t.list), func(i int) bool { return t.list[i].Last >= revision })
}

func (t *times) forget() {
	t.mu.Lock()
	defer t.mu.Unlock()
	t.list, t.current = nil, 0
}

// forgetBefore keeps the period of a revision, and the one before it, as between does.
func (t *times) forgetBefore(revision int64) {
	t.mu.Lock()
	defer t.mu.Unlock()
	if i := t.find(revision); i > 0 {
		t.list = t.list[t.find(t.list[i-1].Last):]
	}
}

// between returns the periods that end from one revision to before another, and the one before.
func (t *times) between(first, end int64) []period {
	t.mu.Lock()
	defer t.mu.Unlock()
	from := t.find(first)
	if from > 0 {
		from = t.find(t.list[from-1].Last)
	}
	return slices.DeleteFunc(slices.Clone(t.list[from:t.find(end)]), period.empty)
}

// prepend adds the periods of earlier runs.
func (t *times) prepend(older []period) {
	t.mu.Lock()
	defer t.mu.Unlock()
	t.list = joinPeriods(slices.Concat(older, t.list))
}

// joinPeriods takes periods that may repeat each other.
func joinPeriods(all []period) (joined []period) {
	var last int64
	for _, p := range all {
		if p.Last > last {
			p.First, last = max(p.First, last+1), p.Last
			joined = append(joined, p)
		}
	}
	return joined
}

// of returns the time of a revision that the member has, or 0.
func (t *times) of(revision int64) int64 {
	t.mu.Lock()
	defer t.mu.Unlock()
	p := t.open(revision)
	if i := t.find(revision); i < len(t.list) {
		p = t.list[i]
	}
	if p.First > revision || !p.narrow() {
		return 0
	}
	return p.By
}

// from yields the periods from an index up to the present. The caller holds the mutex.
func (t *times) from(i int, latest int64) iter.Seq[period] {
	return func(yield func(period) bool) {
		for _, p := range t.list[i:] {
			if !yield(p) {
				return
			}
		}
		yield(t.open(latest))
	}
}

// moments yields both ends of each period.
func (t *times) moments(latest int64) iter.Seq[Moment] {
	return func(yield func(Moment) bool) {
		var prev period
		for p := range t.from(0, latest) {
			follows := prev.By > 0 && p.First == prev.Last+1
			idle := Moment{Time: time.UnixMilli(p.After), Revision: prev.Last}
			if follows && p.After > prev.By && !yield(idle) {
				return
			}
			if !yield(Moment{Time: time.UnixMilli(p.By), Revision: max(p.Last, prev.Last),
				Late: !follows || !p.narrow()}) {
				return
			}
			prev = p
		}
	}
}

// intervalAt is Local.IntervalAt. latest is the result of a linearizable read.
func (t *times) intervalAt(at time.Time, latest int64) (Interval, error) {
	t.mu.Lock()
	defer t.mu.Unlock()
	notes := localCadence
	notes.afterOmitted = t.afterOmitted
	p, found := placeTime(t.moments(latest), at, notes)
	switch {
	case !found:
		first := t.open(latest)
		if len(t.list) > 0 {
			first = t.list[0]
		}
		return Interval{}, fmt.Errorf("the member knows times only since %v (rev:%d)",
			At{Time: time.UnixMilli(first.By)}, first.Last)
	case p.contested:
		return p.Interval, errors.New(p.Doubt)
	case p.untimed:
		return p.Interval, fmt.Errorf("the member was down or behind, and has no times between "+
			"rev:%d (%v) and rev:%d (%v)", p.Earliest, At{Time: p.from.Time}, p.Latest,
			At{Time: p.to.Time})
	}
	// A member that lags gets a write of that time only in one of its next periods.
	for next := range t.from(t.find(p.Latest+1), latest) {
		if ms := at.UnixMilli(); next.After == 0 || next.After >= ms || next.By <= ms {
			break
		}
		p.Latest = max(p.Latest, next.Last)
	}
	return p.Interval, nil
}
