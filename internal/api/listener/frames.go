package listener

import (
	"encoding/binary"
	"errors"
	"io"
	"net"
	"os"
	"sync"
	"sync/atomic"
	"time"

	"golang.org/x/net/http2"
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
	// mostFrames is how many frames a client can save up. It may cancel all its calls at once.
	mostFrames   = 1_000_000
	smallData    = 64 // DATA frames with less data count, unless they end a message or a stream
	mostSettings = 32 // maximum number of values in a SETTINGS frame
)

const (
	frameHead   = 9
	messageHead = 5 // length of the head of a gRPC message: a flag and the size

	frameData, frameHeaders, frameReset, frameSettings = 0, 1, 3, 4
	frameGoAway, frameWindow, frameContinuation        = 7, 8, 9

	flagEndStream  = 0x1
	flagEndHeaders = 0x4
	flagPadded     = 0x8
)

// Reasons for which a connection ends.
var (
	errFlood    = errors.New("too many frames that carry no message")
	errSettings = errors.New("too many settings in a frame")
	errDeaf     = errors.New("the client sends requests and reads no answers")
)

// frames stands between an HTTP/2 client and a gRPC server. This file follows the frames of the
// client, and outgoing.go those of the server. flow.go decides when a message may arrive, and
// shed.go which streams must end.
type frames struct {
	conn      *Conn
	budget    *Budget
	ended     chan struct{}
	pageBytes atomic.Int64 // of all bodies of HTTP requests so far
	resets    []byte       // frames that the server reads next; they belong to the reader

	writing sync.Mutex // is held during a write, and taken before mu

	mu         sync.Mutex // guards the fields below
	gone       bool       // the server gets no more frames
	preface    int        // missing bytes of the preface
	head       [frameHead]byte
	got        int    // bytes of head that have arrived
	left       int    // missing bytes of the frame's payload
	padding    int    // length of the padding; -1 if the next byte is that length
	whole      bool   // this frame has completed a message
	headers    bool   // the list of headers continues in the next frame
	framesLeft int    // rest of the frame budget
	renewed    int64  // when time has last added to it
	unended    int    // streams whose last DATA frame has not come; that frame is free
	latest     uint32 // the newest stream
	outgoing
	flow
	shedding
}

// HTTP2 starts to follow the frames of the connection, beginning with the preface. Its server must
// use the windows that StreamWindow describes.
func (c *Conn) HTTP2(b *Budget) {
	f := &frames{
		conn:       c,
		budget:     b,
		ended:      make(chan struct{}),
		preface:    len(preface),
		framesLeft: frameBudget,
		renewed:    now(),
	}
	f.coupled = c.mixed // only a proxy offers HTTP/1.1 and then sends gRPC
	c.frames.Store(f)
	b.join(f)
	c.addr.OnEnd(func() {
		close(f.ended)
		b.leave(f)
		f.mu.Lock()
		defer f.mu.Unlock()
		f.dropAll()
	})
}

// read returns the frames of the client, and between them the resets of the streams that were shed.
func (f *frames) read(p []byte) (int, error) {
	c := f.conn
	for len(f.resets) == 0 {
		n, err := c.read(p)
		if errors.Is(err, os.ErrDeadlineExceeded) && f.wasWoken() {
			err = nil
		}
		taken, bad := f.scan(p[:n])
		if bad != nil {
			c.explain(http2.ErrCodeEnhanceYourCalm, bad.Error())
			// With unread bytes, the kernel would reset the connection before the client knows why.
			_ = c.SetReadDeadline(time.Now().Add(leaveWithin))
			_, _ = io.CopyN(io.Discard, c.Conn, 2*dismissBytes)
			return 0, bad
		}
		if taken < n {
			c.Return(p[taken:n])
			err = nil // it comes again
		}
		if taken > 0 || err != nil || len(p) == 0 {
			return taken, err
		}
	}
	n := copy(p, f.resets)
	if f.resets = f.resets[n:]; len(f.resets) == 0 {
		f.resets = nil
	}
	return n, nil
}

// scan parses data of the client, and returns how many bytes it has taken. It stops early where it
// has put f.resets. An error means that the connection has to end.
func (f *frames) scan(all []byte) (taken int, err error) {
	f.mu.Lock()
	defer f.mu.Unlock()
	switch {
	case f.gone:
		return 0, net.ErrClosed
	case len(f.pending) > mostPending:
		return 0, errDeaf
	}
	n := min(f.preface, len(all))
	f.preface -= n
	p := all[n:]
	for err == nil {
		if f.due && f.got == 0 && !f.headers {
			f.shed()
		}
		if len(p) == 0 || len(f.resets) > 0 {
			break
		}
		p, err = f.frame(p)
	}
	f.settle()
	f.due = f.due || f.holdsTooMuch()
	return len(all) - len(p), err
}

// frame parses p up to the end of the present frame, and returns the rest.
func (f *frames) frame(p []byte) ([]byte, error) {
	if f.got < frameHead {
		n := copy(f.head[f.got:], p)
		if f.got, p = f.got+n, p[n:]; f.got < frameHead {
			return p, nil
		}
		f.left, f.padding, f.whole = frameLength(f.head[:]), 0, false
		switch kind := f.head[3]; {
		case kind == frameData && f.head[4]&flagPadded != 0:
			f.padding = -1
		case kind == frameSettings && f.left > 6*mostSettings:
			return p, errSettings
		}
	}
	n := min(f.left, len(p))
	if f.head[3] == frameData && n > 0 {
		f.data(p[:n])
	}
	if f.left -= n; f.left > 0 {
		return nil, nil
	}
	f.got = 0
	return p[n:], f.finish()
}

func frameLength(head []byte) int { return int(head[0])<<16 | int(head[1])<<8 | int(head[2]) }

func frameStream(head []byte) uint32 { return binary.BigEndian.Uint32(head[5:]) &^ (1 << 31) }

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
	if s := f.streams.get(frameStream(f.head[:])); s != nil && f.receive(s, p) {
		f.whole = true
	}
}

// finish handles a complete frame.
func (f *frames) finish() error {
	id, flags, n := frameStream(f.head[:]), f.head[4], frameLength(f.head[:])
	switch f.head[3] {
	case frameData:
		ends := false
		if flags&flagEndStream != 0 {
			f.drop(id)
			ends = f.unended > 0
			f.unended = max(0, f.unended-1)
		} else if s := f.streams.get(id); s != nil {
			f.expectMore(s)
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
		if id <= f.latest { // trailers
			f.drop(id)
			break
		}
		f.latest = id
		f.unended++
		if flags&flagEndStream == 0 {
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

func (f *frames) earn(n int) { f.framesLeft = min(mostFrames, f.framesLeft+n) }

// spend takes one frame from the budget. It reads the clock only if the budget is empty.
func (f *frames) spend() error {
	if f.framesLeft--; f.framesLeft > 0 {
		return nil
	}
	at := now()
	f.earn(int(min(frameBudget, (at-f.renewed)/int64(time.Second/framesPerSecond))))
	f.renewed = at
	if f.framesLeft > 0 {
		return nil
	}
	return errFlood
}
