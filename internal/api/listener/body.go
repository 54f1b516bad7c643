package listener

import (
	"errors"
	"io"
	"net/http"
	"sync"
	"time"

	"github.com/cairn-kv/cairn/internal/api/access/address"
	"github.com/cairn-kv/cairn/internal/base/memory"
)

const (
	// The time of messages of up to smallMessage bytes is not limited.
	smallMessage = 64
	// perByte is the memory that a byte of a body takes: as it came, in a growing buffer, and in
	// the decoded message.
	perByte = 3
	// A body takes no part of the pool until it needs more than smallBody bytes.
	smallBody = (perByte + 1) * memory.SmallRequest
	// usualBody is the size that a large body without a length is assumed to have.
	usualBody = 4 << 20
)

var errSlow = errors.New("the body of the request has taken too long to arrive")

// Bodies limits the memory of the bodies of HTTP requests. A body counts until the request is
// answered. streams reports which requests have no limit in time: each of their messages counts
// until it has been read, see Done.
func Bodies(pools *memory.Pools, next http.Handler, streams func(*http.Request) bool) http.Handler {
	return http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		if r.Body == nil || r.Body == http.NoBody {
			next.ServeHTTP(w, r)
			return
		}
		body := &Body{ReadCloser: r.Body, pools: pools, w: w, request: r, stream: streams(r)}
		body.link, _ = r.Context().Value(linkKey{}).(*memory.Meter)
		defer body.end()
		r.Body = body
		next.ServeHTTP(w, r)
	})
}

// Body is the body of an HTTP request.
type Body struct {
	io.ReadCloser
	pools   *memory.Pools
	w       http.ResponseWriter
	request *http.Request
	stream  bool          // the body has several messages, and the client may wait between them
	link    *memory.Meter // of the HTTP/2 connection that the body shares with others, or nil

	mu       sync.Mutex
	grant    *memory.Grant // nil while the present message is small
	needed   int64         // memory of the present message
	reserved int64         // for it
	borrowed int64         // the part of reserved that is from Pools.Unreserved
	got      int64         // its bytes
	reading  time.Time     // since when the server waits for the client, or zero
	silence  *time.Timer   // calls checkSilence, or nil
	slow     bool
	ended    bool
}

func (b *Body) Read(p []byte) (int, error) {
	b.mu.Lock()
	b.reading = time.Now()
	if b.silence == nil && !b.ended {
		b.silence = time.AfterFunc(memory.MaxSilence, b.checkSilence)
	}
	b.mu.Unlock()
	n, err := b.ReadCloser.Read(p[:min(len(p), memory.SmallRequest)])
	b.mu.Lock()
	defer b.mu.Unlock()
	b.reading = time.Time{}
	b.got += int64(n)
	if b.grant != nil {
		b.grant.Progress(n)
	} else if b.link != nil {
		b.link.Add(n)
	}
	if err != nil && b.slow {
		return n, errSlow
	}
	if ended := b.need(perByte*int64(n), memory.Ordinary); ended != nil {
		return n, ended
	}
	return n, err
}

// need waits for n more bytes, and releases b.mu meanwhile. As soon as a body is large, it reserves
// the memory for all of it.
func (b *Body) need(n int64, class memory.Class) error {
	b.needed += n
	if b.needed <= max(smallBody, b.reserved) {
		return nil
	}
	more, g := b.needed-b.reserved, b.grant
	if g == nil {
		g = b.pools.Requests.NewGrant(address.Network(b.request.RemoteAddr), b.link)
	} else {
		class = memory.Arrived
	}
	if class == memory.Ordinary {
		most, length := b.pools.PerConnection(), b.request.ContentLength
		if length < 0 {
			length = usualBody
		}
		more = min(max(more, perByte*min(length, most)), most)
	}
	var err error
	switch {
	case g.Ask(more, class, nil):
	case class == memory.Ordinary && b.link != nil && b.pools.CanLend(more):
		b.pools.Unreserved.Add(more)
		b.borrowed = more
	default:
		b.mu.Unlock()
		err = g.Acquire(b.request.Context(), more, class)
		b.mu.Lock()
	}
	if b.grant == nil {
		g.OnStall(b.stalled)
	}
	b.grant = g
	b.reserved += more
	if err != nil || b.ended { // the reader of a stream may outlive its request
		b.release()
	}
	return err
}

func (b *Body) release() {
	if b.grant != nil {
		b.grant.Release()
		b.pools.Unreserved.Add(-b.borrowed)
	}
	b.grant, b.needed, b.reserved, b.borrowed, b.got = nil, 0, 0, 0, 0
}

// Take waits for n more bytes, for data that is made from the body. They count until the request
// is answered.
func (b *Body) Take(n int64) error {
	b.mu.Lock()
	defer b.mu.Unlock()
	return b.need(n, memory.Arrived)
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
	b.mu.Lock()
	defer b.mu.Unlock()
	b.ended = true
	if b.silence != nil {
		b.silence.Stop()
	}
	b.release()
}

// awaitsClient reports whether the server waits for the rest of a message. A few bytes may be a
// line break between two messages.
func (b *Body) awaitsClient() bool {
	return !b.reading.IsZero() && !b.ended && (!b.stream || b.got > smallMessage)
}

func (b *Body) interrupt() {
	b.slow = true
	_ = http.NewResponseController(b.w).SetReadDeadline(time.Now())
}

func (b *Body) stalled() bool {
	b.mu.Lock()
	defer b.mu.Unlock()
	if b.awaitsClient() {
		b.interrupt()
	}
	return b.slow
}

func (b *Body) checkSilence() {
	b.mu.Lock()
	defer b.mu.Unlock()
	silent := time.Since(b.reading)
	if b.link != nil {
		silent = b.link.Silence(b.reading)
	}
	switch {
	case !b.awaitsClient():
		b.silence = nil
	case silent < memory.MaxSilence:
		b.silence.Reset(memory.MaxSilence - silent)
	default:
		b.interrupt()
	}
}
