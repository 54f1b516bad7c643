package rpc

import (
	"container/list"
	"encoding/binary"
	"time"

	"golang.org/x/net/http2"

	"github.com/cairn-kv/cairn/internal/base/memory"
)

// inflow decides when the messages of a connection may arrive. Clients send the frames of their
// streams in turn, so no message of a burst would end before nearly all have come. Therefore the
// window of a stream stays closed until there is memory for its whole message. See
// docs/decisions/network.md#large-requests-wait-at-their-clients.
type inflow struct {
	pools  *memory.Pools
	client string // its name in the pools
	small  lane   // uses smallLaneBytes
	large  lane   // uses Pools.Requests

	// A proxy has one buffer for all streams of its client. Messages that wait here can fill it,
	// and then those that have memory cannot arrive either. So it may use nearly all free memory.
	sharesBuffer bool

	withheldWindow int          // by how much the settings have narrowed the window of each stream
	progress       memory.Meter // of the messages that have memory
	lastAdmission  time.Time
}

// lane has the messages of one class of sizes.
type lane struct {
	queue         list.List // streams that wait for memory
	reservedBytes int64
	borrowedBytes int64 // the part of reservedBytes that is from Pools.Unreserved
}

// arrival is a message that waits for memory, or arrives in it.
type arrival struct {
	lane     *lane
	size     int64
	place    *list.Element // in lane.queue; nil when the message has its memory
	admitted time.Time     // when it got the memory. conn.excuse moves it
	grant    *memory.Grant // nil unless it has asked Pools.Requests
	borrowed bool
}

func (f *inflow) waitingMessages() int { return f.small.queue.Len() + f.large.queue.Len() }

func (s *stream) hasMemory() bool { return s.arrival != nil && s.arrival.place == nil }

// mayReceive reports whether the window of the stream may open.
func (s *stream) mayReceive() bool { return s.hasMemory() || s.arrival == nil && s.mayHaveActed }

// findMessages looks at new bytes in s.in. An incomplete message joins its lane. Small messages
// after the first one do not: the window of their stream is open already.
func (s *stream) findMessages() {
	c := s.conn
	for rest := s.in[s.wholeBytes:]; len(rest) >= messageHead; rest = s.in[s.wholeBytes:] {
		size := messageHead + int64(binary.BigEndian.Uint32(rest[1:]))
		if size <= int64(len(rest)) {
			s.wholeBytes += int(size)
			s.mayHaveActed, s.unansweredBytes = true, max(s.unansweredBytes, int(size))
			s.endArrival()
			continue
		}
		l := &c.large
		if size <= memory.SmallRequest {
			l = &c.small
		}
		tooLarge := size-messageHead > int64(c.server.cfg.MaxMessageBytes) // RecvMsg refuses it
		if s.arrival == nil && !tooLarge && (!s.mayHaveActed || l == &c.large) {
			s.arrival = &arrival{lane: l, size: min(size, c.pools.PerConnection()),
				place: l.queue.PushBack(s)}
		}
		return
	}
}

// endArrival releases the memory of a message that is complete, or never will be.
func (s *stream) endArrival() {
	a := s.arrival
	if a == nil {
		return
	}
	s.arrival = nil
	if a.place != nil {
		a.lane.queue.Remove(a.place)
	} else {
		a.lane.reservedBytes -= a.size
	}
	if a.borrowed {
		a.lane.borrowedBytes -= a.size
	}
	if a.grant != nil {
		a.grant.Release()
	}
}

// dropInput frees the requests of a call that has ended.
func (s *stream) dropInput() {
	s.in, s.wholeBytes = nil, 0
	if s.arrival != nil || s.unreservedBytes > 0 {
		s.endArrival()
		s.recount()
		s.conn.admitWaiting()
	}
}

// admitWaiting gives memory to the messages that wait. It follows each change of the lanes.
func (c *conn) admitWaiting() {
	for _, l := range [...]*lane{&c.small, &c.large} {
		for l.queue.Len() > 0 && !c.ended {
			s := l.queue.Front().Value.(*stream)
			if !c.reserve(s) && !c.borrow(s.arrival) {
				break
			}
			c.admit(s)
		}
	}
	c.reportUnreserved()
	if c.waitingMessages() > burstMessages && !c.ended {
		c.lastBurst = time.Now()
		if u := &c.pools.Unreserved; c.withheldWindow == 0 && u.Stats().Bytes > u.Size/16 {
			c.setFirstWindow(narrowWindow)
		}
	}
	c.scheduleReview()
}

// reserve reports whether the first message of a lane has got memory. A connection waits in the
// pool with one message at a time, so that connections take turns.
func (c *conn) reserve(s *stream) bool {
	a, share := s.arrival, c.pools.PerConnection()
	if a.lane == &c.small {
		return c.small.reservedBytes+a.size <= smallLaneBytes
	}
	if c.sharesBuffer { // a slow burst keeps its memory for minutes, so it leaves some for others
		share = c.pools.Requests.Size - min(share, 8<<20)
	}
	if a.grant != nil || c.large.reservedBytes-c.large.borrowedBytes+a.size > share {
		return false
	}
	a.grant = c.pools.Requests.NewGrant(c.client, &c.progress)
	return a.grant.Ask(a.size, memory.Ordinary, func() {
		go c.unlessEnded(func() {
			if s.arrival == a && a.place != nil {
				c.admit(s)
				c.admitWaiting()
			}
		})
	})
}

// borrow reports whether a message of a proxy may arrive in the unreserved memory.
func (c *conn) borrow(a *arrival) bool {
	c.reportUnreserved()
	if !c.sharesBuffer || !c.pools.CanLend(a.size) {
		return false
	}
	if a.grant != nil {
		a.grant.Release()
	}
	a.grant, a.borrowed = nil, true
	a.lane.borrowedBytes += a.size
	return true
}

// admit lets a message arrive that has got its memory.
func (c *conn) admit(s *stream) {
	a := s.arrival
	a.lane.queue.Remove(a.place)
	a.lane.reservedBytes += a.size
	a.place, a.admitted = nil, time.Now()
	c.lastAdmission = a.admitted
	s.recount()
	s.changed.Broadcast() // RecvMsg opens the window
	if a.grant == nil {
		return
	}
	a.grant.OnStall(func() (aborted bool) {
		c.unlessEnded(func() {
			if aborted = s.arrival == a; aborted {
				c.shed(s, reasonSlow)
			}
		})
		return aborted
	})
}

// setFirstWindow changes the window of new streams. The client changes the windows of its open
// streams by the same amount (RFC 9113, 6.9.2).
func (c *conn) setFirstWindow(size int) {
	c.withheldWindow = firstWindow - size
	c.set(http2.SettingInitialWindowSize, uint32(size))
	for _, s := range c.streams { // in any order
		s.openWindow(s.wanted)
	}
}

func (c *conn) set(id http2.SettingID, value uint32) {
	_ = c.frames.WriteSettings(http2.Setting{ID: id, Val: value})
}
