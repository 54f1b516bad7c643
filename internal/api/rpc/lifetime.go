package rpc

import (
	"math"
	"strings"
	"sync"
	"sync/atomic"
	"time"

	"golang.org/x/net/http2"

	"github.com/cairn-kv/cairn/internal/base/logging"
)

// lifetime is what a connection knows about pings and about its end.
type lifetime struct {
	began      time.Time      // when the client has sent its settings
	note       atomic.Uint64  // see Call.ConnectionNote
	lastPing   time.Time      // of the client
	earlyPings int            // since the last answer to a call
	answered   bool           // the server has sent a part of an answer since lastPing
	ackDue     bool           // the acknowledgement of lastPing waits for the next write
	ackData    [8]byte        // of that ping
	ackTimer   *time.Timer    // ends that wait
	pinged     time.Time      // when the server has sent a ping that is open; zero for none
	silence    *time.Timer    // calls checkSilence
	stopping   *time.Timer    // takes the next step of a graceful stop
	draining   bool           // the client has to leave this connection
	receipt    receiptState   // see Server.Shutdown
	leaving    bool           // all answers are written, and the client may close
	closing    sync.WaitGroup // goroutines of interrupt
	ended      bool           // no more frames are handled
	hangsUp    bool           // see hangUp
}

// drainPing marks the ping that follows the first GOAWAY.
var drainPing = [8]byte{'d', 'r', 'a', 'i', 'n'}

// unlessEnded calls f with c.mu held, and sends its output.
func (c *conn) unlessEnded(f func()) {
	c.mu.Lock()
	defer c.mu.Unlock()
	if !c.ended {
		f()
		c.callWorker()
	}
}

func (c *conn) after(d time.Duration, f func()) *time.Timer {
	return time.AfterFunc(d, func() { c.unlessEnded(f) })
}

func (c *conn) warn(log *logging.Repeated, what, reason string) {
	log.Warn(what, "remote-addr", c.socket.RemoteAddr().String(), "reason", reason)
}

// goAway ends all calls, and tells the client and the log why. The reader closes the connection
// when the client has done so, or has had the time for it.
func (c *conn) goAway(code http2.ErrCode, reason string) {
	_ = c.frames.WriteGoAway(min(c.lastID, c.maxID), code, []byte(reason))
	if code != http2.ErrCodeNo {
		reason = strings.TrimSpace(code.String() + " " + reason)
	}
	if !c.draining || code != http2.ErrCodeNo {
		c.warn(&c.server.closings, "closing a connection", reason)
	}
	c.callWorker()
	c.end()
	_ = c.socket.SetDeadline(time.Now().Add(leaveWithin)) // or it is closed already
}

// hangUp is goAway, but it closes the connection as soon as the output is written.
func (c *conn) hangUp(reason string) {
	c.hangsUp = true
	c.goAway(http2.ErrCodeNo, reason)
}

// interrupt makes the reader end the connection.
func (c *conn) interrupt() { c.closing.Go(c.closeSocket) }

// begin is called when the client has sent its settings.
func (c *conn) begin() {
	c.began = time.Now()
	c.silence = c.after(c.server.cfg.PingAfter, c.checkSilence)
	if c.draining {
		c.announceStop()
	}
}

func (c *conn) ping(f *http2.PingFrame) error {
	if f.IsAck() {
		if c.draining && f.Data == drainPing {
			c.refuseNewCalls()
		}
		if f.Data == receiptPing {
			c.takeReceipt()
		}
		return nil
	}
	c.acknowledge()
	c.ackDue, c.ackData = true, f.Data
	// With TLS, etcd accepts pings at any rate. The frame budget ends floods.
	early := !c.secure && c.heard.Sub(c.lastPing) < c.server.cfg.MinPingInterval
	c.lastPing = c.heard
	if c.answered {
		// gRPC clients ping after each answer, to measure the bandwidth. A busy connection saves a
		// write if the acknowledgement goes with the next answer.
		c.answered, c.earlyPings = false, 0
		if c.ackTimer == nil {
			c.ackTimer = c.after(ackWithin, c.acknowledge)
		}
		c.ackTimer.Reset(ackWithin)
		return nil
	}
	c.acknowledge()
	if early {
		c.earlyPings++
	}
	if c.earlyPings > maxEarlyPings {
		return errTooManyPings
	}
	return nil
}

// acknowledge answers the last ping, unless that is done.
func (c *conn) acknowledge() {
	if c.ackDue {
		c.ackDue = false
		_ = c.frames.WritePing(true, c.ackData)
	}
}

// checkSilence pings a silent client, and ends the connection if the client does not answer.
func (c *conn) checkSilence() {
	cfg := &c.server.cfg
	switch left := cfg.PingAfter - time.Since(c.heard); {
	case c.held:
		c.silence.Reset(cfg.PingAfter)
	case c.heard.Before(c.pinged):
		c.hangUp("no answer to a ping (--grpc-keepalive-timeout)")
	case left > 0:
		c.silence.Reset(left)
	default:
		c.pinged = time.Now()
		_ = c.frames.WritePing(false, [8]byte{})
		c.silence.Reset(cfg.PingTimeout)
	}
}

// drain begins a graceful stop.
func (c *conn) drain() {
	c.mu.Lock()
	defer c.mu.Unlock()
	if c.held && !c.ended {
		c.interrupt()
	}
	if c.greeted && !c.draining && !c.ended {
		c.announceStop()
		c.callWorker()
	}
	if !c.greeted {
		_ = c.socket.SetReadDeadline(time.Now().Add(greetWithin)) // or it is closed already
	}
	c.draining = true
}

// ConnectionNote returns a number that the handlers of all calls of the connection share.
func (c *Call) ConnectionNote() *atomic.Uint64 { return &c.conn.note }

// ConnectionAge is the time since the handshake of the connection of this call.
func (c *Call) ConnectionAge() time.Duration { return time.Since(c.conn.began) }

// IsAlone reports whether the connection of this call has no other open call.
func (c *Call) IsAlone() bool {
	c.conn.mu.Lock()
	defer c.conn.mu.Unlock()
	for _, s := range c.conn.streams {
		if s != (*stream)(c) {
			return false
		}
	}
	return true
}

// DrainIfOlder asks the client to make its next calls on a new connection, if that of this call has
// at least the given age. It returns false if the connection is younger, or drains already.
func (c *Call) DrainIfOlder(age time.Duration) bool {
	c.conn.mu.Lock()
	due := !c.conn.draining && c.ConnectionAge() >= age
	c.conn.mu.Unlock()
	if due {
		c.conn.drain()
	}
	return due
}

// announceStop asks the client to begin no more calls. Calls that are on their way arrive before
// the answer to the ping, and are still served.
func (c *conn) announceStop() {
	_ = c.frames.WriteGoAway(math.MaxInt32, http2.ErrCodeNo, []byte("graceful_stop"))
	_ = c.frames.WritePing(false, drainPing)
	c.stopping = c.after(drainWithin, c.refuseNewCalls)
}

func (c *conn) refuseNewCalls() {
	if c.maxID > c.lastID {
		c.maxID = c.lastID
		_ = c.frames.WriteGoAway(c.maxID, http2.ErrCodeNo, nil)
	}
}

// leaveIfDrained ends a graceful stop when the last answer is written.
func (c *conn) leaveIfDrained() {
	if c.maxID <= c.lastID && len(c.streams) == 0 && !c.request.partial && !c.writing &&
		!c.leaving && !c.ended && c.receipt == receiptNone {
		c.leaving = true
		c.stopping.Stop()
		c.stopping = c.after(leaveWithin, c.interrupt)
	}
}

// end ends all calls and timers.
func (c *conn) end() {
	c.ended = true
	for _, s := range c.streams { // in any order
		c.closeStream(s)
	}
	c.reportUnreserved()
	for _, t := range []*time.Timer{c.silence, c.stopping, c.ackTimer, c.reviewTimer} {
		if t != nil {
			t.Stop()
		}
	}
}
