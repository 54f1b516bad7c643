package peer

import (
	"context"
	"io"

	pb "go.etcd.io/etcd/api/v3/etcdserverpb"
	"go.etcd.io/raft/v3/raftpb"

	"github.com/cairn-kv/cairn/internal/state/cluster"
	"github.com/cairn-kv/cairn/internal/wire"
)

// Raft receives messages from peers and reports about them. Any goroutine may call its methods,
// also during Send and SetPeers. Only Process and ProcessSnapshot may block.
type Raft interface {
	// Process passes a message from a peer to raft. Messages of one stream arrive in order. Process
	// may wait for space in a queue. It must not wait for a leader or a commit, because the votes
	// for a leader arrive on the same stream.
	Process(ctx context.Context, m *raftpb.Message) error
	// ProcessSnapshot stores image, the database file that follows the MsgSnap m, and then passes m
	// to raft.
	ProcessSnapshot(ctx context.Context, m *raftpb.Message, image io.Reader) error
	// Removed reports whether id was a member and has been removed.
	Removed(id cluster.ID) bool
	// Unreachable reports that messages to id were dropped.
	Unreachable(id cluster.ID)
	// SnapshotSent reports the result of SendSnapshot.
	SnapshotSent(id cluster.ID, err error)
	// Expelled reports that a peer says this member was removed. It is called once for each peer.
	Expelled(err error)
	// Down reports that nothing listens at any address of id any more. It is called once each time
	// an active peer is lost.
	Down(id cluster.ID)
}

// Member answers the requests of other members that do not concern raft. The contexts end when the
// client disconnects, after etcd's timeout, or when the Transport stops.
type Member interface {
	Members() []cluster.Member
	Version() (server, cluster string)
	// Promote promotes a learner. The context may carry the token of the user (TokenFrom).
	Promote(ctx context.Context, id cluster.ID) ([]cluster.Member, error)
	// Renew renews leases if this member leads. The TTL is 0 for a lease that does not exist. It
	// may be wire.LeaseEnding.
	Renew(ctx context.Context, via wire.Forwarder, ids []int64) (ttlSeconds []int64, err error)
	// TimeToLive returns the remaining time of a lease if this member leads. For a lease that does
	// not exist it returns ErrLeaseNotFound or a negative TTL.
	TimeToLive(ctx context.Context, id int64, keys bool) (*pb.LeaseTimeToLiveResponse, error)
	// HashKV returns the hash at rev, after the compaction at compacted; nil stands for any.
	HashKV(ctx context.Context, rev int64, compacted *int64) (*pb.HashKVResponse, error)
	DowngradeEnabled(ctx context.Context) (bool, error)
}

type tokenKey struct{}

// WithToken returns a context with the token of the user for whom another member is asked.
func WithToken(ctx context.Context, token string) context.Context {
	return context.WithValue(ctx, tokenKey{}, token)
}

// TokenFrom returns the token that WithToken has added, or "".
func TokenFrom(ctx context.Context) string {
	token, _ := ctx.Value(tokenKey{}).(string)
	return token
}
