package host

import (
	"context"
	"log/slog"
	"time"

	pb "go.etcd.io/etcd/api/v3/etcdserverpb"
	"go.etcd.io/raft/v3/raftpb"

	"github.com/cairn-kv/cairn/internal/datadir"
	"github.com/cairn-kv/cairn/internal/replica"
	"github.com/cairn-kv/cairn/internal/state/cluster"
	"github.com/cairn-kv/cairn/internal/state/digest"
	"github.com/cairn-kv/cairn/internal/state/machine"
	"github.com/cairn-kv/cairn/internal/storage/vfs"
	"github.com/cairn-kv/cairn/internal/storage/wal"
	"github.com/cairn-kv/cairn/internal/wire"
)

// Retention is how much history automatic compaction keeps.
type Retention = replica.Retention

// Config is what a host is started with. Start takes the machine, its engine and the log over and
// closes them in Stop.
type Config struct {
	replica.Settings
	MemberID  cluster.ID
	ClusterID cluster.ID

	// SlowApply is how long it may take to apply up to 100 entries before the log has a warning. 0
	// stands for 100 ms.
	SlowApply time.Duration
	// Sessions receives logins and logouts in the order of the log. It may be nil.
	Sessions Sessions
	// Caller tells who makes a read or a write. Without it, a sick member refuses nobody.
	Caller func(context.Context) wire.Caller
	// LocalHistory may be nil.
	LocalHistory LocalHistory

	DataDir string
	FS      vfs.FS

	Machine   *machine.Machine
	Log       *wal.Log
	Recovered *wal.Recovered
	Logger    *slog.Logger
	Metrics   *Metrics

	// Connect makes the transport to the other members. Peers are the members that a joining member
	// knows before its log contains any.
	Connect func(*Host) Transport
	Peers   []cluster.Member
	Others  Others // nil if there can be none
	Stores  Stores

	// Moves returns more peer URLs of the members that the start has found. It may be nil.
	Moves func(me cluster.ID, members []cluster.Member) map[cluster.ID][]string

	Witnesses  Witnesses
	Notebook   Notebook
	Quarantine Quarantine
	// RaiseFormat keeps earlier releases out of the data directory. It may be nil.
	RaiseFormat func(wire.Level) error
	// Labels lets the check of the files cover those beside log and database. It may be nil.
	Labels *datadir.Databases

	// Probe and Sabotage are for tests. Probe may be nil.
	Probe    Probe
	Sabotage Sabotage
}

// Transport carries messages to other members. peer.Transport is one.
type Transport interface {
	// Send never waits and does not keep the slice. What cannot be sent is dropped and reported
	// through Unreachable.
	Send([]*raftpb.Message)
	// SendSnapshot sends a message and the database behind it in the background and reports through
	// SnapshotSent.
	SendSnapshot(m *raftpb.Message, image Image, size int64)
	SetPeers([]cluster.Member)
	// IsCairn reports whether a member runs cairn, and whether that is known yet: the member has to
	// connect first.
	IsCairn(cluster.ID) (is, known bool)
	// Level returns the protocol level of a member that runs cairn.
	Level(cluster.ID) wire.Level
	// ActiveSince is since when a member is connected.
	ActiveSince(cluster.ID) (time.Time, bool)
	// Etcd and WithoutLimits return the fields of replica.Abilities. They never wait.
	Etcd() (cluster.ID, bool)
	WithoutLimits() (id cluster.ID, silent, found bool)
	Stop()
}

// Sessions keeps tokens.
type Sessions interface {
	Login(user, token string)
	Logout(user, signOut string) // see machine.Logout
	Renewers(text string)
	Skipped() // a snapshot has taken the place of entries
}

// Others asks other members what only they can tell or do. peer.Client is one.
type Others interface {
	Renew(ctx context.Context, url string, via wire.Forwarder,
		leases []int64) (ttlSeconds []int64, err error)
	TimeToLive(ctx context.Context, url string, lease int64,
		keys bool) (*pb.LeaseTimeToLiveResponse, error)
	Promote(ctx context.Context, url string, id cluster.ID) ([]cluster.Member, error)
	Version(ctx context.Context, url string) (server, cluster string, err error)
	HashKV(ctx context.Context, url string, of cluster.ID, rev int64,
		compacted *int64) (*pb.HashKVResponse, error)
	Digest(ctx context.Context, url string, of cluster.ID,
		since, index uint64) (digest.Report, error)
	// CatchUp returns when the member has applied all entries that were committed before the call.
	CatchUp(ctx context.Context, url string) error
}
