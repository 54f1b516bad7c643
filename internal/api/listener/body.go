package listener

import (
	"context"
	"errors"
	"io"
	"net/http"
	"sync"
	"time"

	"github.com/cairn-kv/cairn/internal/api/access/address"
)

const (
	// The time of messages of up to smallMessage bytes is not limited.
	smallMessage = 64
	// perByte is the memory that a byte of a body takes: as it came, in a growing buffer, and in
	// the decoded message.
	perByte = 3
	// A body takes no part of the budget until it needs more than smallBody bytes.
	smallBody = (perByte + 1) * smallRequest
	// usualBody is the size that a large body without a length is assumed to have.
	usualBody = 4 << 20
	// silentWithin is how many seconds a client may pause within a body while nobody waits.
	silentWithin = 30
)

var errSlow = errors.New("the body of the request has taken too long to arrive")

// Bodies limits the memory of the bodies of HTTP requests. A body counts until the request is
// answered. streams reports which requests have no limit in time: each of their messages counts
// until it has been read, see Done.
func (b *Budget) Bodies(next http.Handler, streams func(*http.Request) bool) http.Handler {
	return http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		if r.Body == nil || r.Body == http.NoBody {
			next.ServeHTTP(w, r)
			return
		}
		body := &Body{
			ReadCloser: r.Body,
			budget:     b,
			rc:         http.NewResponseController(w),
			stream:     streams(r),
			length:     r.ContentLength,
			claim:      claim{client: address.Client(r.RemoteAddr)},
			last:       b.tick.Load(),
		}
		if body.length < 0 {
			body.length = usualBody
		}
		if body.link, _ = r.Context().Value(linkKey{}).(*frames); body.link != nil {
			body.linkBytes = body.link.pageBytes.Load()
		}
		body.ctx, body.cancel = context.WithCancel(r.Context())
		b.join(body)
		defer body.end()
		r.Body = body
		next.ServeHTTP(w, r)
	})
}

// Body is the body of an HTTP request.
type Body struct {
	io.ReadCloser
	budget *Budget
	rc     *http.ResponseController
	ctx    context.Context // ends with the request
	cancel func()
	stream bool    // the body has several messages, and the client may wait between them
	length int64   // that the client has announced
	link   *frames // the HTTP/2 connection that the body shares with others, or nil
	claim  claim

	mu        sync.Mutex
	needed    int64 // memory of the present message
	reserved  int64 // for it
	borrowed  int64 // the part of reserved that is from lend
	got       int64 // its bytes
	began     int64 // time at which it got its memory
	last      int64 // time of the last progress
	linkBytes int64 // link.pageBytes at the last sweep
	besides   int64 // bytes that the link has carried since began
	reading   bool  // the server waits for the client
	slow      bool
}

func (b *Body) Read(p []byte) (int, error) {
	b.mu.Lock()
	b.reading, b.last = true, b.budget.tick.Load()
	b.mu.Unlock()
	n, err := b.ReadCloser.Read(p[:min(len(p), smallRequest)])
	b.mu.Lock()
	defer b.mu.Unlock()
	b.reading = false
	b.got += int64(n)
	if err != nil && b.slow {
		return n, errSlow
	}
	if ended := b.need(perByte*int64(n), false); ended != nil {
		return n, ended
	}
	return n, err
}

// need waits for n more bytes, and releases b.mu meanwhile. As soon as a body is large, it reserves
// the memory for all of it.
func (b *Body) need(n int64, arrived bool) error {
	if b.needed += n; b.needed <= max(smallBody, b.reserved) {
		return nil
	}
	more := b.needed - b.reserved
	if arrived = arrived || b.reserved > 0; !arrived {
		most := b.budget.perConnection()
		more = min(max(more, perByte*min(b.length, most)), most)
		if b.link != nil && b.ctx.Err() == nil && b.budget.lend(more) {
			b.reserved, b.borrowed, b.began, b.besides = more, more, b.budget.tick.Load(), 0
			return nil
		}
	}
	before := b.budget.tick.Load()
	b.mu.Unlock()
	err := b.budget.await(b.ctx, &b.claim, more, arrived)
	b.mu.Lock()
	if b.reserved == 0 {
		b.began, b.besides = before, 0
	}
	b.began += b.budget.tick.Load() - before // the client could not send in the meantime
	b.reserved += more
	if err != nil || b.ctx.Err() != nil { // the reader of a stream may outlive its request
		b.release()
	}
	return err
}

func (b *Body) release() {
	if b.reserved > 0 {
		b.budget.release(&b.claim)
		b.budget.unreserved.bytes.Add(-b.borrowed)
	}
	b.needed, b.reserved, b.borrowed, b.got = 0, 0, 0, 0
}

// Take waits for n more bytes, for data that is made from the body. They count until the request
// is answered.
func (b *Body) Take(n int64) error {
	b.mu.Lock()
	defer b.mu.Unlock()
	return b.need(n, true)
}

// Rest returns the rest of the body for a caller that discards it. It no longer counts, and has
// no limit in time.
func (b *Body) Rest() io.Reader {
	b.end()
	return b.ReadCloser
}

// Done reports that a message of a stream has been read.
func (b *Body) Done() {
	if b.stream {
		b.mu.Lock()
		defer b.mu.Unlock()
		b.release()
	}
}

// end releases the memory of the body.
func (b *Body) end() {
	b.budget.leave(b)
	b.mu.Lock()
	defer b.mu.Unlock()
	b.cancel()
	b.release()
}

// sweep implements holder. It interrupts the reader of the body.
func (b *Body) sweep(tick int64, waiting int) {
	b.mu.Lock()
	defer b.mu.Unlock()
	if b.link != nil {
		if n := b.link.pageBytes.Load(); n > b.linkBytes {
			b.besides = min(b.besides+n-b.linkBytes, b.budget.size/perByte)
			b.linkBytes, b.last = n, tick
		}
	}
	// A few bytes may be a line break between two messages.
	if !b.reading || b.ctx.Err() != nil || b.stream && b.got <= smallMessage {
		return
	}
	if silent := tick - b.last; silent > silentWithin ||
		waiting > 0 && b.reserved > 0 && tooSlow(max(b.got, b.besides), tick-b.began, silent) {
		b.slow = true
		_ = b.rc.SetReadDeadline(longAgo)
	}
}

// longAgo is a deadline that has passed.
var longAgo = time.Unix(1, 0)
