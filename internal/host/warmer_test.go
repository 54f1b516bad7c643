package host

import (
	"fmt"
	"sync"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"
	pb "go.etcd.io/etcd/api/v3/etcdserverpb"

	"github.com/cairn-kv/cairn/internal/state/mvcc"
	"github.com/cairn-kv/cairn/internal/storage/engine"
	"github.com/cairn-kv/cairn/internal/wire"
)

func (s *slowScans) awaitColdRead() {
	time.Sleep(time.Duration(s.coldRead.Load())) // real time: never, only synctest sets it
}

func (e rigEngine) Scan(s engine.Space, lo, hi []byte, fn func(key, value []byte) bool) error {
	if s == engine.Key {
		e.r.scans.awaitColdRead()
	}
	return e.Engine.Scan(s, lo, hi, fn)
}

func (v slowView) Records(n int, key func(int) []byte, fn func([]byte) bool) error {
	v.scans.awaitColdRead()
	return v.View.Records(n, key, fn)
}

const coldKeys, recentBytes = 200, 16 << 10

func coldValue(n int) string { return fmt.Sprintf("%01000d", n) }

// withColdValues runs a member that has only the last few of its values in memory.
func withColdValues(t *testing.T, test func(t *testing.T, r *rig)) {
	synctest.Test(t, func(t *testing.T) {
		r := prepareRig(t, "a")
		r.keyspace = mvcc.Options{Recent: recentBytes, BusyReads: 20}
		r.start()
		defer func() { require.NoError(t, r.h.Stop()) }()
		r.awaitReady()
		for n := range coldKeys {
			require.NoError(t, r.put(fmt.Sprint(n), coldValue(n)))
		}
		require.LessOrEqual(t, r.h.KV().Memory().Values, int64(recentBytes))
		test(t, r)
	})
}

func TestWritesPassTheAnswersThatWaitForColdValues(t *testing.T) {
	withColdValues(t, func(t *testing.T, r *rig) {
		r.scans.coldRead.Store(int64(20 * time.Millisecond))
		swap := func(n int) {
			res, err := r.h.ProposeMessage(t.Context(), wire.KindPut,
				&pb.PutRequest{Key: fmt.Append(nil, n), PrevKv: true})
			if assert.NoError(t, err) {
				assert.Equal(t, coldValue(n), res.Prev.Fields().Value)
			}
		}
		var wg sync.WaitGroup
		began := time.Now()
		for n := range 4 * maxLongAnswers {
			wg.Go(func() { swap(n) })
		}
		time.Sleep(5 * time.Millisecond)
		swap(coldKeys - 1)
		assert.Less(t, time.Since(began), 20*time.Millisecond)
		wg.Wait()
		require.Greater(t, time.Since(began), time.Second)
	})
}

func TestValuesComeBackBesideTheWritesAndLeaveAgain(t *testing.T) {
	withColdValues(t, func(t *testing.T, r *rig) {
		r.scans.coldRead.Store(int64(time.Second))
		kv := r.h.KV()
		for n := range 20 {
			record, err := kv.Load(kv.Get(fmt.Sprint(n)))
			require.NoError(t, err)
			require.Equal(t, coldValue(n), record.Fields().Value)
		}
		synctest.Wait() // the scan waits for the disk
		began := time.Now()
		require.NoError(t, r.put("k", "v"))
		require.Less(t, time.Since(began), 20*time.Millisecond)

		time.Sleep(2 * time.Second)
		require.Greater(t, r.h.KV().Memory().Values, int64(coldKeys*1000))
		time.Sleep(2 * time.Minute)
		require.LessOrEqual(t, r.h.KV().Memory().Values, int64(recentBytes))
	})
}

func TestTheValueOfACompareIsReadWhileItsEntryIsSynced(t *testing.T) {
	withColdValues(t, func(t *testing.T, r *rig) {
		var reads atomic.Int64
		r.onRecord.Store(new(func() { reads.Add(1) }))
		busy := make(chan struct{})
		r.h.applies.put(applyWork{call: func() { <-busy }})
		is := &pb.Compare{Key: []byte("7"), Target: pb.Compare_VALUE,
			TargetUnion: &pb.Compare_Value{Value: []byte(coldValue(7))}}
		var wg sync.WaitGroup
		wg.Go(func() {
			res, err := r.h.ProposeMessage(t.Context(), wire.KindTxn,
				&pb.TxnRequest{Compare: []*pb.Compare{is}})
			if assert.NoError(t, err) {
				assert.True(t, res.Txn.Succeeded)
			}
		})
		synctest.Wait()
		assert.EqualValues(t, 1, reads.Load(), "before the applier has the entry")
		close(busy)
		wg.Wait()
	})
}

// The machine of a halted member may have half of an entry, which a new view would show.
func TestAScanGivesAHaltedMemberNoValues(t *testing.T) {
	withColdValues(t, func(t *testing.T, r *rig) {
		r.scans.coldRead.Store(int64(time.Second))
		kv := r.h.KV()
		for n := range 20 {
			_, err := kv.Load(kv.Get(fmt.Sprint(n)))
			require.NoError(t, err)
		}
		synctest.Wait() // the scan waits for the disk
		r.h.life.halt.Store(&engine.Damage{Cause: assert.AnError})
		before := r.h.View()
		time.Sleep(2 * time.Second)
		require.Same(t, before, r.h.View())
	})
}
