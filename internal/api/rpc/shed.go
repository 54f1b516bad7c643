package rpc

import (
	"maps"
	"slices"
	"time"

	"golang.org/x/net/http2"

	"github.com/cairn-kv/cairn/internal/base/clock"
	"github.com/cairn-kv/cairn/internal/base/memory"
)

// shedding counts the memory that a client takes without asking. When Pools.Unreserved is full,
// connections that have more than an equal share lose their newest streams.
type shedding struct {
	unreservedBytes int64       // of all streams
	reportedBytes   int64       // what the pool knows of them
	lastBurst       time.Time   // when the client has last sent more than it could get memory for
	fewStreams      bool        // the client has a lower limit of streams than Config.MaxStreams
	reviewTimer     *time.Timer // nil unless review is due
}

const (
	reasonSlow = "memory is short, and the requests of the connection arrive too slowly"
	reasonMany = "the connection has too many unfinished requests"
)

func (s *stream) receiving() bool { return !s.clientDone && !s.closed && s.result == nil }

// recount updates the unreserved memory of a stream.
func (s *stream) recount() {
	var n int64
	if s.receiving() {
		switch a := s.arrival; {
		case a != nil && a.borrowed:
			n = a.size
		case !s.hasMemory() || a.grant == nil:
			n = int64(len(s.in) - s.wholeBytes)
		}
		n += int64(s.unansweredBytes)
		if !s.headerSent {
			n += newStreamBytes
		}
	}
	s.conn.unreservedBytes += n - s.unreservedBytes
	s.unreservedBytes = n
}

// noteResponse is called when the handler sends something: it has read its requests.
func (s *stream) noteResponse() {
	s.mayHaveActed, s.unansweredBytes = true, 0
	if s.unreservedBytes > 0 {
		s.recount()
		s.conn.reportUnreserved()
	}
}

// reportUnreserved updates the connection's part of the pool.
func (c *conn) reportUnreserved() {
	n := c.unreservedBytes
	if n <= freeUnreserved {
		n = 0
	}
	switch {
	case n == c.reportedBytes:
		return
	case n == 0:
		c.server.reportingConns.Add(-1)
	case c.reportedBytes == 0:
		c.server.reportingConns.Add(1)
	}
	c.pools.Unreserved.Add(n - c.reportedBytes)
	c.reportedBytes = n
}

func (c *conn) holdsTooMuch() bool {
	u := &c.pools.Unreserved
	return c.reportedBytes > 0 && u.Stats().Bytes > u.Size &&
		c.reportedBytes > u.Size/c.server.reportingConns.Load()
}

// shedNewest ends the newest streams if the connection holds too much.
func (c *conn) shedNewest() {
	if !c.holdsTooMuch() {
		return
	}
	c.lastBurst = time.Now()
	c.limitStreams()
	// An eighth goes at least, so that the next frame does not lead here again.
	enough := max(freeUnreserved, c.unreservedBytes-c.unreservedBytes/8)
	for _, id := range slices.Backward(slices.Sorted(maps.Keys(c.streams))) {
		if c.unreservedBytes <= enough && !c.holdsTooMuch() {
			break
		}
		if s := c.streams[id]; s.unreservedBytes > 0 {
			c.pools.Unreserved.CountAbort()
			c.shed(s, reasonMany)
		}
	}
}

// limitStreams makes the client wait with new streams. gRPC repeats a refused call only once.
func (c *conn) limitStreams() {
	if c.fewStreams {
		return
	}
	var open, unanswered uint32
	for _, s := range c.streams { // in any order
		if s.receiving() {
			open++
			if !s.headerSent {
				unanswered++
			}
		}
	}
	c.fewStreams = true
	c.set(http2.SettingMaxConcurrentStreams, open-unanswered/2)
}

// shed ends a stream. REFUSED_STREAM promises that the call has had no effect. After
// INTERNAL_ERROR, clients open their watches and keep-alives again.
func (c *conn) shed(s *stream, reason string) {
	code := http2.ErrCodeRefusedStream
	if s.mayHaveActed {
		code = http2.ErrCodeInternal
	}
	c.earnFrames(framesPerResponse + 1) // the reset is not the fault of the client
	c.resetStream(s, code)
	c.warn(&c.server.refusals, "refused a stream", reason)
}

func (c *conn) scheduleReview() {
	if c.reviewTimer == nil && !c.ended &&
		(c.reportedBytes > 0 || c.waitingMessages() > 0 || c.withheldWindow > 0 || c.fewStreams) {
		c.reviewTimer = clock.AfterFunc(time.Second, func(late time.Duration) {
			c.unlessEnded(func() { c.review(late) })
		})
	}
}

// review applies the rules that depend on time, or on other connections.
func (c *conn) review(late time.Duration) {
	c.reviewTimer = nil
	c.excuse(late)
	if time.Since(c.lastBurst) > calmAfter && c.waitingMessages() <= burstMessages {
		if c.withheldWindow > 0 {
			c.setFirstWindow(firstWindow)
		}
		if c.fewStreams {
			c.fewStreams = false
			c.set(http2.SettingMaxConcurrentStreams, c.server.cfg.MaxStreams)
		}
	}
	c.sharesBuffer = c.sharesBuffer || c.stuckFor() >= sharesBufferAfter
	c.admitWaiting()
	if c.waitingMessages() > 0 {
		c.shedBlocking()
	}
	c.shedNewest()
}

// excuse gives the client back the time for which this process has stood still.
func (c *conn) excuse(pause time.Duration) {
	c.lastAdmission = c.progress.Excuse(c.lastAdmission, pause)
	for _, s := range c.streams { // in any order
		if s.hasMemory() {
			s.arrival.admitted = c.progress.Excuse(s.arrival.admitted, pause)
		}
	}
}

// stuckFor returns for how long messages have waited behind others that do not arrive.
func (f *inflow) stuckFor() time.Duration {
	if f.waitingMessages() == 0 || f.small.reservedBytes+f.large.reservedBytes == 0 {
		return 0
	}
	return f.progress.Silence(f.lastAdmission)
}

// shedBlocking ends the messages that hold up others of the same connection.
func (c *conn) shedBlocking() {
	var blocking []*stream
	stuck := c.stuckFor() > memory.Grace
	for _, s := range c.streams { // in any order
		switch a := s.arrival; {
		case a == nil:
		case a.place != nil && a.lane.reservedBytes > 0 && stuck,
			a.place == nil && a.lane.queue.Len() > 0 &&
				c.progress.Silence(a.admitted) > memory.MaxSilence:
			blocking = append(blocking, s)
		}
	}
	for _, s := range blocking {
		c.pools.Requests.CountAbort()
		c.shed(s, reasonSlow)
	}
}
