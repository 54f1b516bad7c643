package host

import (
	"cmp"
	"context"
	"fmt"
	"io"
	"log/slog"
	"sync"
	"sync/atomic"
	"syscall"
	"testing"
	"testing/synctest"
	"time"

	"github.com/prometheus/client_golang/prometheus"
	"github.com/stretchr/testify/require"
	pb "go.etcd.io/etcd/api/v3/etcdserverpb"
	"go.etcd.io/raft/v3/raftpb"
	"google.golang.org/grpc/codes"
	"google.golang.org/grpc/status"

	"github.com/cairn-kv/cairn/internal/base/memory"
	"github.com/cairn-kv/cairn/internal/replica"
	"github.com/cairn-kv/cairn/internal/state/cluster"
	"github.com/cairn-kv/cairn/internal/state/machine"
	"github.com/cairn-kv/cairn/internal/state/mvcc"
	"github.com/cairn-kv/cairn/internal/storage/engine/mem"
	"github.com/cairn-kv/cairn/internal/storage/vfs"
	"github.com/cairn-kv/cairn/internal/storage/vfs/vfstest"
	"github.com/cairn-kv/cairn/internal/storage/wal"
	"github.com/cairn-kv/cairn/internal/wire"
	"github.com/cairn-kv/cairn/test/testtime"
)

// scanEvery is after how long a replica notices at the latest that a wait has lasted too long.
const scanEvery = 500 * time.Millisecond

// rig is a host over a disk in memory, in a bubble of its own time.
type rig struct {
	t    *testing.T
	disk *vfstest.Memory
	fs   *vfstest.Faults
	eng  *mem.Engine
	// What the engine's Defragment returns.
	defragmentErr error
	backlog       atomic.Bool // what the engine's HasBacklog returns
	scans         slowScans
	h             *Host
	// Bytes that the engine adds to its size. Weigh leaves out the dead ones.
	live, dead atomic.Int64
	quota      int64
	memory     memory.Limit
	keyspace   mvcc.Options
	maxRequest int // 0 stands for 1 MiB
	// What the engine's Record calls first, if anything.
	onRecord atomic.Pointer[func()]
	// The same for its Commit.
	onCommit atomic.Pointer[func()]
	// The largest database that the host compares at its start.
	checkAtStart int64
	// Whom the host asks, if anybody.
	others Others
	// What connects it to others, if anything.
	connect func(*Host) Transport
}

// rigEngine adds Defragment and Behind to the engine of a rig.
type rigEngine struct {
	*mem.Engine
	r *rig
}

func (e rigEngine) Defragment(context.Context) error { return e.r.defragmentErr }

func (e rigEngine) HasBacklog() bool { return e.r.backlog.Load() }

func newRig(t *testing.T) *rig {
	t.Helper()
	r := prepareRig(t, "a")
	r.start()
	r.awaitReady()
	return r
}

// prepareRig makes the disk of the first of some members.
func prepareRig(t *testing.T, names ...string) *rig {
	t.Helper()
	r := &rig{t: t, disk: vfstest.NewMemory(), eng: mem.New()}
	var members []cluster.Member
	for _, name := range names {
		m := cluster.Member{PeerURLs: []string{"http://" + name + ":2380"}, Name: name}
		m.ID = cluster.MemberID(m.PeerURLs, "test", 0)
		members = append(members, m)
	}
	me := members[0]
	entries, err := cluster.BootstrapEntries(members)
	require.NoError(t, err)
	require.NoError(t, r.disk.MkdirAll("d", 0o700))
	require.NoError(t, vfs.SyncDir(r.disk, ""))
	state := &raftpb.HardState{Term: new(uint64(1)), Vote: new(uint64(0)),
		Commit: new(uint64(len(entries)))}
	log, err := wal.CreateFrom(r.disk, "d/wal", wal.Metadata{NodeID: uint64(me.ID), ClusterID: 9},
		wal.Beginning{Entries: entries, State: state}, wal.Options{})
	require.NoError(t, err)
	require.NoError(t, log.Close())
	return r
}

func (r *rig) start() {
	r.t.Helper()
	r.fs = vfstest.NewFaults(r.disk, 1)
	log, rec, err := wal.Open(r.fs, "d/wal", wal.Options{SegmentSize: 1 << 20})
	require.NoError(r.t, err)
	m, err := machine.Open(machine.Config{MinLeaseTTLSeconds: 2, Keyspace: r.keyspace},
		rigEngine{r.eng, r})
	require.NoError(r.t, err)
	connect := r.connect
	if connect == nil {
		connect = func(*Host) Transport { return nowhere{} }
	}
	r.h, err = Start(Config{MemberID: cluster.ID(rec.Metadata.NodeID), ClusterID: 9,
		DataDir: "d", FS: r.fs, Machine: m, Log: log, Recovered: rec,
		Stores:  &lateStores{},
		Logger:  slog.New(slog.NewJSONHandler(io.Discard, nil)),
		Metrics: NewMetrics(prometheus.NewRegistry()),
		Others:  r.others, Connect: connect,
		Settings: replica.Settings{Raft: replica.Raft{Tick: 100 * time.Millisecond,
			ElectionTicks: 10, PreVote: true, Memory: r.memory},
			Name: "a", ClientURLs: []string{"http://a:2379"}, CheckAtStart: r.checkAtStart,
			Version: "3.7.0", MaxRequestBytes: cmp.Or(r.maxRequest, 1<<20), QuotaBytes: r.quota}})
	require.NoError(r.t, err)
}

// crash takes the power away: what was not synced is lost.
func (r *rig) crash() {
	r.t.Helper()
	disk, eng := r.disk.Crash(1, vfstest.Loss{}), r.eng.Crash()
	_ = r.h.Stop()
	r.disk, r.eng = disk, eng
	r.start()
	r.awaitReady()
}

func (r *rig) awaitReady() {
	r.t.Helper()
	select {
	case <-r.h.Ready():
	case <-time.After(testtime.Limit()):
		r.t.Fatal("the host does not get ready")
	}
}

func (r *rig) put(key, value string) error {
	_, err := r.h.ProposeMessage(context.Background(), wire.KindPut,
		&pb.PutRequest{Key: []byte(key), Value: []byte(value)})
	return err
}

func (r *rig) get(key string) string {
	r.t.Helper()
	require.NoError(r.t, r.h.Read(context.Background()))
	v := r.h.KV()
	kv, _ := v.Load(v.Get(key))
	if kv == "" {
		return ""
	}
	return kv.Fields().Value
}

func TestAcknowledgedWritesSurviveACrash(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		r := newRig(t)
		defer func() { require.NoError(t, r.h.Stop()) }()
		for i := range 50 {
			require.NoError(t, r.put(fmt.Sprint(i%7), fmt.Sprint(i)))
			if i%20 == 10 {
				r.crash()
			}
		}
		r.crash()
		for i := 43; i < 50; i++ {
			require.Equal(t, fmt.Sprint(i), r.get(fmt.Sprint(i%7)))
		}
		require.EqualValues(t, 51, r.h.KV().Rev())
	})
}

// While one sync is under way, all writes that come gather for the next.
func TestOneSyncServesAllThatWait(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		r := newRig(t)
		defer func() { require.NoError(t, r.h.Stop()) }()
		r.fs.Add(vfstest.Rule{Op: vfstest.OpSync, Path: "wal", Delay: 50 * time.Millisecond})
		before, began := r.fs.Count(vfstest.OpSync), time.Now()
		var wg sync.WaitGroup
		for i := range 500 {
			wg.Go(func() { require.NoError(t, r.put(fmt.Sprint(i), "v")) })
		}
		wg.Wait()
		require.LessOrEqual(t, r.fs.Count(vfstest.OpSync)-before, 3)
		require.Less(t, time.Since(began), 200*time.Millisecond)
	})
}

// A disk that does not answer holds no read up, and a write that waits longer than the request
// timeout is told so.
func TestStalledDisk(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		r := newRig(t)
		defer func() { require.NoError(t, r.h.Stop()) }()
		require.NoError(t, r.put("k", "1"))
		r.fs.Add(vfstest.Rule{Op: vfstest.OpSync, Path: "wal", Delay: time.Minute, Times: 1})
		began := time.Now()
		done := make(chan error, 1)
		go func() { done <- r.put("k", "2") }()
		time.Sleep(time.Second)
		require.Equal(t, "1", r.get("k"))
		require.Equal(t, time.Second, time.Since(began))
		require.Equal(t, wire.ErrTimeout, <-done)
		require.LessOrEqual(t, time.Since(began), r.h.RequestTimeout()+scanEvery)
		time.Sleep(2 * time.Minute)
		require.Equal(t, "2", r.get("k"), "the outcome was open: it may have taken effect")
	})
}

func TestFailedLogStopsWritesAndReadsGoOn(t *testing.T) {
	for name, c := range map[string]struct {
		rule vfstest.Rule
		want string
	}{
		"sync": {vfstest.Rule{Op: vfstest.OpSync, Path: "wal", Err: syscall.EIO},
			"the log cannot be written"},
		"write": {vfstest.Rule{Op: vfstest.OpWrite, Path: "wal", Err: syscall.EIO, Partial: true},
			"the log cannot be written"},
		"full disk in a sync": {vfstest.Rule{Op: vfstest.OpSync, Path: "wal", Err: syscall.ENOSPC},
			"no space left"},
	} {
		t.Run(name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				r := newRig(t)
				require.NoError(t, r.put("k", "1"))
				r.fs.Add(c.rule)
				require.ErrorContains(t, r.put("k", "2"), c.want)
				r.fs.Clear() // the disk is well again, but nobody knows what is on it
				require.ErrorContains(t, r.put("k", "3"), c.want)
				require.Equal(t, "1", r.get("k"))
				require.Error(t, r.h.Failed())
				r.crash()
				require.NoError(t, r.h.Failed())
				require.Contains(t, []string{"1", "2"}, r.get("k"))
				require.NoError(t, r.put("k", "4"))
				require.NoError(t, r.h.Stop())
			})
		})
	}
}

func TestDefragmentSaysWhyItFails(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		r := newRig(t)
		defer func() { require.NoError(t, r.h.Stop()) }()
		for fault, want := range map[error]codes.Code{
			nil:            codes.OK,
			syscall.ENOSPC: codes.ResourceExhausted,
			syscall.EIO:    codes.Unavailable,
		} {
			r.defragmentErr = fault
			require.Equal(t, want, status.Code(r.h.Defragment(t.Context())), fault)
		}
	})
}

// A member among others that cannot write learns of nothing any more. Who asks it is told so at
// once, and can go on with another one.
func TestFailedMemberAmongOthersIsCutOff(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		r := prepareRig(t, "a", "b", "c")
		r.start()
		defer func() { require.NoError(t, r.h.Stop()) }()
		lead := cluster.MemberID([]string{"http://b:2380"}, "test", 0)
		hear := func(m *raftpb.Message) {
			m.From = new(uint64(lead))
			m.To = new(uint64(r.h.MemberID()))
			m.Term = new(uint64(2))
			require.NoError(t, r.h.Process(t.Context(), m))
			synctest.Wait()
		}
		hear(&raftpb.Message{Type: raftpb.MsgHeartbeat.Enum(), Commit: new(uint64(0))})
		require.Equal(t, lead, r.h.Leader())
		waits := make(chan error, 1)
		go func() { waits <- r.h.Read(t.Context()) }()
		synctest.Wait()
		r.fs.Add(vfstest.Rule{Op: vfstest.OpWrite, Path: "wal", Err: syscall.ENOSPC})
		hear(&raftpb.Message{Type: raftpb.MsgApp.Enum(), Index: new(uint64(3)),
			LogTerm: new(uint64(1)), Commit: new(uint64(3)),
			Entries: []*raftpb.Entry{{Index: new(uint64(4)), Term: new(uint64(2))}}})
		require.Error(t, r.h.Failed())
		began := time.Now()
		for _, err := range []error{<-waits, r.h.Read(t.Context())} {
			require.Equal(t, codes.Unavailable, status.Code(err))
			require.ErrorContains(t, err,
				"cannot follow the others: etcdserver: mvcc: database space exceeded")
		}
		require.Zero(t, time.Since(began))
		require.Zero(t, r.h.Leader())
	})
}

// forgetful is a leader that has no lease.
type forgetful struct{ Others }

func (forgetful) Renew(context.Context, string, wire.Forwarder, []int64) ([]int64, error) {
	return []int64{0}, nil
}

func (forgetful) TimeToLive(
	context.Context, string, int64, bool,
) (*pb.LeaseTimeToLiveResponse, error) {
	return nil, wire.ErrLeaseNotFound
}

// That the leader has no such lease is an answer, and no error.
func TestFollowerLearnsThatALeaseIsNotThere(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		r := prepareRig(t, "a", "b", "c")
		r.others = forgetful{}
		r.start()
		defer func() { require.NoError(t, r.h.Stop()) }()
		lead := cluster.MemberID([]string{"http://b:2380"}, "test", 0)
		require.NoError(t,
			r.h.Process(t.Context(), &raftpb.Message{Type: raftpb.MsgHeartbeat.Enum(),
				From: new(uint64(lead)),
				To:   new(uint64(r.h.MemberID())), Term: new(uint64(2)), Commit: new(uint64(0))}))
		synctest.Wait()
		require.Equal(t, lead, r.h.Leader())
		_, known, err := r.h.Remaining(t.Context(), 7)
		require.NoError(t, err)
		require.False(t, known)
		ttl, err := renew(t.Context(), r.h, 7)
		require.NoError(t, err)
		require.Zero(t, ttl)
	})
}

func TestLeaseEndsThroughTheLogAndAcrossRestarts(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		r := newRig(t)
		defer func() { require.NoError(t, r.h.Stop()) }()
		ctx := context.Background()
		grant := func(id, ttl int64) {
			_, err := r.h.ProposeMessage(ctx, wire.KindLeaseGrant,
				&pb.LeaseGrantRequest{ID: id, TTL: ttl})
			require.NoError(t, err)
			_, err = r.h.ProposeMessage(ctx, wire.KindPut, &pb.PutRequest{Key: fmt.Append(nil, id),
				Lease: id})
			require.NoError(t, err)
		}
		grant(1, 10)
		grant(2, 10)
		grant(3, 1000)
		for range 6 {
			time.Sleep(5 * time.Second)
			ttl, err := renew(ctx, r.h, 2)
			require.NoError(t, err)
			require.EqualValues(t, 10, ttl)
		}
		require.EqualValues(t, 2, r.h.KV().Count(wire.ParseRange([]byte("\x00"), []byte("\x00"))),
			"lease 1 is over, its key is gone")
		_, known, err := r.h.Remaining(ctx, 1)
		require.NoError(t, err)
		require.False(t, known)
		r.crash()
		left, known, err := r.h.Remaining(ctx, 3)
		require.NoError(t, err)
		require.True(t, known)
		require.InDelta(t, 970, left.Seconds(), 35) // one interval between checkpoints
		require.GreaterOrEqual(t, left, 970*time.Second-scanEvery)
		// A renewal that comes when the time is over waits for the revoke and is told that the
		// lease is gone.
		left, _, err = r.h.Remaining(ctx, 2)
		require.NoError(t, err)
		time.Sleep(left)
		ttl, err := renew(ctx, r.h, 2)
		require.NoError(t, err)
		require.Zero(t, ttl)
		require.EqualValues(t, 1, r.h.KV().Count(wire.ParseRange([]byte("\x00"), []byte("\x00"))))
	})
}

// A step of a compaction would wait for the engine, and all writes would wait for the step.
func TestUpkeepWaitsWhileTheEngineHasABacklog(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		r := newRig(t)
		defer func() { require.NoError(t, r.h.Stop()) }()
		require.NoError(t, r.put("k", "old"))
		require.NoError(t, r.put("k", "new"))
		r.backlog.Store(true)
		rev := r.h.KV().Rev()
		_, err := r.h.ProposeMessage(t.Context(), wire.KindCompaction,
			&pb.CompactionRequest{Revision: rev})
		require.NoError(t, err)
		require.NoError(t, r.put("during", "x"))
		ctx, cancel := context.WithTimeout(t.Context(), time.Second)
		defer cancel()
		require.ErrorIs(t, r.h.AwaitCompaction(ctx, rev), context.DeadlineExceeded)

		r.backlog.Store(false)
		ctx, cancel = context.WithTimeout(t.Context(), time.Second)
		defer cancel()
		require.NoError(t, r.h.AwaitCompaction(ctx, rev), "it goes on without another write")
	})
}

// Writes are refused while what was agreed on is far ahead of what was applied (v3-grpc.md section
// 1).
func TestFarBehindRefusesWrites(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		r := newRig(t)
		require.NoError(t, r.put("k", "v"))
		release := holdApplier(r.h)
		for range replica.MaxApplyGap + 1 {
			// The writes of this member's clients would wait for their turns.
			c := wire.Command{ID: r.h.shared.NextID(), Kind: wire.KindRange}
			require.NoError(t, r.h.shared.Submit(nil, c.ID, wire.AppendCommand(nil, &c), 0))
		}
		r.h.log.proposed.raise()
		time.Sleep(time.Second)
		require.Equal(t, wire.OverloadApplyGap, r.put("k", "v"))
		revoke := machine.Request{Kind: wire.KindLeaseRevoke}
		revoke.From.Urgent = true
		_, err := r.h.Submit(t.Context(), revoke)
		require.NoError(t, err)
		release()
		time.Sleep(time.Second)
		require.NoError(t, r.put("k", "v"))
		require.NoError(t, r.h.Stop())
	})
}
