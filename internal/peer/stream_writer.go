package peer

import (
	"errors"
	"net"
	"sync"
	"sync/atomic"
	"time"

	"go.etcd.io/raft/v3/raftpb"

	"github.com/cairn-kv/cairn/internal/base/clock"
	"github.com/cairn-kv/cairn/internal/base/rawio"
	"github.com/cairn-kv/cairn/internal/peer/admission"
)

// streamKind is the kind of a stream.
type streamKind uint8

const (
	streamApp streamKind = iota // log entries
	// all other messages, and log entries while there is no stream for them
	streamMessage
)

func (k streamKind) String() string {
	if k == streamApp {
		return "stream MsgApp v2"
	}
	return "stream Message"
}

// name returns the kind as it appears in paths.
func (k streamKind) name() string {
	if k == streamApp {
		return "msgapp"
	}
	return "message"
}

func (p *peer) slot(k streamKind) *atomic.Pointer[streamWriter] {
	if k == streamApp {
		return &p.app
	}
	return &p.message
}

const (
	// maxQueued and maxQueuedBytes limit the messages that wait for one stream. Further messages
	// are dropped, and raft is told. The entries in the messages belong to raft's log, but a slow
	// peer may keep them in memory.
	maxQueued      = 4096
	maxQueuedBytes = 64 << 20
	// The writer writes to the connection when flushAt bytes are encoded.
	flushAt = 256 << 10
	// closeTimeout limits the time for writing the regular end of a stream.
	closeTimeout = 200 * time.Millisecond
)

// streamWriter writes one stream that a peer has opened. It takes the connection over from
// net/http, which would copy the data twice.
//
// To wake a goroutine costs more than a short write. So Send writes a few short messages itself, if
// that needs no wait. A goroutine writes all else, and what the socket has not taken. Another one
// waits until the peer closes the connection. The stream ends when a write fails, when the peer is
// removed, or when the peer opens a newer stream.
type streamWriter struct {
	p    *peer
	kind streamKind
	conn net.Conn
	raw  *rawio.Conn // the socket of conn

	reader admission.Sender // who has asked for the stream

	wake chan struct{} // wakes a sleeping writer
	done chan struct{} // closed when the stream has ended

	// The goroutine holds writing unless it sleeps, and keeps it after the end. Send never waits
	// for it. It guards the next fields.
	writing sync.Mutex
	w       frameWriter
	batch   []*raftpb.Message
	idle    bool  // no message was written since the last tick
	failure error // of a write

	mu       sync.Mutex
	queue    []*raftpb.Message
	bytes    int
	closed   bool
	deadline time.Time // time when the write deadline was set
	loggedAt time.Time // time when a dropped message was last logged
}

func newStreamWriter(p *peer, kind streamKind, conn net.Conn) *streamWriter {
	l := &streamWriter{p: p, kind: kind, wake: make(chan struct{}, 1),
		done: make(chan struct{}),
		w:    frameWriter{kind: kind, self: p.t.cfg.ID, other: p.id}}
	l.conn, l.raw = withSocket(conn)
	l.w.page.reset()
	l.writing.Lock() // for run: no message may precede the header
	return l
}

// withSocket returns an accepted connection, and the layer of it that can write without waiting.
func withSocket(conn net.Conn) (net.Conn, *rawio.Conn) {
	if c, ok := conn.(interface{ Raw() *rawio.Conn }); ok {
		return conn, c.Raw()
	}
	raw := rawio.Wrap(conn)
	return raw, raw
}

// weight returns the approximate size of a message in memory.
func weight(m *raftpb.Message) int {
	n := 0
	for _, e := range m.Entries {
		n += len(e.Data)
	}
	return n
}

// push queues a message. It returns false if the stream has ended. The caller then calls signal.
func (l *streamWriter) push(m *raftpb.Message) bool {
	size := weight(m)
	l.mu.Lock()
	if l.closed {
		l.mu.Unlock()
		return false
	}
	if n := len(l.queue); n < maxQueued && (n == 0 || l.bytes+size <= maxQueuedBytes) {
		l.queue = append(l.queue, m)
		l.bytes += size
		l.mu.Unlock()
		return true
	}
	now := time.Now()
	tell := now.Sub(l.loggedAt) > time.Second
	if tell {
		l.loggedAt = now
	}
	l.mu.Unlock()
	if tell {
		l.p.log.Warn("dropped internal Raft message since sending buffer is full", "message-type",
			m.GetType().String(), "stream", l.kind.String())
	}
	if isAppend(m) {
		l.p.followerStats.failed(1)
	}
	l.p.dropped(1)
	return true
}

// signal gets the queued messages on their way. It never waits.
func (l *streamWriter) signal() {
	if !l.writeAtOnce() {
		select {
		case l.wake <- struct{}{}:
		default:
		}
	}
}

// writeAtOnce reports whether the socket has taken all queued messages.
func (l *streamWriter) writeAtOnce() bool {
	if !l.writing.TryLock() {
		return false
	}
	defer l.writing.Unlock()
	if l.failure != nil {
		return false
	}
	taken := false
	_, sent := l.raw.TryWrite(func() {
		taken = l.take(isShort)
		if taken {
			l.failure = l.write(l.batch)
		}
	})
	return taken && sent && l.failure == nil
}

// isShort reports whether messages fit into one write that does not wait.
func isShort(messages []*raftpb.Message) bool {
	// The frame of entries needs up to 8 bytes more for each entry than the message.
	const perMessage, perEntry = 32, 8
	size := chunkHead
	for _, m := range messages {
		size += perMessage + perEntry*len(m.Entries) + messageSize(m)
		if size > rawio.MaxTry {
			return false
		}
	}
	return true
}

// take moves the queued messages to batch, if there are any, and if they fit.
func (l *streamWriter) take(fit func([]*raftpb.Message) bool) bool {
	l.mu.Lock()
	defer l.mu.Unlock()
	if len(l.queue) == 0 || !fit(l.queue) {
		return false
	}
	l.batch, l.queue, l.bytes = l.queue, l.batch[:0], 0
	l.idle = false
	return true
}

// drain writes until nothing is left, or a write fails.
func (l *streamWriter) drain() {
	if l.failure == nil {
		l.failure = l.raw.Flush() // writeAtOnce has extended the deadline
	}
	for l.failure == nil && l.take(func([]*raftpb.Message) bool { return true }) {
		l.failure = l.write(l.batch)
	}
}

// close ends the stream. It does not wait for the writer, which still sends the regular end.
func (l *streamWriter) close() {
	l.mu.Lock()
	defer l.mu.Unlock()
	if l.closed {
		return
	}
	l.closed = true
	close(l.done)
	_ = l.conn.SetWriteDeadline(time.Now().Add(closeTimeout))
}

// run writes the header of the response, and then messages until the stream ends. Then it closes
// the connection.
func (l *streamWriter) run(head string) {
	// An idle stream gets a heartbeat, so that the peer receives something at least every third of
	// its timeout. This is not known: the peer may have the default.
	timeout := min(l.p.t.cfg.ReadTimeout, defaultTimeout)
	tick := time.NewTimer(clock.UntilNext(timeout / 6))
	defer tick.Stop()
	l.failure = l.extend()
	if l.failure == nil {
		_, l.failure = l.conn.Write([]byte(head))
	}
	if l.failure != nil {
		_ = l.conn.Close() // without the regular end, because the header was not sent
	}
	for ended := false; !ended; {
		l.drain()
		if l.failure != nil {
			break
		}
		ticked := false
		l.writing.Unlock()
		select {
		case <-l.wake:
		case <-tick.C:
			ticked = true
		case <-l.done:
			ended = true
		}
		l.writing.Lock()
		if ticked && l.failure == nil {
			tick.Reset(clock.UntilNext(timeout / 6))
			if l.idle {
				l.w.heartbeat()
				l.failure = l.flush()
			}
			l.idle = true
		}
	}
	l.end(l.failure)
}

func (l *streamWriter) write(batch []*raftpb.Message) error {
	defer clear(batch)
	appends := 0
	bytes := 0
	began := time.Now()
	err := func() error {
		for _, m := range batch {
			before := l.w.page.size()
			if err := l.w.message(m); err != nil {
				return err
			}
			if isAppend(m) {
				appends++
				bytes += l.w.page.size() - before
			}
			if l.w.page.size() >= flushAt {
				if err := l.flush(); err != nil {
					return err
				}
			}
		}
		return l.flush()
	}()
	l.p.appended(appends, bytes, began, err)
	return err
}

// flush writes the encoded frames as one chunk.
func (l *streamWriter) flush() error {
	p := &l.w.page
	size := p.size()
	if size == 0 {
		return nil
	}
	if err := l.extend(); err != nil {
		return err
	}
	var err error
	if chunk := p.chunk(); len(chunk) == 1 {
		_, err = l.conn.Write(chunk[0])
	} else {
		_, err = chunk.WriteTo(l.conn)
	}
	p.reset()
	if err == nil {
		l.p.peerMetrics.sent(size)
	}
	return err
}

// extend extends the write deadline. Like timedConn it does so only once in a fifth of the timeout.
func (l *streamWriter) extend() error {
	timeout := l.p.t.cfg.WriteTimeout
	now := time.Now()
	l.mu.Lock()
	defer l.mu.Unlock()
	if l.closed {
		return net.ErrClosed
	}
	if now.Sub(l.deadline) < timeout/5 {
		return nil
	}
	l.deadline = now
	return l.conn.SetWriteDeadline(now.Add(timeout))
}

// end closes the connection. err is the error of a write, or nil after close.
func (l *streamWriter) end(err error) {
	current := l.p.slot(l.kind).CompareAndSwap(l, nil)
	l.close()
	if err == nil || errors.Is(err, net.ErrClosed) {
		_, _ = l.conn.Write([]byte("0\r\n\r\n")) // the regular end of the response
	} else if current { // a peer that has opened a newer stream is not lost
		l.p.failed("write", l.kind.String(), err, afterAllContacts)
	}
	_ = l.conn.Close()
	l.mu.Lock()
	left := len(l.queue)
	l.queue = nil
	l.mu.Unlock()
	if left > 0 || err != nil {
		l.p.dropped(max(left, 1))
	}
}

// watch waits until the peer closes the connection. The peer sends nothing else on it.
func (l *streamWriter) watch() {
	var b [64]byte
	for {
		if _, err := l.conn.Read(b[:]); err != nil {
			var timeout net.Error
			if errors.As(err, &timeout) && timeout.Timeout() && l.p.ctx.Err() == nil {
				// The listener's read timeout does not apply to streams.
				_ = l.conn.SetReadDeadline(time.Time{})
				continue
			}
			l.close()
			return
		}
	}
}
