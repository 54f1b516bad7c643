package host

import (
	"bytes"
	"context"
	"encoding/binary"
	"errors"
	"io"
	"slices"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"github.com/stretchr/testify/require"
	pb "go.etcd.io/etcd/api/v3/etcdserverpb"
	"go.etcd.io/raft/v3/raftpb"

	"github.com/cairn-kv/cairn/internal/replica/integrity"
	"github.com/cairn-kv/cairn/internal/state/cluster"
	"github.com/cairn-kv/cairn/internal/state/digest"
	"github.com/cairn-kv/cairn/internal/state/machine"
	"github.com/cairn-kv/cairn/internal/storage/engine"
	"github.com/cairn-kv/cairn/internal/storage/engine/mem"
	"github.com/cairn-kv/cairn/internal/storage/vfs/vfstest"
	"github.com/cairn-kv/cairn/internal/storage/wal"
	"github.com/cairn-kv/cairn/internal/wire"
)

// What members promise to clients, where it crosses an election, a lost connection or a slow disk.

// A learner may have applied a write that the only voter has not applied yet.
func TestReadBesideALearnerSeesWhatTheLearnerHasShown(t *testing.T) {
	inCluster(t, "a", func(t *testing.T, l *lan, hs []*Host) {
		m, err := hs[0].AddMember(t.Context(), []string{"http://b:2380"}, cluster.Learner)
		require.NoError(t, err)
		r := &rig{t: t, disk: vfstest.NewMemory(), eng: mem.New()}
		require.NoError(t, r.disk.MkdirAll("d", 0o700))
		id := wal.Metadata{NodeID: uint64(m.ID), ClusterID: 9}
		log, err := wal.Create(r.disk, "d/wal", id, wal.Options{})
		require.NoError(t, errors.Join(err, log.Close()))
		learner := l.join(r)
		time.Sleep(3 * time.Second)
		release := holdApplier(hs[0])
		go func() { time.Sleep(time.Second); release() }()
		q := wire.V2Request{Method: wire.V2Put, Path: "/1/k", Val: "new"} // PUT /v2/keys/k
		_, err = learner.Propose(t.Context(),
			machine.Request{Kind: wire.KindV2, Body: q.Append(nil)})
		require.NoError(t, errors.Join(err, hs[0].Read(t.Context())))
		_, err = hs[0].Tree().Get("/k")
		require.NoError(t, err, "acknowledged, and not in a linearizable read")
	})
}

// A voter that was just removed may have acknowledged writes that lie behind its removal.
func TestReadAfterTheLastOtherVoterWasRemoved(t *testing.T) {
	inCluster(t, "a b", func(t *testing.T, l *lan, hs []*Host) {
		first := holdApplier(hs[0])
		go func() { _ = hs[0].RemoveMember(t.Context(), hs[1].MemberID()) }()
		time.Sleep(50 * time.Millisecond)
		second := holdApplier(hs[0])
		putKey(t, hs[1], "k")
		first()
		time.Sleep(50 * time.Millisecond)
		go func() { time.Sleep(time.Second); second() }()
		require.NoError(t, hs[0].Read(t.Context()))
		require.NotEmpty(t, hs[0].KV().Get("k"), "acknowledged, and not in a linearizable read")
	})
}

// The leader is cut off while it renews a lease; the others end the lease meanwhile.
func TestRenewalThatComesAfterTheLeaseHasEnded(t *testing.T) {
	inCluster(t, "a b c", func(t *testing.T, l *lan, hs []*Host) {
		grantLease(t, hs[0], 7, 2)
		time.Sleep(time.Second)
		l.isolate(hs[0])
		time.AfterFunc(4*time.Second, func() { l.keep(nil) })
		ttl, err := renew(t.Context(), hs[0], 7)
		lasts := err == nil && ttl > 0
		require.False(t, lasts && !hasLease(hs[0], 7),
			"told that the lease lasts for %d s; it is gone", ttl)
	})
}

// A lease was revoked through another member, and its leader has not applied that yet.
func TestRenewalThatComesAfterARevoke(t *testing.T) {
	inCluster(t, "a b c", func(t *testing.T, l *lan, hs []*Host) {
		grantLease(t, hs[0], 7, 60)
		time.AfterFunc(50*time.Millisecond, holdApplier(hs[0]))
		propose(t, hs[1], wire.KindLeaseRevoke, &pb.LeaseRevokeRequest{ID: 7})
		ttl, err := renew(t.Context(), hs[0], 7)
		require.False(t, err == nil && ttl > 0, "revoked before, and renewed for %d s", ttl)
	})
}

// A leader decides to end a lease, and cannot propose it before another member leads.
func TestRevokeOfAFormerLeaderIsDropped(t *testing.T) {
	inCluster(t, "a b c", func(t *testing.T, l *lan, hs []*Host) {
		grantLease(t, hs[0], 7, 3) // it has no checkpoint, so the next leader prolongs it
		time.Sleep(2600 * time.Millisecond)
		disk := l.rigs[uint64(hs[0].MemberID())].fs
		disk.Add(vfstest.Rule{Op: vfstest.OpSync, Path: "wal", Delay: 1800 * time.Millisecond,
			Times: 1})
		go func() { putKey(t, hs[0], "k") }()
		next := nextLeader(hs)
		ttl, err := renew(t.Context(), next, 7)
		require.NoError(t, err)
		time.Sleep(2900 * time.Millisecond)
		require.True(t, hasLease(next, 7), "renewed for %d s, gone after less than 3", ttl)
	})
}

// Nobody else can complete a renewal that is under way when its member stops.
func TestStopDuringARenewal(t *testing.T) {
	inCluster(t, "a", func(t *testing.T, l *lan, hs []*Host) {
		grantLease(t, hs[0], 7, 100)
		time.Sleep(30 * time.Second) // a checkpoint: the next renewal goes through the log
		l.rigs[uint64(hs[0].MemberID())].fs.Add(vfstest.Rule{Op: vfstest.OpSync, Path: "wal",
			Delay: 20 * time.Millisecond})
		go func() { _, _ = renew(context.Background(), hs[0], 7) }()
		time.Sleep(5 * time.Millisecond)
		hung := time.AfterFunc(time.Hour, func() {
			t.Error("Stop hangs")
			answer(hs[0].shared.Close(ErrStopping, nil))
		})
		_ = hs[0].Stop()
		hung.Stop()
	})
}

// An etcd that led passes a proposal on to the next leader, while its maker has made it again.
func TestOneEffectBesideAnEtcd(t *testing.T) {
	inCluster(t, "a b c", func(t *testing.T, l *lan, hs []*Host) {
		l.actAsEtcd(true)
		var late *raftpb.Message
		l.keep(func(m *raftpb.Message) bool {
			first := m.GetType() == raftpb.MsgProp && late == nil
			if first {
				late = m
			}
			return first
		})
		done := make(chan error, 1)
		go func() {
			_, err := hs[1].ProposeMessage(t.Context(), wire.KindPut,
				&pb.PutRequest{Key: []byte("k")})
			done <- err
		}()
		time.Sleep(5 * time.Millisecond)
		require.NoError(t, hs[0].MoveLeader(t.Context(), hs[2].MemberID()))
		l.deliver(late) // to the former leader, which passes it on
		<-done          // the outcome may be open
		time.Sleep(time.Second)
		if kv := hs[2].KV().Get("k"); kv != "" {
			require.EqualValues(t, 1, kv.Meta().Version, "versions after one put")
		}
	})
}

// An election makes members propose again what has had no effect. A change with an effect is none
// of that.
func TestMemberUpdateSurvivesAnElection(t *testing.T) {
	inCluster(t, "a b c", func(t *testing.T, l *lan, hs []*Host) {
		who := hs[2].MemberID()
		require.NoError(t, hs[1].UpdateMember(t.Context(), who, []string{"http://first:1"}))
		require.NoError(t, hs[2].UpdateMember(t.Context(), who, []string{"http://second:2"}))
		require.NoError(t, hs[0].MoveLeader(t.Context(), who))
		time.Sleep(2 * time.Second)
		m, _ := hs[0].View().Cluster.Member(who)
		require.Equal(t, "http://second:2", m.PeerURLs[0])
	})
}

// slowToFlush is an engine that takes 2 s to make its content durable.
type slowToFlush struct{ *mem.Engine }

func (s slowToFlush) Flush() error {
	time.Sleep(2 * time.Second) // real time: never, only tests in synctest flush
	return nil
}

// images makes databases with the content of another host, or empty ones if there is none.
type images struct{ from *Host }

func (images) Use(*machine.Machine) error { return nil }

func (images) Remove(mc *machine.Machine) error { return mc.Engine().Close() }

func (s images) Receive(_ context.Context, index uint64, _ io.Reader) (*machine.Machine, error) {
	e := mem.New()
	b := e.NewBatch()
	b.Set(engine.Meta, []byte("consistent_index"), binary.BigEndian.AppendUint64(nil, index))
	if s.from != nil {
		for _, sp := range engine.Spaces {
			err := s.from.machine().Engine().Scan(sp, nil, nil, func(k, v []byte) bool {
				b.Set(sp, k, v)
				return true
			})
			if err != nil {
				return nil, err
			}
		}
	}
	if err := e.Commit(b); err != nil {
		return nil, err
	}
	return machine.Open(machine.Config{}, slowToFlush{e})
}

// Raft ignores a snapshot of a leader whose term has ended. The next one has to be taken all the
// same.
func TestSnapshotsOfFormerLeadersMakeRoom(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		r := prepareRig(t, "a", "b", "c")
		r.start()
		defer func() { _ = r.h.Stop() }()
		useStores(r.h, images{})
		cs, me := r.h.View().Cluster.ConfState(), uint64(r.h.MemberID())
		from := cs.Voters[slices.IndexFunc(cs.Voters, func(v uint64) bool { return v != me })]
		require.NoError(t,
			r.h.Process(t.Context(), &raftpb.Message{Type: raftpb.MsgHeartbeat.Enum(),
				From: &from, To: &me, Term: new(uint64(7)), Commit: new(uint64(0))}))
		for _, term := range []uint64{4, 5, 6, 7} { // 4 to 6 led when they began to send; 7 leads
			m := &raftpb.Message{Type: raftpb.MsgSnap.Enum(), From: &from, To: &me, Term: &term,
				Snapshot: &raftpb.Snapshot{Metadata: &raftpb.SnapshotMetadata{
					Index: new(100 * term), Term: &term, ConfState: cs}}}
			require.NoError(t, r.h.ProcessSnapshot(t.Context(), m, bytes.NewReader(nil)), "term %d",
				term)
			time.Sleep(time.Minute)
		}
		require.EqualValues(t, 700, r.h.View().Applied)
	})
}

// A client that gives a heal up must not take the database away while it is put into use.
func TestHealThatIsGivenUp(t *testing.T) {
	inCluster(t, "a b c", func(t *testing.T, l *lan, hs []*Host) {
		useStores(hs[1], images{hs[0]})
		// the new database takes 2 s to flush
		ctx, cancel := context.WithTimeout(t.Context(), time.Second)
		defer cancel()
		_ = hs[1].Heal(ctx, func(context.Context, string) (uint64, io.ReadCloser, error) {
			return hs[0].View().Applied, io.NopCloser(bytes.NewReader(nil)), nil
		})
		time.Sleep(5 * time.Second)
		putKey(t, hs[0], "k")
		time.Sleep(time.Second)
		require.NoError(t, hs[1].Failed())
		require.NotEmpty(t, hs[1].KV().Get("k"))
	})
}

// oldFirst makes a database first that is older than the log, and then one of another host.
type oldFirst struct {
	images
	asked *int
}

func (s oldFirst) Receive(
	ctx context.Context, index uint64, r io.Reader,
) (*machine.Machine, error) {
	if *s.asked++; *s.asked == 1 {
		return images{}.Receive(ctx, 1, r)
	}
	return s.images.Receive(ctx, index, r)
}

// The first member that a heal asks may lag so far that the log does not reach back to its data.
func TestHealAsksTheNextMember(t *testing.T) {
	withData(t, func(t *testing.T, _ *lan, hs []*Host) {
		h := hs[1]
		// Behind the mark of a snapshot, the log has no earlier entries.
		require.NoError(t, h.log.wal.Mark(wal.Mark{Index: h.View().Applied, Term: h.Term() + 1}))
		asked := 0
		useStores(h, oldFirst{images{hs[0]}, &asked})
		require.NoError(t, h.Heal(t.Context(),
			func(context.Context, string) (uint64, io.ReadCloser, error) {
				return hs[0].View().Applied, io.NopCloser(bytes.NewReader(nil)), nil
			}))
		require.Equal(t, 2, asked)
		require.NotEmpty(t, h.KV().Get("k"))
	})
}

// otherHashes are members whose keyspace has a hash of its own.
type otherHashes struct{ Others }

func (otherHashes) HashKV(
	_ context.Context, _ string, _ cluster.ID, rev int64, _ *int64,
) (*pb.HashKVResponse, error) {
	return &pb.HashKVResponse{Hash: 7, HashRevision: rev, CompactRevision: -1,
		Header: &pb.ResponseHeader{Revision: rev}}, nil
}

func (otherHashes) Digest(
	context.Context, string, cluster.ID, uint64, uint64,
) (digest.Report, error) {
	return digest.Report{}, wire.ErrCompacted
}

func (otherHashes) CatchUp(context.Context, string) error { return nil }

func (otherHashes) Version(context.Context, string) (server, cluster string, err error) {
	return "3.7.0", "3.7.0", nil
}

// Where no key lives, the hash depends on how far a compaction has come. A difference says nothing
// then.
func TestNobodyIsCorruptWhereNoKeyLives(t *testing.T) {
	inCluster(t, "a b c", func(t *testing.T, l *lan, hs []*Host) {
		h := hs[1]
		askThrough(t, h, otherHashes{})
		putKey(t, hs[0], "k")
		propose(t, hs[0], wire.KindDeleteRange, &pb.DeleteRangeRequest{Key: []byte("k")})
		time.Sleep(time.Second)
		require.NoError(t, compareData(t, h))
		putKey(t, hs[0], "k")
		time.Sleep(time.Second)
		require.Equal(t, integrity.ErrDataDiffers, compareData(t, h))
	})
}

// busy is an engine that a reader keeps from closing.
type busy struct {
	*mem.Engine
	left chan struct{}
}

func (b busy) Close() error { <-b.left; return b.Engine.Close() }

// A backup may read from a replaced database for minutes. The member has to go on flushing
// meanwhile.
func TestReaderOfAReplacedDatabaseHoldsNothingUp(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		r := newRig(t)
		left := make(chan struct{})
		mc, err := machine.Open(machine.Config{}, busy{mem.New(), left})
		require.NoError(t, err)
		useStores(r.h, images{})
		r.h.retired.add(mc, r.h.now())
		time.Sleep(2 * retireAfter)
		before := r.h.shared.InUse()
		_, err = r.h.ProposeMessage(t.Context(), wire.KindPut, &pb.PutRequest{Key: []byte("k"),
			Value: make([]byte, 1<<19)})
		require.NoError(t, err)
		time.Sleep(time.Second)
		require.Greater(t, r.h.shared.InUse(), before, "the size is measured between two flushes")
		close(left)
		require.NoError(t, r.h.Stop())
	})
}

// An etcd that led may have renewed a lease without the log. So the lease gets its full TTL again.
func TestLeasesOutliveALeadingEtcd(t *testing.T) {
	for _, etcd := range []bool{false, true} {
		inCluster(t, "a b c", func(t *testing.T, l *lan, hs []*Host) {
			l.actAsEtcd(etcd)
			grantLease(t, hs[0], 7, 5)
			time.Sleep(4 * time.Second)
			require.NoError(t, hs[0].MoveLeader(t.Context(), hs[1].MemberID()))
			time.Sleep(3 * time.Second)
			require.Equal(t, etcd, hasLease(hs[1], 7))
			time.Sleep(3 * time.Second)
			require.False(t, hasLease(hs[1], 7))
		})
	}
}

// A snapshot that is being installed when the member stops must not leave its database open.
func TestStopDuringAnInstallation(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		r := prepareRig(t, "a", "b", "c")
		r.start()
		made := &countedImages{}
		useStores(r.h, made)
		cs, me := r.h.View().Cluster.ConfState(), uint64(r.h.MemberID())
		from := cs.Voters[slices.IndexFunc(cs.Voters, func(v uint64) bool { return v != me })]
		release := holdApplier(r.h)
		go func() {
			m := &raftpb.Message{Type: raftpb.MsgSnap.Enum(), From: &from, To: &me,
				Term: new(uint64(2)),
				Snapshot: &raftpb.Snapshot{Metadata: &raftpb.SnapshotMetadata{
					Index: new(uint64(100)), Term: new(uint64(2)), ConfState: cs}}}
			_ = r.h.ProcessSnapshot(context.Background(), m, bytes.NewReader(nil))
		}()
		time.Sleep(time.Second) // the logger waits for the applier
		time.AfterFunc(time.Second, release)
		_ = r.h.Stop()
		require.EqualValues(t, 1, made.opened.Load())
		require.EqualValues(t, 1, made.closed.Load())
	})
}

// countedImages counts the databases that it makes, and those that are closed again.
type countedImages struct {
	images
	opened atomic.Int32
	closed atomic.Int32
}

func (s *countedImages) Receive(
	ctx context.Context, index uint64, _ io.Reader,
) (*machine.Machine, error) {
	e := mem.New()
	b := e.NewBatch()
	b.Set(engine.Meta, []byte("consistent_index"), binary.BigEndian.AppendUint64(nil, index))
	if err := e.Commit(b); err != nil {
		return nil, err
	}
	s.opened.Add(1)
	return machine.Open(machine.Config{}, countedEngine{e, s})
}

type countedEngine struct {
	*mem.Engine
	of *countedImages
}

func (e countedEngine) Close() error { e.of.closed.Add(1); return e.Engine.Close() }

// A member that is alone renews leases without the log. It must not renew one that was just
// revoked.
func TestRenewalRightAfterARevoke(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		r := newRig(t)
		defer func() { require.NoError(t, r.h.Stop()) }()
		for id := range int64(200) {
			grantLease(t, r.h, id+1, 60)
			_, err := renew(t.Context(), r.h, id+1)
			require.NoError(t, err)
			propose(t, r.h, wire.KindLeaseRevoke, &pb.LeaseRevokeRequest{ID: id + 1})
			ttl, err := renew(t.Context(), r.h, id+1)
			require.NoError(t, err)
			require.Zero(t, ttl, "revoked, and renewed")
		}
	})
}

func TestAlarmOfAnotherMemberLeavesNoSpace(t *testing.T) {
	inCluster(t, "a b c", func(t *testing.T, _ *lan, hs []*Host) {
		alarm := &pb.AlarmRequest{Action: pb.AlarmRequest_ACTIVATE, Alarm: pb.AlarmType_NOSPACE,
			MemberID: uint64(hs[0].MemberID())}
		propose(t, hs[1], wire.KindAlarm, alarm)
		put := machine.Request{Kind: wire.KindPut, Body: wire.AppendString(nil, 1, "k"), Cost: 1}
		_, err := hs[1].Submit(t.Context(), put)
		require.ErrorIs(t, err, wire.ErrNoSpace)
		alarm.Action = pb.AlarmRequest_DEACTIVATE
		propose(t, hs[0], wire.KindAlarm, alarm)
		_, err = hs[1].Propose(t.Context(), put)
		require.NoError(t, err, "even if this member lags")
	})
}

// The ID of a removed member is never used again, so the new member needs another one.
func TestURLOfARemovedMemberIsFreeAtOnce(t *testing.T) {
	inCluster(t, "a", func(t *testing.T, _ *lan, hs []*Host) {
		for range 3 {
			m, err := hs[0].AddMember(t.Context(), []string{"http://b:2380"}, cluster.Learner)
			require.NoError(t, err)
			require.NoError(t, hs[0].RemoveMember(t.Context(), m.ID))
			time.Sleep(time.Millisecond)
		}
	})
}
