package memory

import (
	"sync"
	"time"

	"github.com/cairn-kv/cairn/internal/base/clock"
)

// Pace is how fast a client must be while others wait for its memory. It has Grace at first, and
// earns a second for each Rate bytes. The connections that hold memory may all share one slow link,
// so each of them owes only an equal part of Rate.
type Pace struct {
	Rate     int64
	MaxPause time.Duration
	MaxLead  time.Duration // the time that it can save up
}

const (
	// Grace is the time that each client has before its rate counts.
	Grace = 10 * time.Second
	// MaxSilence is the longest pause within a request or a response of HTTP.
	MaxSilence = 30 * time.Second
)

// The paces for requests and for responses.
var (
	Sending = Pace{Rate: 64 << 10, MaxPause: 5 * time.Second, MaxLead: time.Hour}
	Reading = Pace{Rate: 256 << 10, MaxPause: 2 * Grace, MaxLead: 2 * Grace}
)

// TimeFor returns the time that n bytes earn.
func (p Pace) TimeFor(n int64) time.Duration {
	return time.Duration(float64(n) / float64(p.Rate) * float64(time.Second))
}

// Meter counts the bytes that a client has sent or read.
type Meter struct {
	mu    sync.Mutex
	bytes int64
	last  time.Time
}

// Add counts n bytes. Even 0 ends a pause.
func (m *Meter) Add(n int) {
	m.mu.Lock()
	defer m.mu.Unlock()
	m.bytes += int64(n)
	m.last = time.Now()
}

// read returns all bytes so far, and the time of the last Add or else notBefore.
func (m *Meter) read(notBefore time.Time) (int64, time.Time) {
	m.mu.Lock()
	defer m.mu.Unlock()
	if m.last.Before(notBefore) {
		return m.bytes, notBefore
	}
	return m.bytes, m.last
}

// Silence returns the length of the present pause, as far as it is after since.
func (m *Meter) Silence(since time.Time) time.Duration {
	_, last := m.read(since)
	return time.Since(last)
}

// Excuse returns a later value for the argument of Silence, which makes the silence shorter by a
// pause of this process.
func (m *Meter) Excuse(since time.Time, pause time.Duration) time.Time {
	_, last := m.read(since)
	return last.Add(min(pause, time.Since(last)))
}

// stall is what a grant knows of the pace of its client.
type stall struct {
	abort       func() bool
	since       time.Time // earlier pauses do not count
	due         time.Time // when the client is too slow, if it has moved no bytes
	bytesBefore int64     // of the meter
	sharers     int64     // the most connections that have held memory at once since OnStall
}

// Progress counts n bytes that the client has sent or read.
func (g *Grant) Progress(n int) { g.meter.Add(n) }

// OnStall starts the clock of Pool.Pace. While others wait and the client is too slow, the pool
// calls abort each second, without its lock, until abort reports that it has ended the call.
func (g *Grant) OnStall(abort func() bool) {
	p, now := g.pool, time.Now()
	p.mu.Lock()
	defer p.mu.Unlock()
	bytes, _ := g.meter.read(now)
	g.stall = stall{abort, now, now.Add(Grace), bytes, 1}
	if p.watched == nil {
		p.watched = map[*Grant]struct{}{}
	}
	p.watched[g] = struct{}{}
	p.scheduleCheck()
}

// excuse gives the client back the time since its grant began to wait.
func (s *stall) excuse(began time.Time) {
	s.since, s.due = time.Now(), s.due.Add(time.Since(began))
}

func (g *Grant) stalled(now time.Time) bool {
	pace := g.pool.Pace
	bytes, last := g.meter.read(g.since)
	bytes -= g.bytesBefore
	if g.meter != &g.own { // other calls on the link must not keep this one for ever
		bytes = min(bytes, g.pool.Size/2)
	}
	earned := pace.TimeFor(bytes * g.sharers)
	if latest := last.Add(pace.MaxLead - earned); latest.Before(g.due) {
		g.due = latest
	}
	return now.Sub(g.due) > earned || now.Sub(last) > pace.MaxPause
}

// scheduleCheck starts the timer also while nobody waits, because only a late timer shows that the
// process has stood still.
func (p *Pool) scheduleCheck() {
	if !p.checking && len(p.watched) > 0 {
		p.checking = true
		clock.AfterFunc(time.Second, p.checkStalls)
	}
}

// excuseAll gives all clients back the time for which this process has stood still.
func (p *Pool) excuseAll(pause time.Duration) {
	p.mu.Lock()
	defer p.mu.Unlock()
	for g := range p.watched { // in any order
		lost := min(pause, time.Since(g.since)) // the grant may be newer than the pause
		g.since, g.due = g.meter.Excuse(g.since, lost), g.due.Add(lost)
	}
}

func (p *Pool) checkStalls(late time.Duration) {
	now := time.Now()
	p.excuseAll(late)
	p.EndStalled(now)
	p.mu.Lock()
	defer p.mu.Unlock()
	p.checking = false
	p.scheduleCheck()
}

// EndStalled aborts the calls that hold up others at the given time. The pool calls it by itself.
func (p *Pool) EndStalled(now time.Time) {
	stalled := map[*Grant]func() bool{}
	p.mu.Lock()
	connections := map[*Meter]struct{}{}
	for g := range p.watched { // in any order
		connections[g.meter] = struct{}{}
	}
	for g := range p.watched { // in any order
		g.sharers = max(g.sharers, int64(len(connections)))
		othersWait := p.waiters() > 1 || p.waiters() == 1 && p.next().meter != g.meter
		if othersWait && g.stalled(now) {
			stalled[g] = g.abort
		}
	}
	p.mu.Unlock()
	for g, abort := range stalled { // in any order
		if abort() {
			p.CountAbort()
			p.mu.Lock()
			delete(p.watched, g)
			p.mu.Unlock()
		}
	}
}
