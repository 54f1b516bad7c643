// Package host runs one member. It gives the replica, which decides, its goroutines, clock, disks
// and network, and decides nothing itself.
//
// It must never look into a key or a request: the machine knows what a command means.
//
// Goroutines, all started by Start and ended by Stop:
//   - loop runs the rounds of the replica. walWriter and applier run some, too: see looper.
//   - walWriter owns the log. One write and one sync serve all jobs that wait.
//   - applier owns the machine. It applies entries, shows watchers the changes, answers callers,
//     and compacts in between.
//   - answerReader reads the records of long answers to writes, so that the applier can go on.
//   - flusher makes the database durable and measures the free space.
//   - progressSaver stores how far the other members have come.
//   - Questions to other members, and databases that are closed, have a goroutine each.
package host

import (
	"cmp"
	"context"
	"errors"
	"log/slog"
	"sync"
	"sync/atomic"
	"time"

	pb "go.etcd.io/etcd/api/v3/etcdserverpb"
	"go.etcd.io/raft/v3/raftpb"
	"golang.org/x/sync/semaphore"

	"github.com/cairn-kv/cairn/internal/replica"
	"github.com/cairn-kv/cairn/internal/state/cluster"
	"github.com/cairn-kv/cairn/internal/state/machine"
	"github.com/cairn-kv/cairn/internal/state/mvcc"
	"github.com/cairn-kv/cairn/internal/state/v2tree"
	"github.com/cairn-kv/cairn/internal/storage/engine"
	"github.com/cairn-kv/cairn/internal/storage/vfs"
	"github.com/cairn-kv/cairn/internal/storage/wal"
	"github.com/cairn-kv/cairn/internal/watch"
	"github.com/cairn-kv/cairn/internal/wire"
)

// Retention is how much history automatic compaction keeps.
type Retention = replica.Retention

// Config is what a host is started with. Start takes the machine, its engine and the log over and
// closes them in Stop.
type Config struct {
	MemberID   cluster.ID
	ClusterID  cluster.ID
	Name       string
	ClientURLs []string
	Version    string // of the server, x.y.z

	Tick          time.Duration // heartbeat interval
	ElectionTicks int
	PreVote       bool

	// KeepEntries is how many applied entries stay in memory for slow members; 0 stands for the
	// default.
	KeepEntries uint64
	// StrictChecks refuses membership changes that endanger the quorum (--strict-reconfig-check).
	StrictChecks bool
	// CheckEvery is the time between two comparisons of the members' present data; 0 stands for
	// none (--corrupt-check-time).
	CheckEvery time.Duration
	// CheckAtStart is the largest database, in bytes, that is compared with those of the other
	// members after a start.
	CheckAtStart int64
	// Retention is how much history automatic compaction keeps.
	Retention Retention
	// SlowApply is how long it may take to apply up to 100 entries before the log has a warning. 0
	// stands for 100 ms.
	SlowApply time.Duration
	// CompareEvery is the time between two comparisons of the hashes that compactions leave behind;
	// 0 stands for none (--compact-hash-check-time).
	CompareEvery time.Duration
	// DowngradeEvery is the time between two checks whether a downgrade is finished
	// (--downgrade-check-time).
	DowngradeEvery time.Duration
	// Sessions receives logins and logouts in the order of the log. It may be nil.
	Sessions Sessions
	// Mirror is the prefix below which the keys of the v2 API are mirrored in the keyspace. ""
	// stands for no mirror, nil for leaving it as it is.
	Mirror *string

	MaxRequestBytes int
	QuotaBytes      int64 // 0 or below: no quota
	// FlushBytes is how many bytes of applied entries make a flush of the database due; 0 stands
	// for the default.
	FlushBytes int64
	DataDir    string
	FS         vfs.FS

	Machine   *machine.Machine
	Log       *wal.Log
	Recovered *wal.Recovered
	Logger    *slog.Logger
	Metrics   *Metrics

	// Connect makes the transport to the other members; nil stands for none. Peers are the members
	// that a joining member knows before its log contains any.
	Connect func(*Host) Transport
	Peers   []cluster.Member
	Others  Others // nil if there can be none
	Stores  Stores // nil if no snapshots can be received

	Witnesses Witnesses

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
	replica.Abilities
	Stop()
}

// Sessions keeps tokens.
type Sessions interface {
	Login(user, token string)
	Logout(user string) // all users if there is no name
}

// Others asks other members what only they can tell or do. peer.Client is one.
type Others interface {
	Renew(ctx context.Context, url string, leases []int64) (ttlSeconds []int64, err error)
	TimeToLive(ctx context.Context, url string, lease int64,
		keys bool) (*pb.LeaseTimeToLiveResponse, error)
	Promote(ctx context.Context, url string, id cluster.ID) ([]cluster.Member, error)
	Version(ctx context.Context, url string) (server, cluster string, err error)
	HashKV(ctx context.Context, url string, of cluster.ID, rev int64,
		compacted *int64) (*pb.HashKVResponse, error)
	Digest(ctx context.Context, url string, of cluster.ID, index uint64) (uint32, error)
}

// nowhere is the transport of a member without others.
type nowhere struct{}

func (nowhere) Send([]*raftpb.Message) {}

func (nowhere) SendSnapshot(*raftpb.Message, Image, int64) {}

func (nowhere) SetPeers([]cluster.Member)           {}
func (nowhere) Etcd() (id cluster.ID, found bool)   { return 0, false }
func (nowhere) IsCairn(cluster.ID) (is, known bool) { return true, true }
func (nowhere) Level(cluster.ID) wire.Level         { return wire.CurrentLevel }
func (nowhere) WithoutLimits() (id cluster.ID, silent, found bool) {
	return 0, false, false
}
func (nowhere) ActiveSince(cluster.ID) (since time.Time, connected bool) {
	return time.Time{}, false
}
func (nowhere) Stop() {}

const (
	replayChunk = 4096
	inboxSize   = 4096
)

// Host runs one member: it gives the replica its goroutines, clock, disks and network.
type Host struct {
	cfg       Config
	start     time.Time
	rounds    *looper // has the replica
	shared    *replica.Shared
	state     atomic.Pointer[machine.Machine] // replaced when a snapshot is installed
	hub       *watch.Hub
	paths     *watch.Paths
	transport Transport
	tickets   sync.Pool           // of *ticket
	renewing  *semaphore.Weighted // counts the renewals that the replica has
	tenure    atomic.Pointer[leaderTenure]
	life      *lifecycle
	reads     atomic.Uint64 // counts the reads that have waited for the leader
	scans     chan struct{} // has a token for each running Scan

	// The ways to the four goroutines. Their mailboxes are bounded by what is under way: one item
	// for each job that the replica has handed out, and one for each caller that waits.
	loopBox loopInputs
	log     logWriter
	applies *mailbox[applyWork]
	flushes flushRequests

	longAnswers chan *longAnswer // from the applier to answerReader

	space       space
	effective   milestone // entries up to this index have taken effect, logins included
	compactions compactions
	received    received // databases of snapshots that are not installed yet
	retired     retired  // databases that were replaced

	hearings sync.Map // *hearing by cluster.ID, for each other member
	saved    savedProgress
	dataLoss atomic.Pointer[cluster.DataLossError]
}

// ErrStopping is what Start and waiting calls return while the host stops.
var ErrStopping = errors.New("host: stopping")

// Start replays what the log holds beyond the machine's state and starts the member.
func Start(cfg Config) (*Host, error) {
	h := &Host{
		cfg:       cfg,
		start:     time.Now(),
		transport: nowhere{},
		life:      newLifecycle(),
		scans:     make(chan struct{}, maxScans),
		renewing:  semaphore.NewWeighted(maxRenewing),
		loopBox:   newLoopInputs(),
		log:       newLogWriter(cfg.Log),
		applies:   newMailbox[applyWork](),
		flushes:   newFlushRequests(),

		longAnswers: make(chan *longAnswer, maxLongAnswers),
	}
	h.state.Store(cfg.Machine)
	h.cfg.Machine, h.cfg.Recovered = nil, nil // they are large, and the host outlives them
	h.tenure.Store(newLeaderTenure())
	h.tickets.New = newTicket
	if err := h.replay(cfg.Recovered); err != nil && !h.haltAt(err) {
		return nil, err
	}
	h.start = time.Now() // leases count from now, however long the replay took
	r, err := h.newReplica(cfg.Recovered)
	if err != nil {
		return nil, err
	}
	h.rounds, h.shared = newLooper(h, r), r.Shared()
	v := h.View()
	h.hub = watch.NewHub(h, v.KV.Rev())
	h.paths = watch.NewPaths(h, v.Tree.Index)
	h.effective.reach(v.Applied)
	h.compactions.init(h.machine().Compacted())
	h.measure()
	h.own(h.machine().Engine().Monitor())
	cfg.Log.WaitForSpace(h.awaitSpace)
	h.cfg.Metrics.observe(h)
	if cfg.Probe != nil {
		cfg.Probe.Started(h, h.shared)
	}
	if cfg.Connect != nil {
		h.transport = cfg.Connect(h)
		members := v.Cluster.Members()
		if len(members) == 0 {
			members = cfg.Peers
		}
		h.hearMembers(members, true)
		h.transport.SetPeers(members)
	}
	if cfg.Witnesses.Save != nil {
		h.saved.progress = cfg.Witnesses.Remembered
		h.life.spawn(h.progressSaver)
	}
	h.life.spawn(h.rounds.loop)
	h.life.spawn(h.applier)
	h.life.spawn(h.answerReader)
	h.life.spawn(h.flusher)
	h.log.start(h.walWriter)
	return h, nil
}

// newReplica makes the replica from what was recovered.
func (h *Host) newReplica(rec *wal.Recovered) (*replica.Replica, error) {
	cfg := &h.cfg
	flushBytes := vfs.Share(cfg.FS, cfg.Log.Dir(),
		vfs.Share(cfg.FS, cfg.DataDir, replica.DefaultFlushBytes))
	return replica.New(replica.Config{
		ID:             cfg.MemberID,
		Tick:           cfg.Tick,
		ElectionTicks:  cfg.ElectionTicks,
		PreVote:        cfg.PreVote,
		KeepEntries:    cfg.KeepEntries,
		HardState:      rec.HardState,
		Entries:        rec.Entries,
		Remembered:     cfg.Witnesses.Remembered,
		Start:          replica.Position{Index: rec.Start.Index, Term: rec.Start.Term},
		View:           h.View(),
		FirstID:        firstID(cfg.MemberID, h.start),
		Name:           cfg.Name,
		ClientURLs:     cfg.ClientURLs,
		RequestTimeout: h.RequestTimeout(),
		FlushBytes:     cmp.Or(cfg.FlushBytes, flushBytes),
		Version:        cfg.Version,
		Mirror:         cfg.Mirror,
		DowngradeEvery: cfg.DowngradeEvery,
		Retention:      cfg.Retention,
		CompareEvery:   cfg.CompareEvery,
		CheckEvery:     cfg.CheckEvery,
		CheckAtStart:   cfg.CheckAtStart,
		StrictChecks:   cfg.StrictChecks,

		MaxRequestBytes: cfg.MaxRequestBytes,
		QuotaBytes:      cfg.QuotaBytes,
	})
}

// firstID is where the IDs of a member begin that starts now, in etcd's form: the member, the time,
// a counter. IDs of one member never repeat.
func firstID(id cluster.ID, now time.Time) uint64 {
	return uint64(id)<<48 | (uint64(now.UnixMilli())&(1<<40-1))<<8
}

func (h *Host) machine() *machine.Machine { return h.state.Load() }

// replay applies the committed entries that are in the log and not in the database.
func (h *Host) replay(rec *wal.Recovered) error {
	rec.Entries = cluster.FromOldLog(rec.Entries)
	entries := rec.Entries
	for len(entries) > 0 && entries[0].GetIndex() <= rec.HardState.GetCommit() {
		n := 0
		for n < len(entries) && n < replayChunk &&
			entries[n].GetIndex() <= rec.HardState.GetCommit() {
			n++
		}
		if err := h.machine().Replay(entries[:n]); err != nil {
			return err
		}
		entries = entries[n:]
	}
	return nil
}

// now is the time since the host was started.
func (h *Host) now() time.Duration { return time.Since(h.start) }

// View returns the state after the last applied batch.
func (h *Host) View() *machine.View { return h.machine().View() }

// KV returns the keyspace of the present view.
func (h *Host) KV() mvcc.View { return h.machine().View().KV }

// Tree returns the v2 tree of the present view, Paths the watchers of its paths.
func (h *Host) Tree() *v2tree.View  { return h.machine().View().Tree }
func (h *Host) Paths() *watch.Paths { return h.paths }

// Term is the present one, as far as this member knows.
func (h *Host) Term() uint64 { return h.shared.Status().Term }

var errNoEntry = errors.New("host: nobody can have been told of this entry yet")

// AwaitApplied waits until an entry of the log has taken effect here, logins included. It is for an
// index that a client got from another member, in a token. That entry is acknowledged, so it is
// here after a linearizable read; if it is not, the index is forged and refused.
func (h *Host) AwaitApplied(ctx context.Context, index uint64) error {
	if h.effective.at.Load() >= index {
		return nil
	}
	if err := h.Read(ctx); err != nil {
		return err
	}
	if h.View().Applied < index {
		return errNoEntry
	}
	return h.effective.await(ctx, h.life.stop, index)
}

// Hub returns the hub that serves watches of the keyspace.
func (h *Host) Hub() *watch.Hub { return h.hub }

// MemberID and ClusterID name this member and its cluster.
func (h *Host) MemberID() cluster.ID  { return h.cfg.MemberID }
func (h *Host) ClusterID() cluster.ID { return h.cfg.ClusterID }

// Leader is the leader as far as this member knows, 0 if it knows none. A member that is cut off
// knows none, so that clients that need a leader go elsewhere.
func (h *Host) Leader() cluster.ID {
	s := h.shared.Status()
	if s.CutOff() != nil {
		return 0
	}
	return s.Leader
}

// LeaderSince is when this member first saw the present leader; zero if it has seen none.
func (h *Host) LeaderSince() time.Time {
	s := h.shared.Status()
	if s.Leader == 0 && s.LeaderSince == 0 {
		return time.Time{}
	}
	return h.start.Add(s.LeaderSince)
}

// Departed is closed when this member has been removed from the cluster, or after a DataLoss.
func (h *Host) Departed() <-chan struct{} { return h.life.departed }

// IsLeader reports whether this member leads.
func (h *Host) IsLeader() bool { return h.shared.Status().LeadTerm != 0 }

// Committed is the last committed log index this member knows of.
func (h *Host) Committed() uint64 { return max(h.shared.Committed(), h.machine().View().Applied) }

// Size is how many bytes the database took at the last measurement. It never waits for the disk.
func (h *Host) Size() engine.Sizes {
	return engine.Sizes{Total: h.space.size.Load(), InUse: h.shared.InUse()}
}

func (h *Host) electionTimeout() time.Duration {
	return h.cfg.Tick * time.Duration(h.cfg.ElectionTicks)
}

// RequestTimeout bounds the wait for a command or a read.
func (h *Host) RequestTimeout() time.Duration { return 5*time.Second + 2*h.electionTimeout() }

// Ready is closed once the member has published itself and serves.
func (h *Host) Ready() <-chan struct{} { return h.life.ready }

// Failed returns why the member cannot write now, nil if it can.
func (h *Host) Failed() error {
	if err := h.life.failed(); err != nil {
		return err
	}
	if d := h.life.halt.Load(); d != nil {
		return d.GRPCStatus().Err()
	}
	if f := h.shared.Status().Failure; f != nil {
		return f.Err
	}
	return nil
}

// Stop ends all goroutines, makes the state durable and closes what Start took over.
func (h *Host) Stop() error {
	var err error
	h.life.stopped.Do(func() {
		h.HandOver()
		h.life.cancel() // the loop answers all callers
		h.transport.Stop()
		h.life.wait()
		h.log.drain()
		h.saveProgress(h.rounds.r.Witness().Others)
		if err = h.finish(); vfs.IsNoSpace(err) {
			err = nil // the next start replays the log
		}
		err = errors.Join(err, h.received.close(), h.retired.close(),
			h.machine().Engine().Close(), h.log.wal.Close())
	})
	return err
}

// finish makes the database durable and marks that in the log, so that the next start has nothing
// to replay. Stop calls it when all goroutines have ended.
func (h *Host) finish() error {
	if h.life.failed() != nil || h.log.abandoned.Load() {
		return nil
	}
	v := h.View()
	if err := h.machine().Engine().Flush(); err != nil {
		return err
	}
	h.rounds.r.Flushed(h.now(), v)
	var out replica.Output
	if err := h.rounds.r.Work(h.now(), &out); err != nil {
		return err
	}
	var w replica.Write
	for left := out.Append; len(left) > 0; {
		left = w.Next(left)
		if err := h.write(&w); err != nil {
			return err
		}
	}
	return nil
}

// HandOver gives leadership to another voter, if this member leads and there is one. Stop calls it,
// too. Call it before clients are sent to other members, which refuse some calls without a leader.
func (h *Host) HandOver() {
	if !h.IsLeader() || h.Failed() != nil || h.DataLoss() != nil {
		return
	}
	t := h.ticket()
	t.Deadline = h.now() + h.electionTimeout()
	_, err := h.requestWith(context.Background(), t, func(r *replica.Replica, t *replica.Ticket) {
		r.MoveLeader(t, 0)
	})
	if err != nil {
		h.cfg.Logger.Warn("leadership was not taken over in time", "error", err.Error())
		return
	}
	if _, found := h.transport.Etcd(); found {
		// An etcd passes each write to the leader once, and perhaps does not know the next leader
		// yet. This member passes on what still comes.
		time.Sleep(2 * h.cfg.Tick)
	}
}

// MoveLeader hands leadership to a voter and waits until it leads.
func (h *Host) MoveLeader(ctx context.Context, to cluster.ID) error {
	_, err := h.request(ctx, func(r *replica.Replica, t *replica.Ticket) { r.MoveLeader(t, to) })
	return err
}

// onApplier runs fn on the applier between two batches and waits for it. If it returns an error, fn
// has not run and never will.
func (h *Host) onApplier(ctx context.Context, fn func()) error {
	t := newTask(fn)
	h.applies.put(applyWork{call: t.run})
	return t.wait(ctx, h.life.stop)
}

// Snapshot returns the engine's content and the state it belongs to, both as of one batch boundary.
// The caller releases the engine's view.
func (h *Host) Snapshot(ctx context.Context) (records engine.View, state *machine.View, err error) {
	err = h.onApplier(ctx, func() { records, state = h.machine().Engine().View(), h.View() })
	return records, state, err
}
