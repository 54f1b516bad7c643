package client

import (
	"container/heap"
	"context"
	"time"

	"go.etcd.io/etcd/api/v3/v3rpc/rpctypes"

	pb "go.etcd.io/etcd/api/v3/etcdserverpb"

	"github.com/cairn-kv/cairn/internal/base/clock"
)

// How keep-alive works. One goroutine (run) owns a bidirectional stream for all
// leases of the client and opens it again, for ever, when it breaks. Beside an
// open stream one goroutine (send) writes the renewals that are due and closes
// what has run out of time. A lease counts as alive for a TTL from the moment
// its renewal was sent, not from the answer: the server's clock started no later
// than that.

const (
	keepAliveReopen  = 500 * time.Millisecond // longest pause before a new stream
	keepAliveResend  = 500 * time.Millisecond // first wait for a response
	keepAliveMinTick = 10 * time.Millisecond
)

// renewal is one lease that is kept alive. lessor.mu guards it.
type renewal struct {
	id        LeaseID       // its key in lessor.leases
	index     int           // its position in lessor.byTime
	listeners []*listener   // at least one
	ttl       time.Duration // 0 before the first answer
	due       time.Time     // when to send next
	resend    time.Duration // wait after the next unanswered send
	sent      []time.Time   // sends on this stream without an answer, in order
	deadline  time.Time     // when to give the lease up
}

// listener is one KeepAlive call.
type listener struct {
	ch   chan *LeaseKeepAliveResponse
	ctx  context.Context
	stop func() bool // detaches from ctx
}

func (l *lessor) KeepAlive(
	ctx context.Context, id LeaseID,
) (<-chan *LeaseKeepAliveResponse, error) {
	li := &listener{ch: make(chan *LeaseKeepAliveResponse, LeaseResponseChSize), ctx: ctx}
	l.mu.Lock()
	if l.halted != nil {
		err := l.halted
		l.mu.Unlock()
		close(li.ch)
		return li.ch, ErrKeepAliveHalted{Reason: err}
	}
	r := l.leases[id]
	if r == nil {
		now := time.Now()
		r = &renewal{id: id, due: now, resend: keepAliveResend, deadline: now.Add(l.firstTimeout)}
		l.leases[id] = r
		heap.Push(&l.byTime, r)
	}
	r.listeners = append(r.listeners, li)
	li.stop = context.AfterFunc(ctx, func() { l.leave(id, li) })
	if !l.running {
		l.running = true
		go l.run()
	}
	l.mu.Unlock()
	l.nudge()
	return li.ch, nil
}

// nudge makes the sender look at the leases again.
func (l *lessor) nudge() {
	select {
	case l.wake <- struct{}{}:
	default:
	}
}

// leave ends one listener; the last one stops the renewals of its lease.
func (l *lessor) leave(id LeaseID, li *listener) {
	l.mu.Lock()
	defer l.mu.Unlock()
	r := l.leases[id]
	if r == nil {
		return
	}
	for i, other := range r.listeners {
		if other == li {
			close(li.ch)
			r.listeners = append(r.listeners[:i], r.listeners[i+1:]...)
			break
		}
	}
	if len(r.listeners) == 0 {
		l.drop(id)
	}
}

// drop forgets a lease and closes all its listeners. The caller holds l.mu.
func (l *lessor) drop(id LeaseID) {
	for _, li := range l.leases[id].listeners {
		li.stop()
		close(li.ch)
	}
	heap.Remove(&l.byTime, l.leases[id].index)
	delete(l.leases, id)
}

// halt refuses new calls and closes the listeners there are.
func (l *lessor) halt(reason error) {
	l.mu.Lock()
	defer l.mu.Unlock()
	if l.halted == nil {
		l.halted = reason
	}
	for id := range l.leases {
		l.drop(id)
	}
}

// run owns the stream until Close.
func (l *lessor) run() {
	defer close(l.done)
	defer func() { l.halt(l.ctx.Err()) }()
	var waited time.Duration // sum of the pauses since a stream was open for keepAliveReopen
	for l.ctx.Err() == nil {
		_, round := l.c.tokenRound()
		began := time.Now()
		err := l.serveStream()
		wasOpen := time.Since(began) >= keepAliveReopen
		if wasOpen {
			waited = 0
		}
		switch {
		case isMessage(err, rpctypes.ErrGRPCNoLeader):
			// The first attempts after a break may meet an election. They end no listener.
			// Neither does the very first one, if another endpoint may have a leader.
			onlyEndpoint := l.c == nil || l.c.endpointCount() <= 1
			if wasOpen || waited == 0 && onlyEndpoint || waited >= keepAliveReopen {
				l.dropLeaderless()
			}
		case l.c != nil && l.c.tokens.refused(err):
			err = l.c.tokens.refresh(l.ctx, round)
		}
		if l.c != nil && err != nil && l.ctx.Err() == nil {
			l.c.logger().Debug("keep-alive stream ended", "error", err)
		}
		pause := min(max(waited, defaultBackoff), keepAliveReopen)
		l.waitClosedStream(pause)
		waited += pause
	}
}

// waitClosedStream waits before the next attempt, and then closes the channels of leases that have
// expired.
func (l *lessor) waitClosedStream(pause time.Duration) {
	_ = clock.Sleep(l.ctx, pause) // ctx is looked at by the caller
	l.takeDue(time.Now(), false)
}

// hasServers is false for a lessor without a client, or whose client has no connection.
func (l *lessor) hasServers() bool { return l.c != nil && l.c.servers != nil }

// serveStream opens one stream and uses it until it breaks.
func (l *lessor) serveStream() error {
	ctx, cancel := context.WithCancel(l.ctx)
	if l.hasServers() {
		defer l.c.servers.afterLeaveOut(cancel)()
	}
	sending := make(chan struct{})
	var stream pb.Lease_LeaseKeepAliveClient
	// The sender also expires leases while the stream waits for a connection.
	opened := make(chan pb.Lease_LeaseKeepAliveClient, 1)
	go func() {
		defer close(sending)
		l.send(ctx, opened)
	}()
	defer func() { cancel(); <-sending }()

	stream, err := l.remote.LeaseKeepAlive(ctx)
	if err != nil {
		return err
	}
	opened <- stream
	for {
		resp, err := stream.Recv()
		if err != nil {
			return err
		}
		l.received(resp)
	}
}

// send writes renewals as they fall due, until ctx ends or a write fails (the
// receiver then sees the reason).
func (l *lessor) send(ctx context.Context, opened <-chan pb.Lease_LeaseKeepAliveClient) {
	var stream pb.Lease_LeaseKeepAliveClient
	timer := time.NewTimer(0)
	defer timer.Stop()
	for {
		select {
		case <-ctx.Done():
			return
		case stream = <-opened:
			l.makeAllDue()
		case <-l.wake:
		case <-timer.C:
		}
		ids, next := l.takeDue(time.Now(), stream != nil)
		for _, id := range ids {
			if stream.Send(&pb.LeaseKeepAliveRequest{ID: int64(id)}) != nil {
				return
			}
		}
		timer.Reset(max(keepAliveMinTick, time.Until(next)))
	}
}

// makeAllDue prepares the leases for a new stream: responses to the old stream will not come. The
// order differs each time, because a refused renewal ends the stream for the leases after it.
func (l *lessor) makeAllDue() {
	l.mu.Lock()
	defer l.mu.Unlock()
	l.byTime = l.byTime[:0]
	for _, r := range l.leases {
		r.due = time.Now()
		r.resend = keepAliveResend
		r.sent = nil
		heap.Push(&l.byTime, r)
	}
}

// takeDue closes leases that had no response in time. If a stream is open, it returns the leases to
// renew at now, and marks them as sent. It also returns the time of its next call.
func (l *lessor) takeDue(now time.Time, open bool) (ids []LeaseID, next time.Time) {
	l.mu.Lock()
	defer l.mu.Unlock()
	for len(l.byTime) > 0 {
		switch r := l.byTime[0]; {
		case r.next().After(now):
			return ids, r.next()
		case !r.deadline.After(now):
			l.drop(r.id)
		case !open:
			r.due = r.deadline // a new stream makes it due again
			heap.Fix(&l.byTime, r.index)
		default:
			if len(r.sent) > 0 && l.hasServers() {
				// A short TTL ends before the pings of gRPC notice a silent server.
				l.c.servers.suspectStreams(r.sent[len(r.sent)-1])
			}
			ids = append(ids, r.id)
			r.sent = append(r.sent, now)
			r.due = now.Add(r.resend)
			r.resend = min(2*r.resend, max(r.ttl/3, keepAliveResend))
			heap.Fix(&l.byTime, r.index)
		}
	}
	return ids, now.Add(time.Second)
}

// received handles one response and offers it to the listeners.
func (l *lessor) received(resp *pb.LeaseKeepAliveResponse) {
	id := LeaseID(resp.ID)
	l.mu.Lock()
	defer l.mu.Unlock()
	r := l.leases[id]
	if r == nil {
		return // its last listener has left
	}
	if resp.TTL <= 0 {
		l.drop(id)
		return
	}
	now := time.Now()
	sent := now
	if len(r.sent) > 0 {
		sent, r.sent = r.sent[0], r.sent[1:]
	}
	ka := keptAlive(resp, sent)
	planned := l.byTime[0].next() // the sender wakes by then
	r.ttl, r.deadline = ttl(resp.TTL), ka.until
	r.due = now.Add(r.ttl / 3)
	r.resend = keepAliveResend
	for _, li := range r.listeners {
		select {
		case li.ch <- ka:
		default: // the listener does not read; the lease is renewed anyway
		}
	}
	heap.Fix(&l.byTime, r.index)
	if r.next().Before(planned) {
		l.nudge()
	}
}

// dropLeaderless ends the listeners whose context requires a leader.
func (l *lessor) dropLeaderless() {
	l.mu.Lock()
	defer l.mu.Unlock()
	for id, r := range l.leases {
		kept := r.listeners[:0]
		for _, li := range r.listeners {
			if requiresLeader(li.ctx) {
				li.stop()
				close(li.ch)
			} else {
				kept = append(kept, li)
			}
		}
		if r.listeners = kept; len(kept) == 0 {
			l.drop(id)
		}
	}
}

// tokenRound returns the token with which a stream is about to be opened, and the number of its
// fetch. A lessor without a client has no token.
func (c *Client) tokenRound() (string, uint64) {
	if c == nil {
		return "", 0
	}
	return c.tokens.current()
}
