package v3

import (
	"context"
	"time"

	"github.com/cairn-kv/cairn/internal/state/auth"
	"github.com/cairn-kv/cairn/internal/state/cluster"
	"github.com/cairn-kv/cairn/internal/state/limits"
	"github.com/cairn-kv/cairn/internal/state/machine"
	"github.com/cairn-kv/cairn/internal/storage/engine"
	"github.com/cairn-kv/cairn/internal/watch"
)

// Member is what every service needs of the member behind the API.
type Member interface {
	// View returns the state after the last applied batch.
	View() *machine.View
	// Read waits until the view holds everything acknowledged before the call.
	Read(ctx context.Context) error
	// Submit puts a command into the log. An error means that it has no effect.
	Submit(ctx context.Context, q machine.Request) (machine.Pending, error)
	MemberID() cluster.ID
	ClusterID() cluster.ID
	Leader() cluster.ID // 0 if none is known
	RequestTimeout() time.Duration
}

// History is what watches and compactions need.
type History interface {
	Hub() *watch.Hub
	AwaitCompaction(ctx context.Context, rev int64) error
}

// Leases is what the lease service needs.
type Leases interface {
	IsLeader() bool
	NewLeaseID() int64
	RenewAtOnce(id int64) (ttlSeconds int64, ok bool)
	// Renew returns a TTL for each lease, or 0, or wire.LeaseEnding.
	Renew(ctx context.Context, ids []int64) (ttlSeconds []int64, err error)
	Left(ids []int64) []time.Duration
	Remaining(ctx context.Context, id int64) (left time.Duration, known bool, err error)
}

// Limits is what the service for limits needs.
type Limits interface {
	SetLimit(ctx context.Context, who auth.Identity, r *limits.Rule) error
	RemoveLimit(ctx context.Context, who auth.Identity, t *limits.Target) error
}

// Maintenance is what the maintenance service needs.
type Maintenance interface {
	IsLeader() bool
	MoveLeader(ctx context.Context, to cluster.ID) error
	FinishUpgrade(ctx context.Context) error
	Committed() uint64
	Size() engine.Sizes
	// Snapshot returns the content of the engine and the state that belongs to it.
	Snapshot(ctx context.Context) (engine.View, *machine.View, error)
	// Scan calls read with a view for a long scan of the records. It limits and paces such scans,
	// and ends them with the context.
	Scan(ctx context.Context, records engine.View, read func(engine.View) error) error
	// HashKV returns the hash of the keyspace at a revision; 0 stands for the present revision.
	HashKV(ctx context.Context, rev int64) (machine.KVHash, error)
	// Defragment returns unused space to the file system. It returns when that is done or the
	// context ends.
	Defragment(ctx context.Context) error
}

// Backend is the argument of New, which gives each service its own part of it.
type Backend interface {
	Member
	History
	Leases
	Limits
	Maintenance
	Membership
}
