package host

import (
	"context"
	"strconv"
	"sync/atomic"
	"syscall"
	"testing"
	"testing/synctest"
	"time"

	"github.com/stretchr/testify/require"
	pb "go.etcd.io/etcd/api/v3/etcdserverpb"
	"go.etcd.io/raft/v3/raftpb"

	"github.com/cairn-kv/cairn/internal/state/machine"
	"github.com/cairn-kv/cairn/internal/storage/engine"
	"github.com/cairn-kv/cairn/internal/storage/vfs/vfstest"
	"github.com/cairn-kv/cairn/internal/wire"
)

// relievedWithin is how long a borrower that hangs can keep its inputs waiting.
const relievedWithin = 100*time.Millisecond + maxLoan

func (e rigEngine) Commit(b engine.Batch) error {
	if f := e.r.onCommit.Load(); f != nil {
		(*f)()
	}
	return e.Engine.Commit(b)
}

// stallEngine makes the commits of the engine wait until release is called.
func (r *rig) stallEngine() (release func()) {
	gate := make(chan struct{})
	r.onCommit.Store(new(func() { <-gate }))
	return func() { close(gate) }
}

// hangDisk does the same with the syncs of the log.
func (r *rig) hangDisk() (release func()) {
	gate := make(chan struct{})
	r.fs.Sleep(func(time.Duration) { <-gate })
	r.fs.Add(vfstest.Rule{Op: vfstest.OpSync, Path: "wal", Delay: 1})
	return func() { close(gate) }
}

func (l *lan) rigOf(h *Host) *rig { return l.rigs[uint64(h.MemberID())] }

// isLent reports whether a borrower has the duty, and still has its own inputs to look after.
func (d *duty) isLent() bool {
	d.mu.Lock()
	defer d.mu.Unlock()
	return d.relieve != nil
}

// submitPut does not wait for the effect.
func submitPut(t *testing.T, h *Host) machine.Pending {
	p, err := h.Submit(context.Background(), machine.Request{Kind: wire.KindPut,
		Body: []byte("\x0a\x01k")})
	require.NoError(t, err)
	return p
}

// countResponses counts the responses to heartbeats that leave a member.
func (l *lan) countResponses(h *Host) *atomic.Int64 {
	var n atomic.Int64
	l.keep(func(m *raftpb.Message) bool {
		if m.GetFrom() == uint64(h.MemberID()) && m.GetType() == raftpb.MsgHeartbeatResp {
			n.Add(1)
		}
		return false
	})
	return &n
}

func TestReadersWriteAndApplyALonePut(t *testing.T) {
	inCluster(t, "a b c", func(t *testing.T, l *lan, hs []*Host) {
		var writes, applies atomic.Int64
		for _, h := range hs {
			r := l.rigOf(h)
			count := func(n *atomic.Int64, d *duty) {
				if d.isLent() {
					n.Add(1)
				}
			}
			r.onCommit.Store(new(func() { count(&applies, h.applier.duty) }))
			r.fs.Sleep(func(time.Duration) { count(&writes, h.log.duty) })
			r.fs.Add(vfstest.Rule{Op: vfstest.OpSync, Path: "wal", Delay: 1})
		}
		time.Sleep(time.Millisecond) // away from the ticks
		putKey(t, hs[0], "k")
		time.Sleep(time.Millisecond)
		require.EqualValues(t, 2, writes.Load(), "of the followers")
		require.EqualValues(t, 3, applies.Load())
	})
}

func TestAStalledEngineOfAFollowerStopsNeitherHeartbeatsNorItsLog(t *testing.T) {
	inCluster(t, "a b", func(t *testing.T, l *lan, hs []*Host) {
		leader, follower, term := hs[0], hs[1], hs[0].Term()
		release := l.rigOf(follower).stallEngine()
		responses := l.countResponses(follower)
		time.Sleep(time.Millisecond)
		began := time.Now()
		putKey(t, leader, "first")
		time.Sleep(time.Millisecond)
		require.True(t, follower.applier.duty.isLent(), "the reader of entries hangs")

		putKey(t, leader, "second") // each write needs the follower's log
		require.LessOrEqual(t, time.Since(began), relievedWithin+time.Millisecond)
		for i := range 100 {
			before := time.Now()
			putKey(t, leader, strconv.Itoa(i))
			require.Less(t, time.Since(before), time.Millisecond)
		}
		time.Sleep(3*time.Second - time.Since(began))
		require.GreaterOrEqual(t, responses.Load(), int64(30))

		release()
		require.NoError(t, follower.Read(t.Context()))
		require.Equal(t, leader.KV().Rev(), follower.KV().Rev())
		require.Equal(t, term, follower.Term())
	})
}

func TestAStalledEngineOfTheLeaderStopsNeitherHeartbeatsNorTheClientsOfAFollower(t *testing.T) {
	inCluster(t, "a b", func(t *testing.T, l *lan, hs []*Host) {
		leader, follower, term := hs[0], hs[1], hs[0].Term()
		release := l.rigOf(leader).stallEngine()
		responses := l.countResponses(follower)
		time.Sleep(time.Millisecond)
		began := time.Now()
		putKey(t, follower, "first")
		require.True(t, leader.applier.duty.isLent(), "the only reader of responses hangs")

		putKey(t, follower, "second")
		require.LessOrEqual(t, time.Since(began), relievedWithin+2*time.Millisecond)
		for i := range 100 {
			before := time.Now()
			putKey(t, follower, strconv.Itoa(i))
			require.NoError(t, follower.Read(t.Context()))
			require.Less(t, time.Since(before), 5*time.Millisecond)
		}
		time.Sleep(2*time.Second - time.Since(began))
		require.GreaterOrEqual(t, responses.Load(), int64(20))
		require.True(t, leader.IsLeader())
		require.Equal(t, term, leader.Term())

		release()
		require.NoError(t, leader.Read(t.Context()))
		require.Equal(t, follower.KV().Rev(), leader.KV().Rev())
	})
}

func TestAStalledEngineOfTheOnlyMemberDoesNotStopItsLog(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		r := newRig(t)
		defer func() { require.NoError(t, r.h.Stop()) }()
		time.Sleep(5*time.Second + time.Millisecond)
		release := r.stallEngine()
		first := submitPut(t, r.h)
		synctest.Wait()
		require.True(t, r.h.applier.duty.isLent(), "the goroutine of the log hangs")

		committed, second := r.h.shared.Committed(), submitPut(t, r.h)
		time.Sleep(relievedWithin)
		require.Equal(t, committed+1, r.h.shared.Committed())

		release()
		for i, p := range []machine.Pending{first, second} {
			result, err := p.Wait()
			require.NoError(t, err)
			require.EqualValues(t, 2+i, result.Rev)
		}
	})
}

func TestAHungDiskOfAFollowerStopsNeitherHeartbeatsNorItsStream(t *testing.T) {
	inCluster(t, "a b c", func(t *testing.T, l *lan, hs []*Host) {
		leader, follower, term := hs[0], hs[1], hs[0].Term()
		release := l.rigOf(follower).hangDisk()
		responses := l.countResponses(follower)
		time.Sleep(time.Millisecond)
		began, applied := time.Now(), follower.View().Applied
		for i := range 100 {
			putKey(t, leader, strconv.Itoa(i))
			require.True(t, i > 0 || follower.log.duty.isLent(), "the reader of entries hangs")
		}
		require.Less(t, time.Since(began), 100*time.Millisecond)

		// Only the stream of entries tells of commits that this member has not acknowledged.
		time.Sleep(relievedWithin)
		require.Equal(t, leader.shared.Committed(), follower.shared.Committed())
		time.Sleep(3*time.Second - time.Since(began))
		require.GreaterOrEqual(t, responses.Load(), int64(30))
		require.Equal(t, applied, follower.View().Applied, "nothing is durable")
		require.Greater(t, follower.LogWaiting(), 2*time.Second)

		release()
		time.Sleep(time.Second)
		require.Equal(t, leader.KV().Rev(), follower.KV().Rev())
		require.Equal(t, term, follower.Term())
	})
}

func TestASlowDiskIsLeftToTheLogUntilItIsQuickAgain(t *testing.T) {
	inCluster(t, "a b", func(t *testing.T, l *lan, hs []*Host) {
		r, log := l.rigOf(hs[1]), hs[1].log.duty
		var lent atomic.Bool
		var syncTime atomic.Int64
		r.fs.Sleep(func(time.Duration) {
			lent.Store(log.isLent())
			time.Sleep(time.Duration(syncTime.Load()))
		})
		r.fs.Add(vfstest.Rule{Op: vfstest.OpSync, Path: "wal", Delay: 1})
		for _, took := range []time.Duration{5 * time.Millisecond, 200 * time.Microsecond} {
			syncTime.Store(int64(took))
			for range 20 {
				putKey(t, hs[0], "k")
			}
			require.Equal(t, took < maxQuickStep, lent.Load(), took)
		}
	})
}

func TestAFailureOfABorrowedWriteEndsTheWriting(t *testing.T) {
	inCluster(t, "a b c", func(t *testing.T, l *lan, hs []*Host) {
		r := l.rigOf(hs[1])
		r.fs.Add(vfstest.Rule{Op: vfstest.OpSync, Path: "wal", Times: 1, Err: syscall.EIO})
		applied := r.h.View().Applied
		for range 3 {
			putKey(t, hs[0], "k")
			time.Sleep(time.Second)
		}
		require.ErrorContains(t, r.h.Failed(), "the log cannot be written")
		require.Equal(t, applied, r.h.View().Applied)
	})
}

func TestStopWaitsForABorrower(t *testing.T) {
	for _, hang := range []func(*rig) func(){(*rig).hangDisk, (*rig).stallEngine} {
		inCluster(t, "a b c", func(t *testing.T, l *lan, hs []*Host) {
			release := hang(l.rigOf(hs[1]))
			time.Sleep(time.Millisecond)
			putKey(t, hs[0], "k")
			time.Sleep(time.Millisecond)
			require.True(t, hs[1].log.duty.isLent() || hs[1].applier.duty.isLent())

			stopped := make(chan error, 1)
			go func() { stopped <- hs[1].Stop() }()
			time.Sleep(time.Second)
			require.Empty(t, stopped, "it would close the files under the borrower")
			release()
			require.NoError(t, <-stopped)
		})
	}
}

func TestABorrowedApplyStartsItsCompaction(t *testing.T) {
	inCluster(t, "a b c", func(t *testing.T, _ *lan, hs []*Host) {
		for range 3 {
			putKey(t, hs[0], "k")
		}
		time.Sleep(5*time.Second + time.Millisecond) // the upkeep of the index ends
		propose(t, hs[0], wire.KindCompaction, &pb.CompactionRequest{Revision: 3})
		time.Sleep(20 * time.Millisecond)
		for _, h := range hs {
			require.EqualValues(t, 3, h.compactions.finished.at.Load())
		}
	})
}

func TestTheWriteOfAReaderThatHangsInAnApplyGoesToTheLog(t *testing.T) {
	inCluster(t, "a b", func(t *testing.T, l *lan, hs []*Host) {
		// So the second entry and the commit of the first one come in one message.
		l.keep(func(m *raftpb.Message) bool {
			return m.GetType() == raftpb.MsgApp && len(m.GetEntries()) == 0
		})
		time.Sleep(time.Millisecond)
		putKey(t, hs[0], "first")
		defer l.rigOf(hs[1]).stallEngine()()
		committed := hs[0].shared.Committed()
		submitPut(t, hs[0])
		time.Sleep(time.Millisecond)
		require.True(t, hs[1].applier.duty.isLent(), "the reader of entries hangs")
		require.Equal(t, committed, hs[0].shared.Committed())

		time.Sleep(relievedWithin)
		require.Equal(t, committed+1, hs[0].shared.Committed())
	})
}

func TestARelievedReaderAcknowledgesItsWriteOnceItIsSynced(t *testing.T) {
	inCluster(t, "a b", func(t *testing.T, l *lan, hs []*Host) {
		release := l.rigOf(hs[1]).hangDisk()
		time.Sleep(time.Millisecond)
		committed := hs[0].shared.Committed()
		submitPut(t, hs[0])
		time.Sleep(time.Millisecond)
		lent := hs[1].log.duty.isLent()
		// A further message would wake the goroutine of the log, which runs a round, too.
		l.keep(func(m *raftpb.Message) bool { return m.GetType() == raftpb.MsgApp })
		time.Sleep(250 * time.Millisecond) // between two ticks
		before := hs[0].shared.Committed()
		release()
		require.True(t, lent, "the reader of entries hangs")
		require.Equal(t, committed, before, "an entry is acknowledged before its sync")

		time.Sleep(time.Millisecond)
		require.Equal(t, committed+1, hs[0].shared.Committed())
	})
}

func TestABatchThatIsTooLargeToLendWaitsForNoTick(t *testing.T) {
	inCluster(t, "a b", func(t *testing.T, _ *lan, hs []*Host) {
		time.Sleep(5*time.Second + time.Millisecond) // the upkeep of the index ends
		began := time.Now()
		propose(t, hs[0], wire.KindPut,
			&pb.PutRequest{Key: []byte("k"), Value: make([]byte, maxSmallBytes)})
		require.Less(t, time.Since(began), time.Millisecond)
		time.Sleep(time.Millisecond)
		require.Equal(t, hs[0].KV().Rev(), hs[1].KV().Rev())
	})
}
