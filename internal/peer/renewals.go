package peer

import (
	"context"
	"encoding/binary"
	"errors"
	"fmt"
	"net/http"
	"sync"
	"time"

	pb "go.etcd.io/etcd/api/v3/etcdserverpb"
	"golang.org/x/sync/errgroup"
	"google.golang.org/protobuf/proto"

	"github.com/cairn-kv/cairn/internal/wire"
)

const (
	// These constants bound the requests that are under way at a time. The peer port of the leader
	// has few connections, and raft needs them too.
	renewalRequests = 4  // requests with many renewals
	singleRequests  = 64 // requests about a single lease
	// singlyFor is how long a leader gets single renewals after a 404 for pathManyLeases.
	singlyFor = 10 * time.Second

	// headerForwarder has a version, and a wire.Forwarder.
	headerForwarder = "X-Cairn-Forwarder"
	forwarderFormat = "1 %x %d"
)

var errRenewal = errors.New("peer: malformed answer to a renewal")

// renewals joins the renewals of all clients of this member into few requests to one URL.
type renewals struct {
	underWay chan struct{} // has an element for each of these requests
	single   chan struct{} // the same for requests about a single lease

	mu          sync.Mutex
	open        *renewalGroup // it takes more leases; nil if there is none
	singlyUntil time.Time
}

// renewalGroup is one of these requests. renewals.mu guards ids and callers.
type renewalGroup struct {
	via     wire.Forwarder // of all callers: the term of one says nothing about a later caller
	ids     []int64
	callers int // that wait; the last one that leaves cancels the request
	cancel  context.CancelFunc
	done    chan struct{} // closed when ttls and err are set
	ttls    []int64
	err     error
}

// Renew asks the leader to renew up to wire.MaxRenewals leases. The TTLs are as in Member.Renew.
// After an error the caller may try again.
func (c *Client) Renew(
	ctx context.Context, url string, via wire.Forwarder, ids []int64,
) (ttlSeconds []int64, _ error) {
	ttlSeconds, err := c.callerAt(url).renew(ctx, via.Term, ids)
	if err == errNoReply {
		return c.requestRenewals(ctx, url, via, ids)
	}
	return ttlSeconds, err
}

// requestRenewals is Renew for a leader without a stream of calls.
func (c *Client) requestRenewals(
	ctx context.Context, url string, via wire.Forwarder, ids []int64,
) (ttlSeconds []int64, _ error) {
	r := c.renewalsFor(url)
	g, at := r.join(via, ids, func(ctx context.Context, all []int64) ([]int64, error) {
		return c.renewMany(ctx, url, via, all)
	})
	if g == nil {
		return c.renewSingly(ctx, url, ids)
	}
	defer r.leave(g)
	select {
	case <-ctx.Done():
		return nil, ctx.Err()
	case <-time.After(c.timeout):
		return nil, wire.ErrTimeout // the leader may have another URL
	case <-g.done:
	}
	switch g.err {
	case nil:
		return g.ttls[at : at+len(ids)], nil
	case errUnknownPath:
		return c.renewSingly(ctx, url, ids)
	}
	return nil, g.err
}

func (c *Client) renewalsFor(url string) *renewals {
	r, ok := c.renewals.Load(url)
	if !ok {
		r, _ = c.renewals.LoadOrStore(url,
			&renewals{underWay: make(chan struct{}, renewalRequests),
				single: make(chan struct{}, singleRequests)})
	}
	return r.(*renewals)
}

type renewFunc func(ctx context.Context, ids []int64) (ttlSeconds []int64, err error)

// join adds leases to a group, and returns their position there. It returns nil if the leader takes
// only single renewals.
func (r *renewals) join(
	via wire.Forwarder, ids []int64, renew renewFunc,
) (_ *renewalGroup, at int) {
	r.mu.Lock()
	defer r.mu.Unlock()
	if time.Now().Before(r.singlyUntil) {
		return nil, 0
	}
	g := r.open
	if g == nil || g.callers == 0 || g.via != via || len(g.ids)+len(ids) > wire.MaxRenewals {
		ctx, cancel := context.WithCancel(context.Background())
		g = &renewalGroup{via: via, cancel: cancel, done: make(chan struct{})}
		r.open = g
		go r.send(ctx, g, renew)
	}
	g.ids, g.callers = append(g.ids, ids...), g.callers+1
	return g, len(g.ids) - len(ids)
}

func (r *renewals) leave(g *renewalGroup) {
	r.mu.Lock()
	defer r.mu.Unlock()
	if g.callers--; g.callers == 0 {
		g.cancel()
	}
}

// send waits until another request may be under way. Until then the group takes more leases.
func (r *renewals) send(ctx context.Context, g *renewalGroup, renew renewFunc) {
	select {
	case r.underWay <- struct{}{}:
		defer func() { <-r.underWay }()
	case <-ctx.Done():
		return
	}
	r.mu.Lock()
	if r.open == g {
		r.open = nil
	}
	r.mu.Unlock()
	if g.ttls, g.err = renew(ctx, g.ids); g.err == errUnknownPath {
		r.mu.Lock()
		r.singlyUntil = time.Now().Add(singlyFor)
		r.mu.Unlock()
	}
	close(g.done)
}

// renewSingly sends one request for each lease, as an etcd needs it.
func (c *Client) renewSingly(ctx context.Context, url string, ids []int64) ([]int64, error) {
	ttlSeconds := make([]int64, len(ids))
	requests, ctx := errgroup.WithContext(ctx)
	requests.SetLimit(singleRequests)
	for i, id := range ids {
		requests.Go(func() (err error) {
			ttlSeconds[i], err = c.renewOne(ctx, url, id)
			return err
		})
	}
	return ttlSeconds, requests.Wait()
}

func (c *Client) renewMany(
	ctx context.Context, url string, via wire.Forwarder, ids []int64,
) ([]int64, error) {
	head := protobufHead.Clone()
	head.Set(headerForwarder, fmt.Sprintf(forwarderFormat, via.ID, via.Term))
	b, err := c.lease(ctx, url, pathManyLeases, head, encodeNumbers(ids))
	if err != nil {
		return nil, err
	}
	if ttls := decodeNumbers(b); len(ttls) == len(ids) {
		return ttls, nil
	}
	return nil, errRenewal
}

// singleLease sends a request about one lease. It waits while singleRequests are under way.
func (c *Client) singleLease(ctx context.Context, url, path string, body []byte) ([]byte, error) {
	ctx, cancel := context.WithTimeout(ctx, c.timeout)
	defer cancel()
	underWay := c.renewalsFor(url).single
	select {
	case underWay <- struct{}{}:
		defer func() { <-underWay }()
		return c.lease(ctx, url, path, protobufHead.Clone(), body)
	case <-ctx.Done():
		return nil, ctx.Err()
	}
}

func (c *Client) renewOne(ctx context.Context, url string, id int64) (ttlSeconds int64, err error) {
	body, err := proto.Marshal(&pb.LeaseKeepAliveRequest{ID: id})
	if err != nil {
		return 0, err
	}
	b, err := c.singleLease(ctx, url, pathLeases, body)
	if errors.Is(err, wire.ErrLeaseNotFound) {
		return 0, nil
	}
	if err != nil {
		return 0, err
	}
	var a pb.LeaseKeepAliveResponse
	if err := proto.Unmarshal(b, &a); err != nil || a.ID != id {
		return 0, errRenewal
	}
	return a.TTL, nil
}

// forwarderIn returns the sender of renewals. Without a header of a known version it returns the
// zero value, and the leader asks a quorum.
func forwarderIn(head http.Header) (via wire.Forwarder) {
	text := head.Get(headerForwarder)
	_, err := fmt.Sscanf(text, forwarderFormat, &via.ID, &via.Term)
	if err != nil || text != fmt.Sprintf(forwarderFormat, via.ID, via.Term) {
		return wire.Forwarder{}
	}
	return via
}

func (t *Transport) renewMany(ctx context.Context, via wire.Forwarder, b []byte) ([]byte, error) {
	ids := decodeNumbers(b)
	if len(ids) == 0 {
		return nil, errMalformed
	}
	ttls, err := t.cfg.Member.Renew(ctx, via, ids)
	return encodeNumbers(ttls), err
}

func (t *Transport) renewOne(ctx context.Context, b []byte) ([]byte, error) {
	var q pb.LeaseKeepAliveRequest
	if err := proto.Unmarshal(b, &q); err != nil {
		return nil, errMalformed
	}
	ttls, err := t.cfg.Member.Renew(ctx, wire.Forwarder{}, []int64{q.ID})
	switch {
	case err != nil:
		return nil, err
	case ttls[0] == wire.LeaseEnding:
		return nil, wire.ErrTimeout // the member asks again
	case ttls[0] == 0:
		return nil, wire.ErrLeaseNotFound
	}
	return proto.Marshal(&pb.LeaseKeepAliveResponse{ID: q.ID, TTL: ttls[0]})
}

func encodeNumbers(all []int64) []byte { return appendNumbers(nil, all) }

func appendNumbers(b []byte, all []int64) []byte {
	b, _ = binary.Append(b, binary.BigEndian, all) // the elements have a fixed size
	return b
}

// decodeNumbers returns nil if the last number is cut, or if there are too many.
func decodeNumbers(b []byte) []int64 {
	if len(b)%8 != 0 || len(b)/8 > wire.MaxRenewals {
		return nil
	}
	all := make([]int64, len(b)/8)
	_, _ = binary.Decode(b, binary.BigEndian, all) // the sizes match
	return all
}
