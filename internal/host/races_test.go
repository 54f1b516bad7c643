package host

import (
	"bytes"
	"context"
	"io"
	"slices"
	"sync"
	"testing"
	"testing/synctest"
	"time"

	"github.com/stretchr/testify/require"
	"go.etcd.io/raft/v3/raftpb"

	"github.com/cairn-kv/cairn/internal/replica"
	"github.com/cairn-kv/cairn/internal/state/cluster"
	"github.com/cairn-kv/cairn/internal/state/machine"
	"github.com/cairn-kv/cairn/internal/storage/engine/mem"
	"github.com/cairn-kv/cairn/internal/storage/vfs/vfstest"
	"github.com/cairn-kv/cairn/internal/wire"
	"github.com/cairn-kv/cairn/test/testtime"
)

// Moments at which two things happen together.

func TestStopDuringAPromotionForAnotherMember(t *testing.T) {
	inCluster(t, "a b c", func(t *testing.T, l *lan, hs []*Host) {
		h := hs[0]
		m, err := h.AddMember(t.Context(), []string{"http://d:2380"}, cluster.Learner)
		require.NoError(t, err)
		l.isolate(h)
		h.transport.(*port).requests.Go(func() {
			_ = h.UpdateMember(context.Background(), m.ID, []string{"http://e:2380"})
		})
		time.Sleep(10 * time.Millisecond)
		hung := time.AfterFunc(time.Hour, func() {
			t.Error("Stop hangs")
			answer(h.shared.Close(ErrStopping, nil))
		})
		_ = h.Stop()
		hung.Stop()
	})
}

// gated are stores whose first Receive waits.
type gated struct {
	images
	once *sync.Once
	gate chan struct{}
}

func (g gated) Receive(ctx context.Context, index uint64, r io.Reader) (*machine.Machine, error) {
	g.once.Do(func() { <-g.gate })
	return g.images.Receive(ctx, index, r)
}

// The first snapshot is complete just when a second one comes, and the loop is busy for a moment.
func TestTwoSnapshotsAtATime(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		r := prepareRig(t, "a", "b", "c")
		r.start()
		defer func() { _ = r.h.Stop() }()
		g := gated{once: new(sync.Once), gate: make(chan struct{})}
		useStores(r.h, g)
		cs, me := r.h.View().Cluster.ConfState(), uint64(r.h.MemberID())
		from := cs.Voters[slices.IndexFunc(cs.Voters, func(v uint64) bool { return v != me })]
		require.NoError(t,
			r.h.Process(t.Context(), &raftpb.Message{Type: raftpb.MsgHeartbeat.Enum(),
				From: &from, To: &me, Term: new(uint64(7)), Commit: new(uint64(0))}))
		send := func(index uint64) {
			m := &raftpb.Message{Type: raftpb.MsgSnap.Enum(), From: &from, To: &me,
				Term: new(uint64(7)),
				Snapshot: &raftpb.Snapshot{Metadata: &raftpb.SnapshotMetadata{
					Index: &index, Term: new(uint64(7)), ConfState: cs}}}
			_ = r.h.ProcessSnapshot(t.Context(), m, bytes.NewReader(nil))
		}
		go send(700)
		synctest.Wait()
		busy := make(chan struct{})
		r.h.loopBox.put(onLoop{func(*replica.Replica) { <-busy }})
		synctest.Wait()
		go send(701)
		synctest.Wait()
		close(g.gate)
		synctest.Wait()
		close(busy)
		time.Sleep(time.Minute)
		require.NoError(t, r.h.Failed())
		require.EqualValues(t, 700, r.h.View().Applied)
	})
}

// The followers' disks are so slow that the leader decides to end a lease while its renewal is on
// its way.
func TestRenewalSlowerThanTheLease(t *testing.T) {
	inCluster(t, "a b c", func(t *testing.T, l *lan, hs []*Host) {
		grantLease(t, hs[0], 7, 2)
		time.Sleep(500 * time.Millisecond)
		for _, h := range hs[1:] {
			l.rigs[uint64(h.MemberID())].fs.Add(vfstest.Rule{Op: vfstest.OpSync, Path: "wal",
				Delay: 3 * time.Second, Times: 1})
		}
		ttl, err := renew(t.Context(), hs[0], 7)
		time.Sleep(500 * time.Millisecond)
		require.False(t, err == nil && ttl > 0 && !hasLease(hs[0], 7),
			"renewed for %d s, gone after 0.5 s", ttl)
	})
}

// A backup is wanted most when the member cannot go on.
func TestBackupOfAFailedMember(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		r := newRig(t)
		defer func() { _ = r.h.Stop() }()
		require.NoError(t, r.put("k", "v"))
		// A member refuses to propose such a command. Only a newer one could put it into the log.
		newer := wire.Command{ID: r.h.shared.NextID(), Kind: 4242}
		require.NoError(t, r.h.shared.Submit(nil, newer.ID, wire.AppendCommand(nil, &newer), 0))
		r.h.log.proposed.raise()
		time.Sleep(time.Second)
		require.ErrorContains(t, r.h.Failed(), "has a kind that this version does not know (4242)")
		records, state, err := r.h.Snapshot(t.Context())
		require.NoError(t, err)
		records.Release()
		require.NotEmpty(t, state.KV.Get("k"))
	})
}

// slowToClose is an engine whose Close waits for the test.
type slowToClose struct {
	*mem.Engine
	closing chan struct{} // closed when Close has begun
	gate    chan struct{} // Close goes on when this is closed
}

func (s slowToClose) Close() error {
	close(s.closing)
	<-s.gate
	return s.Engine.Close()
}

// A database that was received for nothing is closed. In real time, as a mutex would be held.
func TestLoopDoesNotWaitForAClose(t *testing.T) {
	r := newRig(t)
	defer func() { _ = r.h.Stop() }()
	e := slowToClose{mem.New(), make(chan struct{}), make(chan struct{})}
	defer close(e.gate)
	mc, err := machine.Open(machine.Config{}, e)
	require.NoError(t, err)
	useStores(r.h, images{})
	r.h.received.put(1, mc)
	done := make(chan error, 1)
	go func() {
		err := r.h.inRound(context.Background(), func(*replica.Replica) { r.h.discardSnapshot(1) })
		if err == nil {
			<-e.closing
			err = r.put("k", "v")
		}
		done <- err
	}()
	select {
	case err := <-done:
		require.NoError(t, err)
	case <-time.After(testtime.Limit()):
		t.Fatal("expected a put to succeed while the database is being closed")
	}
	require.False(t, r.h.received.has(1))
}

// A disk may stop answering during a write that holds nothing but a commit index. No entry of it
// can show that the others are ahead.
func TestLeaderWhoseDiskHangsAtACommitIndex(t *testing.T) {
	inCluster(t, "a b c", func(t *testing.T, l *lan, hs []*Host) {
		putKey(t, hs[0], "k")
		disk := l.rigs[uint64(hs[0].MemberID())].fs
		disk.Add(vfstest.Rule{Op: vfstest.OpWrite, Path: "wal", Delay: 15 * time.Second, Times: 1})
		time.Sleep(4 * time.Second)
		require.False(t, hs[0].IsLeader())
		putKey(t, nextLeader(hs), "k")
	})
}
