// Package retention decides when automatic compaction is due, and up to which revision. It must not
// read a clock, or propose.
//
// It never reads the time of day, so no wrong clock can cost history. A revision ages only while
// the member runs: the time in which it is down makes a compaction later, never earlier.
package retention

import (
	"slices"
	"time"

	"github.com/cairn-kv/cairn/internal/state/notes"
)

const (
	// revisionsEvery is the time between two compactions that keep a number of revisions.
	revisionsEvery = 5 * time.Minute
	// longestPause is the longest time between two compactions that keep a time.
	longestPause = time.Hour
	// samplesPerPause is how often the revision is noted between two of them.
	samplesPerPause = 10
	// maxSamples bounds the samples of a long period.
	maxSamples = 2000
	// longestUnsaved is how much age a crash can cost the samples.
	longestUnsaved = time.Minute
)

// Policy is how much history automatic compaction keeps: that of a time, or a number of revisions.
// If both are 0, nothing is compacted automatically.
type Policy struct {
	Period    time.Duration
	Revisions int64
}

// pause is the time between two compactions.
func (p Policy) pause() time.Duration {
	if p.Revisions > 0 {
		return revisionsEvery
	}
	return min(p.Period, longestPause)
}

// Facts are what a member knows at one moment.
type Facts struct {
	Revision  int64
	Compacted int64
	// Leads is set if the member may propose a compaction now.
	Leads bool
}

// sample says that the keyspace had reached a revision at a time. It is below 0 for an earlier run.
type sample struct {
	revision int64
	at       time.Duration
}

// Schedule belongs to one member. Followers have one, too, so that a new leader knows which
// revision was current at which time. Times count from the start of the member.
type Schedule struct {
	policy  Policy
	samples []sample      // the oldest first
	next    time.Duration // no compaction is due before
	saved   time.Duration
}

// New continues with what Save has returned in an earlier run.
func New(p Policy, earlier []notes.Revision) *Schedule {
	s := &Schedule{policy: p}
	if p.Period > 0 {
		for _, r := range earlier {
			s.samples = append(s.samples,
				sample{r.Revision, -time.Duration(r.AgeMillis) * time.Millisecond})
		}
	}
	return s
}

// Observe returns the revision of the compaction that is due, or 0. Call it regularly.
func (s *Schedule) Observe(now time.Duration, f Facts) (revision int64) {
	switch {
	case s.policy.Revisions > 0:
		if !f.Leads || now < s.next {
			return 0
		}
		s.next, revision = now+s.policy.pause(), f.Revision-s.policy.Revisions
	case s.policy.Period > 0:
		s.sample(now, f)
		if !f.Leads || now < s.next || len(s.samples) == 0 || !s.expired(now, s.samples[0]) {
			return 0
		}
		s.next, revision = now+s.policy.pause(), s.samples[0].revision
	}
	if revision <= max(f.Compacted, 0) {
		return 0
	}
	return revision
}

func (s *Schedule) expired(now time.Duration, x sample) bool { return now-x.at >= s.policy.Period }

// sample notes the revision if it is time, and forgets the samples that no compaction needs.
func (s *Schedule) sample(now time.Duration, f Facts) {
	// After a forced recovery or a heal, a later write can get a revision that was noted before.
	s.samples = slices.DeleteFunc(s.samples, func(x sample) bool {
		return x.revision <= f.Compacted || x.revision > f.Revision
	})
	for len(s.samples) > 1 && s.expired(now, s.samples[1]) {
		s.samples = s.samples[1:]
	}
	n := len(s.samples)
	if f.Revision <= f.Compacted || n > 0 && s.samples[n-1].revision == f.Revision {
		return
	}
	every := max(s.policy.pause()/samplesPerPause, s.policy.Period/maxSamples)
	if n == 0 || now-s.samples[n-1].at >= every {
		s.samples = append(s.samples, sample{f.Revision, now})
	}
}

// Failed tells that a compaction has had no effect. It is due again soon.
func (s *Schedule) Failed() { s.next -= s.policy.pause() - s.policy.pause()/samplesPerPause }

// Save returns the samples with their present ages, if it is time to store them. The pauses grow
// with the time since the start, so that a member that crashes again and again still gets ahead.
func (s *Schedule) Save(now time.Duration) (all []notes.Revision, due bool) {
	if now-s.saved < min(s.saved, s.policy.pause()/samplesPerPause, longestUnsaved) {
		return nil, false
	}
	s.saved = now
	for _, x := range s.samples {
		// A greater age changes nothing, and a member that has nothing to tell writes no file.
		age := min(now-x.at, s.policy.Period)
		all = append(all, notes.Revision{Revision: x.revision, AgeMillis: age.Milliseconds()})
	}
	return all, true
}
