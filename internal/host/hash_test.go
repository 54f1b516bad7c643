package host

import (
	"context"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"
	pb "go.etcd.io/etcd/api/v3/etcdserverpb"

	"github.com/cairn-kv/cairn/internal/replica"
	"github.com/cairn-kv/cairn/internal/replica/integrity"
	"github.com/cairn-kv/cairn/internal/storage/engine"
	"github.com/cairn-kv/cairn/internal/wire"
)

// slowScans counts the scans of a rig's views, and makes its database seem large.
type slowScans struct {
	begun    atomic.Int64
	large    atomic.Bool  // the database has 100 GiB, and a scan takes a minute
	slowGets atomic.Bool  // a read of one record takes a minute
	coldRead atomic.Int64 // the time that a pass or a scan for evicted values takes
	files    slowFiles
}

type slowView struct {
	engine.View
	scans *slowScans
}

func (e rigEngine) View() engine.View { return slowView{e.Engine.View(), &e.r.scans} }

func (e rigEngine) Size() engine.Sizes {
	if e.r.scans.large.Load() {
		return engine.Sizes{Total: 100 << 30, InUse: 100 << 30}
	}
	s := e.Engine.Size()
	s.InUse += e.r.live.Load() + e.r.dead.Load()
	return s
}

func (v slowView) Scan(s engine.Space, lo, hi []byte, fn func(key, value []byte) bool) error {
	if v.scans.begun.Add(1); v.scans.large.Load() {
		time.Sleep(time.Minute) // real time: never, only tests in synctest set the flag
	}
	return v.View.Scan(s, lo, hi, fn)
}

func (v slowView) Get(s engine.Space, key []byte) ([]byte, bool, error) {
	if v.scans.slowGets.Load() {
		time.Sleep(time.Minute) // real time: never, only tests in synctest set the flag
	}
	return v.View.Get(s, key)
}

func (l *lan) scans(h *Host) *slowScans { return &l.rigs[uint64(h.MemberID())].scans }

// withData runs f with three members that have a key and can ask each other.
func withData(t *testing.T, f func(t *testing.T, l *lan, hs []*Host)) {
	inCluster(t, "a b c", func(t *testing.T, l *lan, hs []*Host) {
		for _, h := range hs {
			askThrough(t, h, lanOthers{l})
		}
		putKey(t, hs[0], "k")
		time.Sleep(5 * time.Second) // the leader can now learn and set the version
		f(t, l, hs)
	})
}

func compareData(t *testing.T, h *Host) error {
	_, err := h.request(t.Context(), func(r *replica.Replica, t *replica.Ticket) {
		r.CompareData(h.now(), t)
	})
	return err
}

func putAndCompact(t *testing.T, h *Host) {
	putKey(t, h, "k")
	propose(t, h, wire.KindCompaction, &pb.CompactionRequest{Revision: h.KV().Rev()})
	time.Sleep(time.Second)
}

func TestScanIsPacedAndEndsWithItsCaller(t *testing.T) {
	withData(t, func(t *testing.T, _ *lan, hs []*Host) {
		ctx, cancel := context.WithTimeout(t.Context(), 50*time.Millisecond)
		defer cancel()
		pieces := 0
		err := hs[0].Scan(ctx, slowPieces{}, func(v engine.View) error {
			return v.Scan(engine.Key, nil, nil, func(_, _ []byte) bool {
				hs[0].reads.Add(1)
				pieces++
				return true
			})
		})
		require.Equal(t, context.DeadlineExceeded, err)
		require.InDelta(t, 25, pieces, 2)
	})
}

func TestHashesWaitForEachOther(t *testing.T) {
	withData(t, func(t *testing.T, l *lan, hs []*Host) {
		scans := l.scans(hs[0])
		scans.large.Store(true)
		scans.begun.Store(0)
		ctx, cancel := context.WithTimeout(t.Context(), time.Second)
		defer cancel()
		var wg sync.WaitGroup
		for range 10 {
			wg.Go(func() { _, _ = hs[0].HashKV(ctx, 0) })
		}
		wg.Wait()
		require.EqualValues(t, maxScans, scans.begun.Load())
	})
}

func TestNoScanForALostCompactionHash(t *testing.T) {
	withData(t, func(t *testing.T, l *lan, hs []*Host) {
		putAndCompact(t, hs[0])
		h, rev := hs[1], hs[1].KV().Rev()
		l.scans(h).begun.Store(0)
		_, err := h.HashAfter(t.Context(), rev, new(int64(-1)))
		require.NoError(t, err)
		require.Zero(t, l.scans(h).begun.Load())

		for range 10 {
			putAndCompact(t, hs[0])
		}
		l.scans(h).begun.Store(0)
		_, err = h.HashAfter(t.Context(), rev, new(int64(-1)))
		require.Equal(t, wire.ErrCompacted, err)
		require.Zero(t, l.scans(h).begun.Load())
	})
}

// The stored hash of the compaction has the same revision, and is not the one that is needed.
func TestComparisonAtTheCompactedRevision(t *testing.T) {
	withData(t, func(t *testing.T, _ *lan, hs []*Host) {
		putAndCompact(t, hs[0])
		rev := hs[1].KV().Rev()
		hash, err := hs[1].HashAfter(t.Context(), rev, &rev)
		require.NoError(t, err)
		require.Equal(t, rev, hash.CompactRev)
		require.NoError(t, compareData(t, hs[1]))
	})
}

// The third comparison waits for a minute, and a compaction comes meanwhile.
func TestLongComparisonsOutliveACompaction(t *testing.T) {
	withData(t, func(t *testing.T, l *lan, hs []*Host) {
		for _, h := range hs {
			l.scans(h).large.Store(true)
			h.space.measure()
		}
		began := time.Now()
		var wg sync.WaitGroup
		for _, h := range hs {
			wg.Go(func() { assert.NoError(t, compareData(t, h)) })
			time.Sleep(time.Second)
		}
		putAndCompact(t, hs[0])
		wg.Wait()
		require.Less(t, time.Since(began), 130*time.Second)
	})
}

func TestComparisonWithAMemberThatIsBehind(t *testing.T) {
	withData(t, func(t *testing.T, l *lan, hs []*Host) {
		l.isolate(hs[2])
		putKey(t, hs[0], "k")
		time.Sleep(10 * time.Millisecond)
		l.scans(hs[2]).begun.Store(0)
		time.AfterFunc(200*time.Millisecond, func() { l.keep(nil) })
		require.NoError(t, compareData(t, hs[0]))
		require.EqualValues(t, 1, l.scans(hs[2]).begun.Load())
	})
}

func TestOvertakenComparisonBeginsAgain(t *testing.T) {
	withData(t, func(t *testing.T, _ *lan, hs []*Host) {
		time.AfterFunc(2*time.Second, holdApplier(hs[1]))
		putAndCompact(t, hs[0])
		require.NoError(t, compareData(t, hs[1]))
	})
}

func TestSilenceIsNoAgreement(t *testing.T) {
	inCluster(t, "a b c", func(t *testing.T, _ *lan, hs []*Host) {
		require.Equal(t, integrity.ErrNotCompared, compareData(t, hs[0]))
		putKey(t, hs[0], "k")
		require.Equal(t, integrity.ErrNotCompared, compareData(t, hs[0]))
	})
}
