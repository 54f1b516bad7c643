package listener

import (
	"encoding/binary"
	"fmt"
	"sync"
	"sync/atomic"
	"time"
)

// Limits of one HTTP/2 connection. The gRPC server has further limits, for headers, streams and
// pings.
const (
	// frameBudget is the number of frames without a part of a message that a client may send,
	// such as PING, SETTINGS or RST_STREAM. The budget grows with time, with the messages of the
	// client, and with the responses that it gets.
	frameBudget     = 10_000
	framesPerSecond = 1_000
	framesPerCall   = 10 // for each complete message
	// for each frame of a response: a client may acknowledge it with several frames
	framesPerAnswer = 3
	bytesPerFrame   = 4 << 10
	smallData       = 64 // DATA frames with less data count, unless they end a message or a stream
	mostSettings    = 32 // maximum number of values in a SETTINGS frame

	// perStream estimates the memory of a stream before its first message.
	perStream = 16 << 10
	// A connection with at most smallHold bytes continues when the budget is full.
	smallHold = 4 * perStream
	// mostSilent is the number of streams that may stay without a message for longer than a body
	// may take.
	mostSilent = 100
)

const (
	prefaceBytes = 24
	frameHead    = 9
	messageHead  = 5 // length of the head of a gRPC message: a flag and the size

	frameData, frameHeaders, frameReset, frameSettings, frameGoAway, frameContinuation = 0, 1, 3, 4,
		7, 9

	flagEndStream  = 0x1
	flagEndHeaders = 0x4
	flagPadded     = 0x8
)

// frames parses the frames that both sides of an HTTP/2 connection send, without changing them, and
// counts the memory and the frames of the client. One goroutine reads the connection, and one
// writes to it.
type frames struct {
	conn   *Conn
	budget *Budget
	ended  chan struct{}

	// These fields belong to the writer, which holds writing.
	writing  sync.Mutex
	out      [frameHead]byte
	outGot   int
	outLeft  int
	credit   atomic.Int64 // frames that the client may send for the responses that it got
	awaiting atomic.Int32 // number of bodies, so that the writer needs no lock

	mu         sync.Mutex // guards the fields below
	turn       bool       // the reader continues although the budget is full
	waits      int64      // time since which the reader waits for memory, 0 if it does not
	gone       bool       // the connection has ended and released its memory
	preface    int        // missing bytes of the preface
	head       [frameHead]byte
	got        int   // bytes of head that have arrived
	left       int   // missing bytes of the frame's payload
	padding    int   // length of the padding; -1 if the next byte is that length
	whole      bool  // this frame has completed a message
	headers    bool  // the list of headers continues in the next frame
	began      int64 // start of an incomplete frame or list of headers; 0 for none
	last       int64 // time of the last read
	framesLeft int   // rest of the frame budget
	unended    int   // streams whose last DATA frame has not come; that frame is free
	renewed    int64
	bodies     bodies
	held       int64
	reported   atomic.Int64 // the part of held that was reported to the Budget
	latest     uint32       // the newest stream
}

// body is the message of a stream. It counts until it is complete and the server has read it:
// either the client has ended the stream, or the server has answered. The body of a stream
// without a message is empty.
type body struct {
	head  [messageHead]byte
	got   int64
	size  int64 // size with its head; known when the head has arrived
	tick  int64 // time at which the message began or, if over is set, ended
	whole bool
	over  bool // the server has ended the stream, and ignores the data that still arrives
}

// bodies has the bodies of all streams, by their IDs. Most calls are complete before the next one
// begins, so the newest stream is kept outside of the map, which is faster.
type bodies struct {
	all    map[uint32]*body
	latest uint32 // 0 if there is none
	own    body   // body of the latest stream
}

func (s *bodies) len() int {
	if s.latest != 0 {
		return len(s.all) + 1
	}
	return len(s.all)
}

func (s *bodies) get(id uint32) *body {
	if id == s.latest && id != 0 {
		return &s.own
	}
	return s.all[id]
}

// add adds an empty body. Bodies that were returned earlier are no longer valid.
func (s *bodies) add(id uint32) *body {
	s.spill()
	s.latest, s.own = id, body{}
	return &s.own
}

// spill moves the newest body into the map.
func (s *bodies) spill() {
	if s.latest == 0 {
		return
	}
	if s.all == nil {
		s.all = map[uint32]*body{}
	}
	b := s.own
	s.all[s.latest], s.latest = &b, 0
}

func (s *bodies) remove(id uint32) {
	if id == s.latest {
		s.latest = 0
		return
	}
	delete(s.all, id)
}

// HTTP2 starts to parse the frames of the connection, beginning with the preface. HTTP/2 clients
// always read, so a client that acknowledges nothing for a short time is gone.
func (c *Conn) HTTP2(b *Budget, unacknowledged time.Duration) error {
	f := &frames{
		conn:       c,
		budget:     b,
		ended:      make(chan struct{}),
		preface:    prefaceBytes,
		framesLeft: frameBudget,
		renewed:    now(),
		last:       b.tick.Load(),
	}
	c.frames = f
	b.join(f)
	c.addr.OnEnd(func() {
		close(f.ended)
		b.leave(f)
		f.end() // the server may not read again
	})
	return c.setUnacknowledged(unacknowledged)
}

// await waits for memory if there are incomplete messages.
func (f *frames) await() error {
	if f.reported.Load() <= smallHold || !f.budget.full() {
		return nil
	}
	f.mu.Lock()
	if f.turn || f.gone {
		f.mu.Unlock()
		return nil
	}
	before := f.budget.tick.Load()
	f.waits = before + 1
	f.mu.Unlock()
	turn, err := f.budget.await(f.ended, 0)
	f.mu.Lock()
	defer f.mu.Unlock()
	f.waits = 0
	if f.gone {
		if turn {
			f.budget.endTurn()
		}
		return errEnded
	}
	f.turn = turn
	f.last = f.budget.tick.Load()
	f.bodies.spill()
	for _, b := range f.bodies.all { // the client could not send in the meantime
		b.tick += f.last - before
	}
	if f.began != 0 {
		f.began += f.last - before
	}
	return err
}

// report reports the memory of the connection to the Budget.
func (f *frames) report() {
	f.awaiting.Store(int32(f.bodies.len()))
	if more := f.held - f.reported.Load(); more != 0 {
		f.budget.Add(more)
		f.reported.Store(f.held)
	}
}

// settle ends a round of reading.
func (f *frames) settle() error {
	f.report()
	if f.turn && f.held <= smallHold {
		f.turn = false
		f.budget.endTurn()
	}
	if f.held > f.budget.size {
		return fmt.Errorf("listener: %s has begun requests of %d bytes and ended none", f.conn.addr, f.held)
	}
	return nil
}

// end releases the memory of the connection. It is called when the last bytes were read, and when
// the connection is closed.
func (f *frames) end() {
	f.mu.Lock()
	defer f.mu.Unlock()
	f.gone = true
	f.bodies = bodies{}
	f.held = 0
	_ = f.settle()
}

// scan parses the data of the client. An error means that the connection has to end.
func (f *frames) scan(p []byte) error {
	f.mu.Lock()
	defer f.mu.Unlock()
	if f.gone {
		return errEnded
	}
	f.last = f.budget.tick.Load()
	if f.preface > 0 {
		n := min(f.preface, len(p))
		f.preface -= n
		p = p[n:]
	}
	for len(p) > 0 {
		if f.got < frameHead {
			n := copy(f.head[f.got:], p)
			f.got += n
			p = p[n:]
			if f.got < frameHead {
				break
			}
			if err := f.begin(); err != nil {
				return err
			}
		}
		n := min(f.left, len(p))
		if f.head[3] == frameData && n > 0 {
			f.data(p[:n])
		}
		f.left -= n
		p = p[n:]
		if f.left == 0 {
			f.got = 0
			if err := f.finish(); err != nil {
				return err
			}
			if !f.headers {
				f.began = 0
			}
		}
	}
	if f.began == 0 && (f.got > 0 || f.headers) {
		f.began = f.last + 1
	}
	return f.settle()
}

func frameLength(head *[frameHead]byte) int {
	return int(head[0])<<16 | int(head[1])<<8 | int(head[2])
}

func frameStream(head *[frameHead]byte) uint32 {
	return binary.BigEndian.Uint32(head[5:]) &^ (1 << 31)
}

// begin handles the head of a frame.
func (f *frames) begin() error {
	f.left, f.padding, f.whole = frameLength(&f.head), 0, false
	switch f.head[3] {
	case frameData:
		if f.head[4]&flagPadded != 0 {
			f.padding = -1
		}
	case frameSettings:
		if f.left > 6*mostSettings {
			return fmt.Errorf("listener: %s has sent a frame with %d settings", f.conn.addr, f.left/6)
		}
	}
	return nil
}

// data handles a part of a DATA frame. f.left is the number of missing bytes, including this
// part.
func (f *frames) data(p []byte) {
	left := f.left
	if f.padding < 0 {
		f.padding = int(p[0])
		p = p[1:]
		left--
	}
	if n := left - f.padding; n < len(p) {
		p = p[:max(0, n)]
	}
	id := frameStream(&f.head)
	for len(p) > 0 {
		b := f.bodies.get(id)
		if b != nil && b.over {
			return
		}
		if b == nil {
			b = f.open(id)
		}
		if b.whole { // the next message begins
			b.whole, b.got = false, 0
			f.held -= b.size
		}
		n := 0
		if b.got < messageHead {
			n = copy(b.head[b.got:], p)
			if b.got+int64(n) == messageHead {
				b.size = messageHead + int64(binary.BigEndian.Uint32(b.head[1:]))
			}
		} else {
			n = int(min(int64(len(p)), b.size-b.got))
		}
		b.got += int64(n)
		f.held += int64(n)
		p = p[n:]
		if b.got >= messageHead && b.got == b.size {
			f.whole, b.whole = true, true
		}
	}
}

// open adds a stream that has to send a message.
func (f *frames) open(id uint32) *body {
	b := f.bodies.add(id)
	b.tick = f.last
	f.held += perStream
	return b
}

// drop removes a stream whose message was read, or will never be read.
func (f *frames) drop(id uint32) {
	if b := f.bodies.get(id); b != nil {
		f.free(b)
		f.bodies.remove(id)
	}
}

// free releases the memory of a stream.
func (f *frames) free(b *body) {
	if !b.over {
		f.held -= perStream + b.got
	}
}

// finish handles a complete frame.
func (f *frames) finish() error {
	id, flags, n := frameStream(&f.head), f.head[4], frameLength(&f.head)
	switch f.head[3] {
	case frameData:
		ends := false
		if flags&flagEndStream != 0 {
			f.drop(id)
			ends = f.unended > 0
			f.unended = max(0, f.unended-1)
		}
		n -= max(0, f.padding)
		f.earn(n / bytesPerFrame)
		if f.whole {
			f.earn(framesPerCall)
			return nil
		}
		if n >= smallData || ends {
			return nil
		}
	case frameHeaders:
		f.headers = flags&flagEndHeaders == 0
		f.latest = max(f.latest, id)
		f.unended++
		if flags&flagEndStream != 0 {
			f.drop(id)
		} else if f.bodies.get(id) == nil {
			f.open(id)
		}
		if f.framesLeft > 0 {
			return nil
		}
	case frameContinuation:
		f.headers = flags&flagEndHeaders == 0
	case frameReset:
		f.drop(id)
	}
	return f.spend()
}

func (f *frames) earn(n int) { f.framesLeft = min(frameBudget, f.framesLeft+n) }

// spend takes one frame from the budget. It reads the clock only if the budget is empty.
func (f *frames) spend() error {
	if f.framesLeft--; f.framesLeft > 0 {
		return nil
	}
	at := now()
	f.earn(int((at-f.renewed)*framesPerSecond/int64(time.Second)) + int(f.credit.Swap(0)))
	f.renewed = at
	if f.framesLeft > 0 {
		return nil
	}
	return fmt.Errorf("listener: %s sends too many frames that carry no message", f.conn.addr)
}

// wrote parses the data of the server. When the server ends a stream, the client need not complete
// its message any more.
func (f *frames) wrote(p []byte) {
	credit := 0
	defer func() { f.credit.Add(int64(credit)) }()
	for len(p) > 0 {
		if f.outLeft > 0 {
			n := min(f.outLeft, len(p))
			f.outLeft -= n
			p = p[n:]
			continue
		}
		n := copy(f.out[f.outGot:], p)
		f.outGot += n
		p = p[n:]
		if f.outGot < frameHead {
			return
		}
		f.outGot, f.outLeft = 0, frameLength(&f.out)
		kind := f.out[3]
		if kind == frameData || kind == frameHeaders {
			credit += framesPerAnswer + f.outLeft/bytesPerFrame
		}
		if kind == frameReset || kind <= frameHeaders && f.awaiting.Load() > 0 {
			f.answered(frameStream(&f.out), kind == frameReset, kind == frameReset ||
				f.out[4]&flagEndStream != 0)
		}
	}
}

// goAway asks the client to use another connection. It returns false if that is impossible: in
// the middle of a frame, or while the client does not read.
func (f *frames) goAway() bool {
	if !f.writing.TryLock() {
		return false
	}
	defer f.writing.Unlock()
	if f.outGot > 0 || f.outLeft > 0 {
		return false
	}
	f.mu.Lock()
	latest := f.latest
	f.mu.Unlock()
	frame := binary.BigEndian.AppendUint32([]byte{0, 0, 8, frameGoAway, 0, 0, 0, 0, 0}, latest)
	frame = binary.BigEndian.AppendUint32(frame, 0) // no error
	if f.conn.SetWriteDeadline(time.Now().Add(leaveWithin)) != nil {
		return false
	}
	_, err := f.conn.Conn.Write(frame)
	return err == nil
}

// answered is called when the server has sent something on a stream. It costs the client a frame
// if its message was incomplete, or if the server had to reset the stream.
func (f *frames) answered(id uint32, reset, ended bool) {
	f.mu.Lock()
	defer f.mu.Unlock()
	switch b := f.bodies.get(id); {
	case b == nil || b.over:
	case b.whole:
		f.drop(id)
	case ended:
		f.free(b)
		b.over, b.tick = true, f.last
		reset = true
	}
	if reset {
		f.framesLeft--
	}
	f.report()
}

// overdue implements holder.
func (f *frames) overdue(tick int64, short bool) bool {
	f.mu.Lock()
	defer f.mu.Unlock()
	if f.waits != 0 {
		return tick-f.waits > memoryWithin
	}
	if f.began != 0 && tick-f.began > bodyWithin {
		return true
	}
	silent, holds := 0, false
	f.bodies.spill()
	for id, b := range f.bodies.all { // in any order
		holds = holds || b.got > 0 && !b.over
		quiet := b.got == 0 || b.whole && b.got <= smallHold
		switch {
		case b.over:
			if tick-b.tick > bodyWithin {
				f.bodies.remove(id)
			}
		case !quiet && late(tick-b.tick, b.got):
			return true
		case quiet && tick-b.tick > bodyWithin:
			silent++
		}
	}
	holds = holds || f.bodies.len() > mostSilent
	return silent > mostSilent || short && holds && tick-f.last > stalledWithin
}

// load implements holder.
func (f *frames) load(tick int64) (client string, bytes int64, waits bool) {
	f.mu.Lock()
	defer f.mu.Unlock()
	if f.waits != 0 {
		tick = f.waits - 1 // the client cannot send while it waits
	}
	f.bodies.spill()
	for _, b := range f.bodies.all { // in any order
		if !b.whole && !b.over && b.got > 0 && tick-b.tick > stalledWithin {
			bytes += b.got
		}
	}
	return f.conn.share, bytes, f.waits != 0
}

func (f *frames) abort() { f.conn.addr.Abort() }
