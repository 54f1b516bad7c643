package grpcproxy

import (
	"context"
	"errors"
	"io"
	"sync"

	pb "go.etcd.io/etcd/api/v3/etcdserverpb"
	"go.etcd.io/etcd/api/v3/v3rpc/rpctypes"
	"google.golang.org/grpc"
	"google.golang.org/grpc/codes"
	"google.golang.org/grpc/status"

	"github.com/cairn-kv/cairn/internal/api/access"
	"github.com/cairn-kv/cairn/internal/base/slowlock"
	"github.com/cairn-kv/cairn/internal/wire"
)

// leases renews the leases of all clients. Clients with the same credentials share streams to a
// member. An etcd answers the requests of a stream one after the other, so there are several.
type leases struct {
	p       *Proxy
	mu      sync.Mutex
	streams map[string]*renewals // by credentials
}

// sharedStreams is the number of streams that clients with the same credentials share.
const sharedStreams = 16

// maxRenewals is the number of requests of one client that may wait for their responses.
const maxRenewals = 128

// maxUnanswered bounds the requests without a response on one stream to a member. They fit into
// gRPC's buffer, so Send never waits. A Send that waits would hold the lock that receive needs.
const maxUnanswered = 2048

// renewal is one request of a client.
type renewal struct {
	id     int64
	answer chan renewed // has space for the answer
	// retries is how many more members it tries after "no leader".
	retries int
}

type renewed struct {
	resp *pb.LeaseKeepAliveResponse
	err  error
}

// serve handles the stream of one client: this goroutine sends, and another one reads requests. It
// ends with the stream.
func (l *leases) serve(ctx context.Context, st grpc.ServerStream) error {
	shared, leave := l.streamsFor(ctx)
	defer leave()
	waiting := make(chan *renewal, maxRenewals)
	failed := make(chan error, 1)
	others := len(l.p.client.Load().Endpoints()) - 1
	go func() {
		defer close(waiting)
		for {
			var req pb.LeaseKeepAliveRequest
			err := st.RecvMsg(&req)
			if errors.Is(err, io.EOF) {
				return
			}
			if err != nil {
				failed <- err
				return
			}
			r := &renewal{id: req.ID, answer: make(chan renewed, 1), retries: others}
			select {
			case waiting <- r:
				shared.send(ctx, r)
			case <-ctx.Done():
				return
			}
		}
	}()
	for {
		var r *renewal
		var ok bool
		select {
		case r, ok = <-waiting:
		case <-ctx.Done():
			return status.FromContextError(ctx.Err()).Err()
		}
		if !ok {
			select {
			case err := <-failed:
				return err
			default:
				return nil
			}
		}
		select {
		case a := <-r.answer:
			if a.err != nil {
				return a.err
			}
			if err := st.SendMsg(a.resp); err != nil {
				return err
			}
		case <-ctx.Done():
			return status.FromContextError(ctx.Err()).Err()
		}
	}
}

// streamsFor returns the streams for a client. With a simple token it gets one of its own, at once:
// that stream outlives the token, and the member decides what a later one may do.
func (l *leases) streamsFor(ctx context.Context) (_ *renewals, leave func()) {
	if !access.HasSimpleToken(ctx) {
		shared := l.join(ctx)
		return shared, func() { l.leave(shared) }
	}
	own := l.newRenewals(ctx, 1)
	stop := context.AfterFunc(ctx, own.cancel) // open may wait for a connection
	defer stop()
	stream := &own.streams[0]
	stream.mu.Lock()
	defer stream.mu.Unlock()
	_ = stream.open() // the first request tries again, and gets the error
	return own, own.cancel
}

// join returns the shared streams for the credentials of a call.
func (l *leases) join(ctx context.Context) *renewals {
	id, _ := identityOf(ctx)
	l.mu.Lock()
	defer l.mu.Unlock()
	r := l.streams[id]
	if r == nil {
		r = l.newRenewals(ctx, sharedStreams)
		l.streams[id] = r
	}
	r.clients++
	return r
}

// leave ends the shared streams after its last client.
func (l *leases) leave(r *renewals) {
	l.mu.Lock()
	defer l.mu.Unlock()
	if r.clients--; r.clients == 0 {
		delete(l.streams, r.identity)
		r.cancel()
	}
}

// renewals are the streams to a member for one client, or for several.
type renewals struct {
	identity string
	clients  int // guarded by leases.mu
	cancel   context.CancelFunc
	streams  []renewalStream // by lease ID
}

// newRenewals returns streams with the credentials of a call. They outlast the call.
func (l *leases) newRenewals(call context.Context, streams int) *renewals {
	identity, md := identityOf(call)
	c := pb.NewLeaseClient(l.p.client.Load().ActiveConnection())
	return renewalsOver(withMetadata(l.p.ctx, md), c, identity, streams)
}

func renewalsOver(ctx context.Context, c pb.LeaseClient, identity string, streams int) *renewals {
	ctx, cancel := context.WithCancel(ctx)
	r := &renewals{identity: identity, cancel: cancel, streams: make([]renewalStream, streams)}
	for i := range r.streams {
		r.streams[i] = renewalStream{c: c, ctx: ctx, unanswered: make(chan struct{}, maxUnanswered),
			mu: slowlock.New()}
	}
	return r
}

func (r *renewals) send(ctx context.Context, n *renewal) {
	s := &r.streams[uint64(n.id)%uint64(len(r.streams))]
	select {
	case s.unanswered <- struct{}{}:
	case <-ctx.Done():
		return
	}
	s.mu.Lock()
	defer s.mu.Unlock()
	s.sendLocked(n)
}

// renewalStream is one of these streams. It is opened for the first request, and again after it has
// failed.
type renewalStream struct {
	c          pb.LeaseClient
	ctx        context.Context
	unanswered chan struct{} // has an element for each request

	mu      slowlock.Mutex                // its holder may wait for a connection
	stream  pb.Lease_LeaseKeepAliveClient // nil if it is not open
	waiting []*renewal                    // in the order of the requests, which members keep
}

// open does nothing if the stream is open. Its caller holds the lock.
func (r *renewalStream) open() error {
	if r.stream != nil {
		return nil
	}
	st, err := r.c.LeaseKeepAlive(r.ctx, grpc.WaitForReady(false))
	if err != nil {
		return err
	}
	r.stream = st
	go r.receive(st)
	return nil
}

func (r *renewalStream) sendLocked(n *renewal) {
	if err := r.open(); err != nil {
		r.answer(n, renewed{err: err})
		return
	}
	r.waiting = append(r.waiting, n)
	// If the stream has failed, receive gets the reason.
	_ = r.stream.Send(&pb.LeaseKeepAliveRequest{ID: n.id})
}

func (r *renewalStream) answer(n *renewal, a renewed) {
	n.answer <- a
	<-r.unanswered
}

// receive passes on the responses of a stream until it ends.
func (r *renewalStream) receive(st pb.Lease_LeaseKeepAliveClient) {
	for {
		resp, err := st.Recv()
		r.mu.Lock()
		if err != nil {
			r.fail(err)
			r.mu.Unlock()
			return
		}
		if len(r.waiting) > 0 {
			r.answer(r.waiting[0], renewed{resp: resp})
			r.waiting = r.waiting[1:]
		}
		r.mu.Unlock()
	}
}

// fail handles the end of the stream. A member that refuses a request ends the stream, although the
// other requests are valid: they are sent again. After a sick member, all are.
func (r *renewalStream) fail(err error) {
	all := r.waiting
	r.stream, r.waiting = nil, nil
	if errors.Is(err, io.EOF) {
		err = status.Error(codes.Unavailable, "the member has ended the stream")
	}
	for i, n := range all {
		elsewhere := wire.IsRefusal(err)
		if n.retries > 0 && errors.Is(err, rpctypes.ErrGRPCNoLeader) {
			n.retries--
			elsewhere = true
		}
		if r.ctx.Err() != nil || !elsewhere && (i == 0 || status.Code(err) == codes.Unavailable) {
			r.answer(n, renewed{err: err})
		} else {
			r.sendLocked(n)
		}
	}
}
