package cairntest

import (
	"context"

	"google.golang.org/grpc"
	"google.golang.org/grpc/metadata"

	"github.com/cairn-kv/cairn/client"
)

// ownStream is the header of the streams of a client from Client. The clock sees the calls of such
// a client, so it need not ask it.
const ownStream = "cairntest-client"

func markOwnStream(
	ctx context.Context, desc *grpc.StreamDesc, conn *grpc.ClientConn, method string,
	open grpc.Streamer, opts ...grpc.CallOption,
) (grpc.ClientStream, error) {
	ctx = metadata.AppendToOutgoingContext(ctx, ownStream, "true")
	return open(ctx, desc, conn, method, opts...)
}

// watch makes the clock see the leases of a client.
func (k *clock) watch(c *client.Client) *client.Client {
	c.Lease = &leases{Lease: c.Lease, clock: k, alive: c.Ctx()}
	return c
}

// renewed notes that a lease has its full TTL, and lets more be noted under the same lock.
func (k *clock) renewed(id client.LeaseID, note func(*lease)) {
	k.mu.Lock()
	defer k.mu.Unlock()
	l := k.lease(id)
	l.renewed = k.ahead
	note(l)
}

// leases passes the calls of a client on and tells the clock of them.
type leases struct {
	client.Lease
	clock *clock
	alive context.Context // ends with the client
}

func (l *leases) Grant(ctx context.Context, ttl int64) (*client.LeaseGrantResponse, error) {
	resp, err := l.Lease.Grant(ctx, ttl)
	if err == nil {
		l.clock.renewed(resp.ID, func(granted *lease) { granted.own = true })
	}
	return resp, err
}

func (l *leases) KeepAlive(
	ctx context.Context, id client.LeaseID,
) (<-chan *client.LeaseKeepAliveResponse, error) {
	keeper, cancel := context.WithCancel(ctx)
	context.AfterFunc(l.alive, cancel)
	l.clock.renewed(id, func(kept *lease) { kept.keepers = append(kept.keepers, keeper) })
	return l.Lease.KeepAlive(keeper, id)
}

func (l *leases) KeepAliveOnce(
	ctx context.Context, id client.LeaseID,
) (*client.LeaseKeepAliveResponse, error) {
	resp, err := l.Lease.KeepAliveOnce(ctx, id)
	if err == nil {
		l.clock.renewed(id, func(*lease) {})
	}
	return resp, err
}
