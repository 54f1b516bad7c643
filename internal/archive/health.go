package archive

import (
	"cmp"
	"time"
)

// health is what a leader knows about its archive. It is zero while the member does not lead.
type health struct {
	leads    bool
	logged   time.Time // the log in the archive has all writes up to then
	attached time.Time // since then, each upload has reached the same timeline
	based    string    // the timeline that is known to have a base, and all log since
	baseTime time.Time
	logErr   error
	baseErr  error
	pruneErr error
	readErr  error
	shared   string
	forks    []string
}

// Status tells how well the archive works. It is zero on a member that does not lead.
type Status struct {
	// Delay is the age of the newest state that is known to be restorable.
	Delay time.Duration
	// Err tells why the delay grows: the log cannot be shipped, or there is no usable base.
	Err error
	// Shared names a timeline that shows another cluster at work: it grows, or it was promoted.
	Shared string
}

// Details has what the members compare, and what does not endanger a restore yet.
type Details struct {
	// Timelines has the time of the newest object in each timeline of this cluster that a follower
	// could read. A leader has only the one that it writes.
	Timelines map[string]time.Time
	// Since is when a follower began to read them, or a leader to write without an error.
	Since time.Time
	// ReadErr is the first error of that follower, or says that a leader may not read its objects.
	ReadErr error

	// UpkeepErr is the last error of a leader that wrote a further base, or deleted old objects.
	UpkeepErr error
	// Forks has the other timelines that "latest" can mean.
	Forks   []string
	BaseAge time.Duration
}

// Status never waits for the store.
func (s *Shipper) Status() Status {
	s.mu.Lock()
	defer s.mu.Unlock()
	h := &s.health
	if !h.leads {
		return Status{}
	}
	status := Status{max(s.Clock.now().Sub(s.restorable), 0), h.logErr, h.shared}
	if h.based == "" {
		status.Err = cmp.Or(h.logErr, h.baseErr)
	}
	return status
}

// Details never waits for the store.
func (s *Shipper) Details() Details {
	s.mu.Lock()
	defer s.mu.Unlock()
	h := &s.health
	if !h.leads {
		return s.seen
	}
	d := Details{ReadErr: h.readErr, UpkeepErr: h.pruneErr, Forks: h.forks}
	if h.based != "" {
		d.UpkeepErr = cmp.Or(h.baseErr, h.pruneErr)
		d.BaseAge = max(s.Clock.now().Sub(h.baseTime), 0)
	}
	if head := s.head.Load(); head != nil && h.logErr == nil {
		d.Timelines, d.Since = map[string]time.Time{head.Timeline: head.Written}, h.attached
	}
	return d
}

// Failures counts the attempts to write, check or clean the archive that have failed.
func (s *Shipper) Failures() int64 { return s.failures.Load() }

func (s *Shipper) logFails() bool {
	s.mu.Lock()
	defer s.mu.Unlock()
	return s.health.logErr != nil
}

func (s *Shipper) update(change func(*health)) {
	s.mu.Lock()
	defer s.mu.Unlock()
	h := &s.health
	change(h)
	if head := s.head.Load(); head != nil && head.Timeline == h.based && !h.logged.IsZero() {
		s.restorable, s.archived = h.logged, head.Last
	}
}

// stalled returns header.Stalled for the next object of a timeline.
func (s *Shipper) stalled(timeline string) time.Time {
	s.mu.Lock()
	defer s.mu.Unlock()
	if s.health.based == timeline {
		return time.Time{}
	}
	return s.restorable
}
