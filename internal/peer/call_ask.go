package peer

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"io"
	"net/http"
	"net/url"
	"sync"
	"sync/atomic"
	"time"

	"golang.org/x/sync/semaphore"

	"github.com/cairn-kv/cairn/internal/base/clock"
	"github.com/cairn-kv/cairn/internal/base/rawio"
	"github.com/cairn-kv/cairn/internal/wire"
)

// A member asks each other one for its report every second, and the leader for each renewal. An
// HTTP request for that wakes several threads on both sides. So these calls have a stream.
//
// It is a connection of its own, so no entry or proposal is ahead of a renewal. The asking member
// opens it, and gets the replies on it. So a call has the proof that a request would have, and no
// reply outlives the connection of its question.

const (
	// callWithin is how long a call waits for its reply. The connection may be dead after that.
	callWithin = leaseWithin
	// maxOpenLeases bounds the leases in the calls of a stream that wait. Further renewals wait.
	maxOpenLeases = renewalRequests * wire.MaxRenewals
	// The delay before the next attempt to open the stream doubles between these bounds. A proxy
	// on the way may never let it pass.
	minCallsDelay = 10 * time.Millisecond
	maxCallsDelay = 10 * time.Second
)

// errNoReply tells that the caller has to send a request instead. Each call may take effect twice.
var errNoReply = errors.New("peer: no reply on the stream of calls")

// caller is the side of a stream of calls that asks. nil stands for a member without that stream.
type caller struct {
	url    url.URL
	out    callWriter
	leases *semaphore.Weighted

	mu   sync.Mutex
	last uint64                    // the number of the last question
	open map[uint64]chan callFrame // nil after the end
}

// socketKey is the key of a context whose request wants to know its socket.
type socketKey struct{}

// callerAt returns the stream of calls to the member that has a URL, or nil. A stream to a former
// URL of the member gets no calls, and so it ends at the read timeout.
func (c *Client) callerAt(peerURL string) *caller {
	t := c.member.Load()
	u, err := url.Parse(peerURL)
	if t == nil || err != nil {
		return nil
	}
	if p := t.peerAt(u); p != nil {
		if s := p.caller.Load(); s != nil && p.addrs.has(s.url) {
			return s
		}
	}
	return nil
}

// offerCalls keeps a stream of calls open until end is called, if the peer takes calls. It lasts
// no longer than the message stream, which checks that both members belong together.
func (in *streamReader) offerCalls() (end func()) {
	if in.kind != streamMessage || !in.greeting.calls {
		return func() {}
	}
	p := in.p
	ctx, end := context.WithCancel(p.ctx)
	p.t.spawn(func() {
		for delay := minCallsDelay; clock.Sleep(ctx, delay) == nil; {
			began := time.Now()
			err := p.runCalls(ctx)
			p.log.Debug("no stream of calls with remote peer", "error", err.Error())
			delay = min(2*delay, maxCallsDelay)
			if time.Since(began) > stableAfter {
				delay = minCallsDelay
			}
		}
	})
	return end
}

// runCalls opens a stream of calls, and reads its replies until it ends.
func (p *peer) runCalls(ctx context.Context) error {
	u := p.addrs.pick()
	if u == nil {
		return errors.New("peer: no address is known")
	}
	var socket atomic.Pointer[rawio.Conn]
	req, err := http.NewRequestWithContext(context.WithValue(ctx, socketKey{}, &socket),
		http.MethodGet, at(u, pathStream+nameCalls+"/"+p.t.cfg.ID.String()), nil)
	if err != nil {
		return err
	}
	req.Header = p.t.requestHead()
	req.Header.Set(headerTo, p.id.String())
	req.Header.Set("Connection", "Upgrade")
	req.Header.Set("Upgrade", callsProtocol)
	resp, err := p.roundTrip(p.t.streams, req)
	if err != nil {
		return err
	}
	defer func() { _ = resp.Body.Close() }()
	conn, switched := resp.Body.(io.ReadWriter)
	if !switched || resp.Header.Get("Upgrade") != callsProtocol ||
		resp.Header.Get(headerCluster) != p.t.me.cluster.String() {
		return p.t.streams.answerOf(req, resp).unexpected()
	}

	c := &caller{url: *u, out: callWriter{conn: conn, raw: socket.Load(), spawn: p.t.spawn},
		leases: semaphore.NewWeighted(maxOpenLeases), open: map[uint64]chan callFrame{}}
	defer context.AfterFunc(ctx, c.out.close)()
	defer c.end()
	p.caller.Store(c)
	defer p.caller.CompareAndSwap(c, nil)
	return c.read(newCallReader(conn)) // the reports keep it within the read timeout
}

func (c *caller) read(replies callReader) error {
	for {
		f, err := replies.next()
		if err != nil {
			return err
		}
		if f.kind != callAnswer && f.kind != callRefusal {
			return errCallKind
		}
		if waiter := c.forget(f.number); waiter != nil { // otherwise the reply is late
			f.body = bytes.Clone(f.body)
			waiter <- f
		}
	}
}

func (c *caller) forget(number uint64) chan callFrame {
	c.mu.Lock()
	defer c.mu.Unlock()
	waiter := c.open[number]
	delete(c.open, number)
	return waiter
}

func (c *caller) end() {
	c.out.close()
	c.mu.Lock()
	defer c.mu.Unlock()
	for _, waiter := range c.open {
		close(waiter)
	}
	c.open = nil
}

// ask returns the body of the answer to a question.
func (c *caller) ask(ctx context.Context, kind callKind, body []byte) ([]byte, error) {
	reply := make(chan callFrame, 1)
	c.mu.Lock()
	if c.open == nil {
		c.mu.Unlock()
		return nil, errNoReply
	}
	c.last++
	number, others := c.last, len(c.open)
	c.open[number] = reply
	c.mu.Unlock()
	c.out.send(callFrame{kind, number, body}, others)

	limit := time.NewTimer(callWithin)
	defer limit.Stop()
	select {
	case f, replied := <-reply:
		switch {
		case !replied:
			return nil, errNoReply
		case f.kind == callRefusal:
			return nil, fmt.Errorf("peer: the member refuses: %.100q", f.body)
		}
		return f.body, nil
	case <-limit.C:
		c.forget(number)
		return nil, errNoReply
	case <-ctx.Done():
		c.forget(number)
		return nil, ctx.Err()
	}
}

// renew is Client.Renew. Each call has a frame of its own, so an open lease never waits for the
// log with a closed one.
func (c *caller) renew(ctx context.Context, term uint64, ids []int64) ([]int64, error) {
	if c == nil {
		return nil, errNoReply
	}
	if len(ids) > wire.MaxRenewals {
		return nil, errTooLarge
	}
	if err := c.leases.Acquire(ctx, int64(len(ids))); err != nil {
		return nil, err
	}
	defer c.leases.Release(int64(len(ids)))
	b, err := c.ask(ctx, callRenew, encodeRenewals(term, ids))
	if err != nil {
		return nil, err
	}
	if ttls := decodeNumbers(b); len(ttls) == len(ids) {
		return ttls, nil
	}
	return nil, errRenewal
}
