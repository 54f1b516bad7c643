package cairntest

import (
	"context"
	"errors"
	"maps"
	"slices"
	"sync"
	"testing"
	"time"

	"go.etcd.io/etcd/api/v3/v3rpc/rpctypes"

	"github.com/cairn-kv/cairn/client"
)

// clock counts the time of leases. A lease whose time is over in a jump is revoked, which is the
// same for all clients: the leader of a cluster does it, too.
//
// The clock sees the calls of the clients that Client returns (ownclients.go). Of all other clients
// it sees the keep-alive streams (streams.go), and asks them before a jump (rollcall.go).
type clock struct {
	t     testing.TB
	admin func() *client.Client

	mu      sync.Mutex
	ahead   time.Duration // sum of all jumps
	leases  map[client.LeaseID]*lease
	streams map[*stream]bool // the open ones
}

// lease is what the clock knows of a lease. clock.mu guards it.
type lease struct {
	renewed time.Duration // clock.ahead at the time of the last renewal

	own     bool              // a client from Client has granted it
	keepers []context.Context // of the KeepAlive calls of such clients

	renewals  int  // by other clients
	displaced bool // a member has stopped, so its client may come back with a new stream
}

func newClock(t testing.TB, admin func() *client.Client) *clock {
	return &clock{t: t, admin: admin, leases: map[client.LeaseID]*lease{},
		streams: map[*stream]bool{}}
}

// lease needs k.mu. Each jump notes all leases, so an unknown one was granted after the last jump.
func (k *clock) lease(id client.LeaseID) *lease {
	if k.leases[id] == nil {
		k.leases[id] = &lease{renewed: k.ahead}
	}
	return k.leases[id]
}

// kept reports whether a client from Client keeps the lease alive.
func (l *lease) kept() bool {
	runs := func(ctx context.Context) bool { return ctx.Err() == nil }
	return slices.ContainsFunc(l.keepers, runs)
}

// Skipped returns how much of its TTL a lease has lost in jumps.
func (k *clock) Skipped(id int64) time.Duration {
	k.mu.Lock()
	defer k.mu.Unlock()
	l := k.leases[client.LeaseID(id)]
	if l == nil || l.kept() {
		return 0
	}
	return k.ahead - l.renewed
}

func (k *clock) advance(d time.Duration) {
	k.t.Helper()
	if err := k.jump(d); err != nil {
		k.t.Fatalf("cairntest: %v", err)
	}
}

func (k *clock) jump(d time.Duration) error {
	ctx, cancel := context.WithTimeout(context.Background(), startWithin)
	defer cancel()
	admin := k.admin()
	defer admin.Close()
	ttls, err := k.grantedTTLs(ctx, admin)
	if err != nil {
		return err
	}
	for _, id := range k.move(d, ttls, k.rollCall(d, ttls)) {
		_, err := admin.Revoke(ctx, id)
		if err != nil && !errors.Is(err, rpctypes.ErrLeaseNotFound) {
			return err
		}
	}
	return nil
}

// grantedTTLs returns the TTL of each lease, which is 0 if its real time is over. It forgets the
// leases that have ended.
func (k *clock) grantedTTLs(
	ctx context.Context, admin *client.Client,
) (map[client.LeaseID]time.Duration, error) {
	k.mu.Lock()
	ended := maps.Clone(k.leases) // before the list, which lacks the leases that come meanwhile
	k.mu.Unlock()
	all, err := admin.Leases(ctx)
	if err != nil {
		return nil, err
	}
	ttls := map[client.LeaseID]time.Duration{}
	for _, status := range all.Leases {
		resp, err := admin.TimeToLive(ctx, status.ID)
		if err != nil {
			return nil, err
		}
		delete(ended, status.ID)
		ttls[status.ID] = 0
		if resp.TTL >= 0 {
			ttls[status.ID] = time.Duration(resp.GrantedTTL) * time.Second
		}
	}
	k.mu.Lock()
	defer k.mu.Unlock()
	for id := range ended {
		delete(k.leases, id)
	}
	return ttls, nil
}

// move lets d pass, and returns the leases whose time is over.
func (k *clock) move(
	d time.Duration, ttls map[client.LeaseID]time.Duration, keptByOthers map[client.LeaseID]bool,
) (over []client.LeaseID) {
	k.mu.Lock()
	defer k.mu.Unlock()
	now := k.ahead + d
	for id, ttl := range ttls {
		l := k.lease(id)
		if l.kept() || keptByOthers[id] {
			l.renewed = now
		}
		if now-l.renewed >= ttl {
			delete(k.leases, id)
			over = append(over, id)
		}
	}
	k.ahead = now
	return over
}
