package archive

import (
	"testing"
	"time"

	"github.com/stretchr/testify/require"
)

// leaveGap makes the leader begin a new timeline.
func (m *member) leaveGap() {
	m.put("in the gap")
	m.gone.Store(m.View().Applied)
	m.work(3)
}

// A member that has lost its disk starts again by itself: empty, and with the same flags.
func TestAnEmptiedClusterDoesNotReplaceTheData(t *testing.T) {
	virtual(t, func(t *testing.T, w *world) {
		m := w.leader()
		m.work(3)
		standby := w.follow()
		good := m.head.Load().Timeline
		m.Stop()
		pass(time.Second)
		w.leader().work(10)
		pass(2 * silence)
		require.Regexp(t, "(?s)several timelines.*"+good+".*keys: 4\n", w.refusal(At{}))
		_, err := w.Promote(t.Context(), true)
		require.ErrorContains(t, err, "several timelines")
		_, err = (&Archive{Store: w.store, Only: good}).Promote(t.Context(), false)
		require.NoError(t, err)
		_, err = standby.wait()
		require.NoError(t, err)
		w.requireState(m, standby.Reader)
	})
}

func TestACopyThatOutlivesTheClusterIsNotTheLatest(t *testing.T) {
	virtual(t, func(t *testing.T, w *world) {
		m := w.leader()
		m.work(1)
		drill := w.newMember(m.log.clone(), 2)
		drill.id = 0xd
		for range 5 {
			drill.put("a higher revision")
		}
		drill.start(true)
		m.work(2)
		m.Stop()
		pass(2 * silence)
		require.Contains(t, w.refusal(At{}), "several timelines have latest")
	})
}

func TestNewerWritesWithoutABaseAreNotPassedOver(t *testing.T) {
	virtual(t, func(t *testing.T, w *world) {
		m := w.leader()
		m.work(1)
		old := m.head.Load().Timeline
		w.failCalls("part-")
		m.leaveGap()
		m.Stop()
		w.store.SetFault(nil)
		for _, at := range []At{{}, second(4)} {
			require.Contains(t, w.refusal(at), "has no base yet")
			require.Contains(t, w.refusal(at), "mem/"+old)
		}
		require.EqualValues(t, 3, w.mustRead(At{Revision: 3}).Moment().Revision)
		w.Only = old
		require.EqualValues(t, 3, w.mustRead(At{}).Moment().Revision)
	})
}

// Each member has made a key of its own, and leadership returns to the first one.
func TestNewerWritesUnderAnotherKeyAreNotPassedOver(t *testing.T) {
	virtual(t, func(t *testing.T, w *world) {
		log, first, other := &raftLog{}, keysOf(t, newKey(t)), keysOf(t, newKey(t))
		for _, w.Keys = range []Keys{first, other, first} {
			m := w.newMember(log, 2)
			m.put("k")
			m.start(true).work(1)
			m.Stop()
		}
		for _, w.Keys = range []Keys{first, other} {
			require.Contains(t, w.refusal(At{}), "may be newer")
		}
	})
}
