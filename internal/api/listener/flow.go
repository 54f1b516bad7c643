package listener

import (
	"container/list"
	"encoding/binary"
	"math"

	"golang.org/x/net/http2"
)

const (
	// firstWindow is what a client may send on a new stream, as HTTP/2 defines it.
	firstWindow = 1<<16 - 1
	// narrowWindow replaces it while more than mostQueued messages of the connection wait, and
	// memory gets short.
	narrowWindow = 1 << 10
	mostQueued   = 4
	// StreamWindow is how many bytes a server must accept on a new stream. It must not change its
	// settings later. Clients are offered half of it: the rest is for the moment at which narrow
	// windows become wide again, because that widens the windows of open streams, too.
	StreamWindow = 2 * firstWindow
	// ConnectionWindow is how many bytes may be on their way to a server. So much can arrive before
	// a client knows that its windows are narrow.
	ConnectionWindow = 1 << 20
	// smallBytes is the memory that each connection has for small messages that arrive in parts.
	smallBytes = 512 << 10
	// perStream estimates the memory of a stream that the server has not answered.
	perStream = 8 << 10
)

// flow is the flow control of a connection. Clients send the frames of their streams in turn, so no
// message of a burst would end before nearly all have come. Therefore the window of a stream stays
// closed until there is memory for its whole message.
type flow struct {
	streams streams
	small   lane // uses smallBytes
	large   lane // uses the Budget

	narrow     bool
	coupled    bool  // see coupled.go
	admitted   int64 // time at which a message has last got memory
	loose      int64 // memory of the streams that the Budget has not reserved
	progress   int64 // bytes of messages that had memory, so far
	progressed int64 // time of the last ones
	pressed    int64 // time at which the client has last sent more than it could get memory for
}

// lane has the messages of one class of sizes.
type lane struct {
	queue    list.List // streams that wait for memory
	reserved int64
	borrowed int64 // the part of reserved that is from borrow
}

func (f *flow) laneOf(s *stream) *lane {
	if s.size <= smallRequest {
		return &f.small
	}
	return &f.large
}

func (f *flow) queued() int { return f.small.queue.Len() + f.large.queue.Len() }

func (f *frames) open(id uint32) {
	s := f.streams.add(id)
	if f.narrow {
		s.owed = firstWindow - narrowWindow
	}
	f.recount(s)
}

// recount updates the memory of a stream that is not reserved.
func (f *flow) recount(s *stream) {
	n := s.unread
	if !s.answered {
		n += perStream
	}
	if s.claim == nil || s.reserved == 0 {
		n += max(s.got, s.borrowed)
	}
	f.loose += n - s.loose
	s.loose = n
}

// receive notes bytes of a stream, and reports whether they complete a message.
func (f *frames) receive(s *stream, p []byte) (whole bool) {
	if s.page {
		f.pageBytes.Add(int64(len(p)))
		s.unread, p = min(s.unread+int64(len(p)), firstWindow), nil
	} else if s.reserved > 0 && len(p) > 0 {
		f.progress += int64(len(p))
		f.progressed = f.budget.tick.Load()
	}
	for len(p) > 0 {
		var n int
		if s.got >= messageHead {
			n = int(min(int64(len(p)), s.size-s.got))
		} else if n = copy(s.head[s.got:], p); s.got+int64(n) == messageHead {
			s.size = messageHead + int64(binary.BigEndian.Uint32(s.head[1:]))
		}
		if s.got, p = s.got+int64(n), p[n:]; s.got == s.size {
			whole, s.spoke, s.unread = true, true, max(s.unread, s.size)
			f.endMessage(s)
		}
	}
	f.recount(s)
	return whole
}

// expectMore is called after a DATA frame that has not ended its stream. Small messages after the
// first one do not wait: the window of their stream is open already.
func (f *frames) expectMore(s *stream) {
	if s.size > 0 && s.queued == nil && s.reserved == 0 && (!s.spoke || s.size > smallRequest) {
		s.queued = f.laneOf(s).queue.PushBack(s)
	}
	f.openWindow(s)
}

// openWindow tells the client what the server has allowed, unless the stream has to wait.
func (f *frames) openWindow(s *stream) {
	if s.owed > 0 && s.queued == nil && (s.spoke || s.reserved > 0) {
		f.send(frameWindow, s.id, word(uint32(min(s.owed, math.MaxInt32))))
		s.owed = 0
	}
}

// endMessage releases the memory of a message that is complete, or never will be.
func (f *frames) endMessage(s *stream) {
	l := f.laneOf(s)
	if s.queued != nil {
		l.queue.Remove(s.queued)
		s.queued = nil
	}
	if s.claim != nil {
		f.budget.release(s.claim)
		s.claim = nil
	}
	l.reserved -= s.reserved
	l.borrowed -= s.borrowed
	s.got, s.size, s.reserved, s.borrowed = 0, 0, 0, 0
}

// answered is called when the server has sent something on a stream: it reads the messages.
func (f *frames) answered(id uint32) {
	if s := f.streams.get(id); s != nil {
		s.answered, s.spoke, s.unread = true, true, 0
		f.recount(s)
		f.openWindow(s)
	}
}

// beginPage is called when the server has found that a stream is no call of gRPC.
func (f *frames) beginPage(id uint32) {
	f.mu.Lock()
	defer f.mu.Unlock()
	if s := f.streams.get(id); s != nil {
		s.page, s.spoke, s.unread = true, true, s.unread+s.got
		f.endMessage(s)
		f.recount(s)
		f.openWindow(s)
		f.settle()
	}
}

// drop forgets a stream that one side has ended.
func (f *frames) drop(id uint32) {
	if s := f.streams.get(id); s != nil {
		f.endMessage(s)
		f.loose -= s.loose
		f.streams.remove(s)
	}
}

// dropAll releases all memory of a connection that ends.
func (f *frames) dropAll() {
	f.gone = true
	for id := range f.streams.all() { // in any order
		f.drop(id)
	}
	f.settle()
}

// settle follows all changes of streams. It gives memory to the messages that wait.
func (f *frames) settle() {
	for f.small.queue.Len() > 0 {
		s := f.small.queue.Front().Value.(*stream)
		if f.small.reserved+s.size <= smallBytes {
			f.admit(s, s.size)
		} else if !f.borrow(s) {
			break
		}
	}
	for f.large.queue.Len() > 0 {
		s := f.large.queue.Front().Value.(*stream)
		if (f.asks() || !f.askFor(s)) && !f.borrow(s) {
			break
		}
	}
	f.report()
	if f.queued() > mostQueued {
		f.pressed = f.budget.tick.Load()
		if !f.narrow && f.budget.unreserved.getsShort() {
			f.setNarrow(true)
		}
	}
}

// asks reports whether the connection waits in the Budget. It does so with one message at a time,
// so that connections take turns.
func (f *flow) asks() bool {
	return f.large.queue.Len() > 0 && f.large.queue.Front().Value.(*stream).claim != nil
}

// askFor asks the Budget for the memory of a large message, and reports whether it has got it.
func (f *frames) askFor(s *stream) bool {
	n := min(s.size, f.budget.perConnection()) // the server refuses a larger message
	if f.large.reserved-f.large.borrowed+n > f.share() {
		return false
	}
	c := &claim{client: f.conn.share}
	s.claim = c
	granted := func() {
		f.mu.Lock()
		defer f.mu.Unlock()
		if s.claim == c {
			f.admit(s, n)
			f.settle()
		}
	}
	if !f.budget.ask(c, n, false, func() { go granted() }) {
		return false
	}
	f.admit(s, n)
	return true
}

// admit lets a message arrive that has got n bytes of memory.
func (f *frames) admit(s *stream, n int64) {
	l := f.laneOf(s)
	l.queue.Remove(s.queued)
	l.reserved += n
	s.queued, s.reserved = nil, n
	s.began, s.before = f.budget.tick.Load(), f.progress
	f.admitted = s.began
	f.recount(s)
	f.openWindow(s)
}

// setNarrow changes the first window of streams. The client changes the windows of its open streams
// by the same amount (RFC 9113, 6.9.2).
func (f *frames) setNarrow(narrow bool) {
	from, to := int64(firstWindow), int64(narrowWindow)
	if f.narrow = narrow; !narrow {
		from, to = to, from
	}
	f.set(http2.SettingInitialWindowSize, uint32(to))
	for _, s := range f.streams.all() { // in any order
		s.owed += from - to
		f.openWindow(s)
	}
}
