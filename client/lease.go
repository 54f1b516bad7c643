package client

import (
	"cmp"
	"context"
	"errors"
	"sync"
	"time"

	"go.etcd.io/etcd/api/v3/v3rpc/rpctypes"

	pb "go.etcd.io/etcd/api/v3/etcdserverpb"

	"github.com/cairn-kv/cairn/internal/base/clock"
)

// LeaseID names a lease. People write it in lower-case hex.
type LeaseID int64

const (
	// NoLease is the absence of a lease.
	NoLease LeaseID = 0
	// MaxLeaseTTL is the longest TTL a server grants, in seconds.
	MaxLeaseTTL = 9_000_000_000
)

// LeaseResponseChSize is the buffer of a keep-alive channel. Renewals that find it full are
// dropped; the lease is renewed all the same. Do not change it.
var LeaseResponseChSize = 16

// The lease responses. TTLs are seconds.
type (
	LeaseRevokeResponse pb.LeaseRevokeResponse

	LeaseGrantResponse struct {
		*pb.ResponseHeader
		ID    LeaseID
		TTL   int64
		Error string
	}

	LeaseKeepAliveResponse struct {
		*pb.ResponseHeader
		ID  LeaseID
		TTL int64

		until time.Time
	}

	LeaseTimeToLiveResponse struct {
		*pb.ResponseHeader
		ID         LeaseID  `json:"id"`
		TTL        int64    `json:"ttl"`
		GrantedTTL int64    `json:"granted-ttl"`
		Keys       [][]byte `json:"keys"`
	}

	LeaseStatus struct {
		ID LeaseID `json:"id"`
	}

	LeaseLeasesResponse struct {
		*pb.ResponseHeader
		Leases []LeaseStatus `json:"leases"`
	}
)

// ValidUntil returns the time until which the lease certainly lives, by the clock of this process.
// It counts from the sending of the renewal.
func (r *LeaseKeepAliveResponse) ValidUntil() time.Time { return r.until }

// Lease grants leases and keeps them alive.
type Lease interface {
	// Grant makes a lease of ttl seconds; the server may raise it.
	Grant(ctx context.Context, ttl int64) (*LeaseGrantResponse, error)
	// Revoke ends a lease and deletes its keys.
	Revoke(ctx context.Context, id LeaseID) (*LeaseRevokeResponse, error)
	// TimeToLive returns the remaining time. For an unknown lease it returns the TTL -1 and no
	// error.
	TimeToLive(ctx context.Context, id LeaseID, opts ...LeaseOption) (*LeaseTimeToLiveResponse,
		error)
	Leases(ctx context.Context) (*LeaseLeasesResponse, error)
	// KeepAlive renews the lease every third of its TTL until ctx ends, the
	// lease is gone, or no renewal succeeded for a whole TTL; then the channel
	// is closed. Calls on one lease share its renewals.
	KeepAlive(ctx context.Context, id LeaseID) (<-chan *LeaseKeepAliveResponse, error)
	// KeepAliveOnce renews once; a lease that is gone is ErrLeaseNotFound,
	// returned beside the response.
	KeepAliveOnce(ctx context.Context, id LeaseID) (*LeaseKeepAliveResponse, error)
	// Close stops all renewals and closes their channels.
	Close() error
}

type lessor struct {
	remote       pb.LeaseClient
	c            *Client
	firstTimeout time.Duration

	ctx    context.Context
	cancel context.CancelFunc
	wake   chan struct{} // one element: the sender has to look at the leases again
	done   chan struct{} // closed when the loop has ended

	mu      sync.Mutex
	running bool // the loop has been started
	halted  error
	leases  map[LeaseID]*renewal
	byTime  schedule // the same leases
}

// NewLease returns a Lease that sends its requests through c.
func NewLease(c *Client) Lease {
	timeout := defaultFirstKeepAliveTTL
	if c.cfg.DialTimeout > 0 {
		timeout = c.cfg.DialTimeout + time.Second
	}
	return NewLeaseFromLeaseClient(pb.NewLeaseClient(c.conn), c, timeout)
}

// NewLeaseFromLeaseClient returns a Lease that calls remote. keepAliveTimeout limits the wait for
// the first renewal of a lease.
func NewLeaseFromLeaseClient(
	remote pb.LeaseClient, c *Client, keepAliveTimeout time.Duration,
) Lease {
	l := &lessor{
		remote: remote, c: c, firstTimeout: keepAliveTimeout,
		wake: make(chan struct{}, 1), done: make(chan struct{}),
		leases: make(map[LeaseID]*renewal),
	}
	if l.firstTimeout < time.Second {
		l.firstTimeout = defaultFirstKeepAliveTTL
	}
	base := context.Background()
	if c != nil {
		base = c.ctx
	}
	l.ctx, l.cancel = context.WithCancel(WithRequireLeader(base))
	return l
}

func (l *lessor) Grant(ctx context.Context, ttl int64) (*LeaseGrantResponse, error) {
	resp, err := l.remote.LeaseGrant(ctx, &pb.LeaseGrantRequest{TTL: ttl})
	if err != nil {
		return nil, ContextError(ctx, err)
	}
	return &LeaseGrantResponse{resp.GetHeader(), LeaseID(resp.ID), resp.TTL, resp.Error}, nil
}

func (l *lessor) Revoke(ctx context.Context, id LeaseID) (*LeaseRevokeResponse, error) {
	resp, err := l.remote.LeaseRevoke(ctx, &pb.LeaseRevokeRequest{ID: int64(id)})
	if err != nil {
		return nil, ContextError(ctx, err)
	}
	return (*LeaseRevokeResponse)(resp), nil
}

func (l *lessor) TimeToLive(
	ctx context.Context, id LeaseID, opts ...LeaseOption,
) (*LeaseTimeToLiveResponse, error) {
	var op LeaseOp
	for _, o := range opts {
		o(&op)
	}
	resp, err := l.remote.LeaseTimeToLive(ctx, &pb.LeaseTimeToLiveRequest{ID: int64(id),
		Keys: op.keys})
	if err != nil {
		return nil, ContextError(ctx, err)
	}
	return &LeaseTimeToLiveResponse{resp.GetHeader(), LeaseID(resp.ID), resp.TTL, resp.GrantedTTL,
		resp.Keys}, nil
}

func (l *lessor) Leases(ctx context.Context) (*LeaseLeasesResponse, error) {
	resp, err := l.remote.LeaseLeases(ctx, &pb.LeaseLeasesRequest{})
	if err != nil {
		return nil, ContextError(ctx, err)
	}
	list := make([]LeaseStatus, len(resp.Leases))
	for i, s := range resp.Leases {
		list[i] = LeaseStatus{LeaseID(s.ID)}
	}
	return &LeaseLeasesResponse{resp.GetHeader(), list}, nil
}

func (l *lessor) KeepAliveOnce(ctx context.Context, id LeaseID) (*LeaseKeepAliveResponse, error) {
	for attempt := 0; ; attempt++ {
		_, round := l.c.tokenRound()
		resp, err := l.keepAliveOnce(ctx, id)
		if err == nil {
			if resp.TTL <= 0 {
				err = rpctypes.ErrLeaseNotFound
			}
			return resp, err
		}
		if l.c != nil && l.c.tokens.refused(err) { // a member forgets its tokens when it restarts
			err = l.c.tokens.refresh(ctx, round)
		}
		if err != nil && isHalt(ctx, err) {
			return nil, ContextError(ctx, err)
		}
		wait := clock.Backoff(defaultBackoff, maxBackoff, attempt)
		if clock.Sleep(ctx, wait) != nil {
			return nil, ContextError(ctx, cmp.Or(err, ctx.Err()))
		}
	}
}

func (l *lessor) keepAliveOnce(ctx context.Context, id LeaseID) (*LeaseKeepAliveResponse, error) {
	ctx, cancel := context.WithCancel(ctx)
	defer cancel() // ends the stream
	stream, err := l.remote.LeaseKeepAlive(ctx)
	if err != nil {
		return nil, err
	}
	sent := time.Now()
	// A failed Send says io.EOF; the reason comes from Recv.
	_ = stream.Send(&pb.LeaseKeepAliveRequest{ID: int64(id)})
	resp, err := stream.Recv()
	if err != nil {
		return nil, err
	}
	return keptAlive(resp, sent), nil
}

func keptAlive(resp *pb.LeaseKeepAliveResponse, sent time.Time) *LeaseKeepAliveResponse {
	return &LeaseKeepAliveResponse{ResponseHeader: resp.GetHeader(), ID: LeaseID(resp.ID),
		TTL: resp.TTL, until: sent.Add(ttl(resp.TTL))}
}

// ttl converts seconds. No server grants more than MaxLeaseTTL.
func ttl(seconds int64) time.Duration {
	return time.Duration(min(seconds, MaxLeaseTTL)) * time.Second
}

// Close stops the loop and waits for it.
func (l *lessor) Close() error {
	l.halt(errors.New("lease client is closed"))
	l.cancel()
	l.mu.Lock()
	running := l.running
	l.mu.Unlock()
	if running {
		<-l.done
	}
	return nil
}
