package archive

import (
	"os"
	"strings"
	"testing"
	"time"

	"github.com/stretchr/testify/require"
	pb "go.etcd.io/etcd/api/v3/etcdserverpb"

	"github.com/cairn-kv/cairn/internal/wire"
)

func TestTheLeaderHealsAHole(t *testing.T) {
	// The log has the objects 0 to 12. The leader has not checked the last two yet.
	for lost, within := range map[string]time.Duration{
		"/000000011": time.Minute, "/000000012": time.Minute, "part-": time.Minute,
		"done": time.Minute, "": time.Minute, "/000000002": longestPause,
	} {
		virtual(t, func(t *testing.T, w *world) {
			m := w.leader()
			pass(10 * time.Minute)
			m.work(2)
			w.store.Lose(lost)
			pass(within)
			require.Zero(t, m.Status(), lost)
			require.EqualValues(t, 1, m.Failures(), lost)
			w.requireState(m, w.mustRead(At{}))
			holes, err := w.Holes(t.Context(), w.timelines()[0])
			require.NoError(t, err)
			if lost != "" && lost != "done" {
				require.ErrorContains(t, holes[0].Err, lost)
				require.NotNil(t, holes[0].Until)
			}
		})
	}
}

func TestAHoleIsADelayUntilItIsHealed(t *testing.T) {
	virtual(t, func(t *testing.T, w *world) {
		m := w.leader()
		m.work(3)
		w.store.Lose(logName(m.timeline(), 2))
		w.failCalls("part-")
		next := w.newMember(m.log, 2).start(false)
		m.work(100)
		require.Greater(t, m.Status().Delay, time.Minute)
		require.Error(t, m.Status().Err)
		next.leads.Store(true)
		pass(time.Second)
		require.Greater(t, next.Status().Delay, time.Minute)
	})
}

func TestACommandAsksForABase(t *testing.T) {
	virtual(t, func(t *testing.T, w *world) {
		m := w.leader()
		m.work(3)
		w.flip(logName(m.timeline(), 2)) // no listing shows that
		for range 2 {
			_, err := w.RequestBase(t.Context(), w.timelines()[0])
			require.NoError(t, err)
			w.requireState(m, w.mustRead(At{}))
			for _, all := range []bool{false, true} {
				err = w.Verify(t.Context(), w.timelines()[0], all, Options{}, func(Span) {})
				require.Equal(t, all, err != nil, err)
			}
		}
		pass(time.Minute)
		require.Len(t, w.timelines()[0].Bases, 3)
		m.Stop()
		_, err := w.RequestBase(t.Context(), w.timelines()[0])
		require.ErrorContains(t, err, "no leader has written")
	})
}

func TestAFollowerReadsTheArchive(t *testing.T) {
	virtual(t, func(t *testing.T, w *world) {
		m := w.leader()
		good := w.newMember(m.log, 2).start(false)
		w.Keys = keysOf(t, newKey(t))
		otherKey := w.newMember(m.log, 2).start(false)
		w.Store = newWorld(t).Store
		otherStore := w.newMember(m.log, 2).start(false)
		pass(10 * time.Second)
		require.Equal(t, m.Details().Timelines, good.Details().Timelines)
		require.NoError(t, good.Details().ReadErr)
		require.ErrorIs(t, otherKey.Details().ReadErr, ErrKey)
		require.ErrorContains(t, otherStore.Details().ReadErr, "no timeline of this cluster")

		w.failCalls("")
		m.work(70)
		good.leads.Store(true)
		pass(time.Second)
		require.Greater(t, good.Status().Delay, 70*time.Second, "a new leader knows the delay")
	})
}

func TestTimesAndDelayOutlastARestart(t *testing.T) {
	for _, lost := range []bool{false, true} {
		virtual(t, func(t *testing.T, w *world) {
			m := w.newMember(&raftLog{}, 2)
			m.journal = t.TempDir() + "/journal"
			m.put("k")
			m.start(true).work(3)
			w.failCalls("")
			m.work(journalSlack) // so that the file is rewritten
			m.Stop()
			if lost {
				require.NoError(t, os.Truncate(m.journal, 20))
			}
			m.start(true).work(1)
			delay := m.Status().Delay
			w.store.SetFault(nil)
			m.work(1)
			if lost {
				require.Contains(t, w.refusal(second(44)), "Use --at with rev:5, rev:1006,")
				return
			}
			require.Greater(t, delay, journalSlack*time.Second)
			for _, n := range []int{4, 44, journalSlack} {
				require.EqualValues(t, 2+n, w.mustRead(second(n)).Moment().Revision)
			}
		})
	}
}

// A damaged journal gives its first moments, and never another one.
func FuzzJournal(f *testing.F) {
	var whole []byte
	var want []noted
	for n := range 3 {
		want = append(want, noted{Moment{Time: second(n).Time, Index: uint64(n + 1)}, 2})
		whole = journalLine{Moment: &want[n]}.appendTo(whole)
	}
	f.Add(uint(150), byte(1))
	f.Add(uint(0), byte(0))
	f.Fuzz(func(t *testing.T, at uint, flip byte) {
		data, got := []byte(string(whole)), &moments{list: []noted{}}
		data[at%uint(len(data))] ^= flip
		(&journal{}).read(data, got)
		require.Equal(t, want[:len(got.list)], got.list)
		require.True(t, flip != 0 || len(got.list) == len(want))
	})
}

func TestARevisionHasAllThatPrecedesTheNextOne(t *testing.T) {
	for _, pause := range []time.Duration{0, time.Second} {
		virtual(t, func(t *testing.T, w *world) {
			w.keep = 2 * time.Second // later bases have the same revision
			m := w.leader()
			m.work(1)
			m.command(wire.KindLeaseGrant, &pb.LeaseGrantRequest{ID: 1, TTL: 9})
			m.command(wire.KindDeleteRange, &pb.DeleteRangeRequest{Key: []byte("no such key")})
			pass(pause)
			m.command(wire.KindLeaseGrant, &pb.LeaseGrantRequest{ID: 2, TTL: 9})
			want := w.newMember(m.log.clone(), 2)
			m.command(wire.KindDeleteRange, &pb.DeleteRangeRequest{Key: []byte("first")})
			m.command(wire.KindLeaseGrant, &pb.LeaseGrantRequest{ID: 3, TTL: 9})
			pass(time.Second)
			r := w.mustRead(At{Revision: 3})
			require.Equal(t, 2, r.View().Leases.Len())
			w.requireState(want, r)
			require.NoError(t, r.Advance(t.Context(), At{}, nil))
			w.requireState(m, r)
		})
	}
}

func TestANewKeyAloneRestores(t *testing.T) {
	virtual(t, func(t *testing.T, w *world) {
		w.keep = 3 * time.Minute
		old, next := newKey(t), newKey(t)
		m := w.leader()
		m.work(1)
		plain := m.timeline()
		for _, keys := range [][]string{{old}, {next, old}} {
			m.Stop()
			w.Keys = keysOf(t, strings.Join(keys, ""))
			m.start(true)
			pass(2 * time.Second)
			w.Keys = keysOf(t, keys[0])
			w.requireState(m, w.mustRead(At{}))
		}
		pass(4 * w.keep)
		require.Nil(t, named(w.timelines(), plain))
		require.Empty(t, w.timelines()[0].Faults, "nothing needs the old key any more")
	})
}
