package archive

import (
	"testing"
	"time"

	"github.com/stretchr/testify/require"
	pb "go.etcd.io/etcd/api/v3/etcdserverpb"

	"github.com/cairn-kv/cairn/internal/state/history"
	"github.com/cairn-kv/cairn/internal/wire"
)

func TestThePromotionOfACloneOfADiskHoldsOnlyTheClone(t *testing.T) {
	for _, forced := range []bool{true, false} {
		virtual(t, func(t *testing.T, w *world) {
			m := w.leader()
			m.work(2)
			clone := w.newMember(m.log.clone(), 2)
			if forced {
				at := history.Mark{Index: 4, Sum: 9}
				clone.log.history = m.History().Begin(history.Forced, at, 4)
			}
			m.work(2)
			clone.put("of the clone")
			clone.start(true).work(5)
			clone.Stop()
			w.Only = clone.timeline()
			_, err := w.Promote(t.Context(), true)
			require.NoError(t, err)
			require.Nil(t, m.readPromotion(), "forced: %v", forced)
			require.False(t, clone.readPromotion().Outlived)
		})
	}
}

func TestARehearsalLeavesNothingBehind(t *testing.T) {
	virtual(t, func(t *testing.T, w *world) {
		m := w.leader()
		m.work(2)
		m.leaveGap()
		revisions := map[At]int64{second(1): 3}
		for i := range 8 {
			if i < 4 {
				m.work(1)
			}
			pass(time.Second)
			revision := m.View().KV.Rev()
			revisions[At{Time: now()}], revisions[At{Revision: revision}] = revision, revision
		}
		restoresThePast := func() {
			t.Helper()
			for at, revision := range revisions {
				require.Equal(t, revision, w.mustRead(at).Moment().Revision, at)
			}
		}
		restoresThePast()
		pass(time.Second)
		standby := m.restored()
		ended, err := w.Promote(t.Context(), true)
		require.NoError(t, err)
		standby.start(true)
		pass(5 * silence)
		require.False(t, m.Promotion().Over, "an idle rival still runs")
		standby.Stop()
		pass(3 * time.Minute)
		require.True(t, m.Promotion().Over)
		restoresThePast()

		standby.start(true)
		pass(longestPause + time.Second)
		require.False(t, m.Promotion().Over, "the rival has returned")
		standby.Stop()
		w.retire(ended.Name)
		w.retire(standby.timeline())
		restoresThePast()
	})
}

func TestARetiredTimelineKeepsOnlyWhatALiveOneHasInherited(t *testing.T) {
	virtual(t, func(t *testing.T, w *world) {
		old := w.leader()
		old.work(3)
		m := old.restored()
		old.work(9)
		old.Stop()
		m.start(true).work(1)
		m.Stop()
		w.retire(old.timeline())
		require.EqualValues(t, 4, w.mustRead(second(2)).Moment().Revision)
		for _, givenUp := range []At{second(8), {Revision: 10}} {
			require.Contains(t, w.refusal(givenUp), "does not have")
		}
		w.retire(m.timeline())
		require.Contains(t, w.refusal(second(2)), "does not have")
	})
}

func TestASecondPromotionSparesTheNewCluster(t *testing.T) {
	virtual(t, func(t *testing.T, w *world) {
		old := w.leader()
		old.work(3)
		old.Stop()
		_, err := w.Promote(t.Context(), true)
		require.NoError(t, err)
		next := old.restored().start(true)
		pass(10 * time.Second)
		for range 3 {
			_, err = w.Promote(t.Context(), true)
			require.ErrorContains(t, err, "promoted already")
		}
		require.Nil(t, next.readPromotion())
		next.Stop()
		ended, err := w.Promote(t.Context(), true)
		require.NoError(t, err, "a failback")
		require.Equal(t, next.timeline(), ended.Name)
	})
}

// promoteTimeline ends the timeline of a member by its name, as a fork requires.
func (m *member) promoteTimeline() *Timeline {
	a := m.w.reopened()
	a.Only = m.timeline()
	ended, err := a.Promote(m.w.Context(), true)
	require.NoError(m.w, err)
	return ended
}

// rehearse promotes a standby beside the member, and returns it.
func (m *member) rehearse() *member {
	m.work(3)
	standby := m.restored()
	m.promoteTimeline()
	standby.start(true)
	m.work(10)
	return standby
}

func TestAPastRehearsalHidesNoLaterPromotion(t *testing.T) {
	for _, down := range []bool{true, false} {
		virtual(t, func(t *testing.T, w *world) {
			m := w.leader()
			standby := m.rehearse()
			standby.Stop()
			pass(2 * silence)
			require.True(t, m.Promotion().Over)
			if down {
				m.Stop()
			}
			ended := m.promoteTimeline()
			w.failCalls(standby.timeline())
			if down {
				require.ErrorIs(t, m.ReadPromotionAtStart(t.Context()), errDown)
			} else {
				pass(2 * longestPause)
			}
			require.Equal(t, ended.Name, m.Promotion().Timeline)
			require.Equal(t, !down, m.Promotion().Outlived)
		})
	}
}

func TestAPastRehearsalHidesNoEarlierRivalThatRuns(t *testing.T) {
	virtual(t, func(t *testing.T, w *world) {
		m := w.leader()
		forgotten := m.rehearse()
		m.rehearse().Stop()
		pass(2 * silence)
		require.False(t, m.readPromotion().Over)
		require.Contains(t, m.Promotion().Rivals, forgotten.timeline())
	})
}

func TestAFailoverHoldsWhileTheNewClusterIsDown(t *testing.T) {
	virtual(t, func(t *testing.T, w *world) {
		old := w.leader()
		old.work(3)
		old.Stop()
		name := old.promoteTimeline().Name
		pass(day)
		require.Equal(t, &Promotion{Timeline: name, Rivals: []string{name}}, old.readPromotion())
	})
}

func TestAnOlderDiskDoesNotEscapeAPromotion(t *testing.T) {
	virtual(t, func(t *testing.T, w *world) {
		m := w.leader()
		m.work(3)
		older := w.newMember(m.log.clone(), 2)
		m.leaveGap()
		m.work(3)
		m.Stop()
		require.Len(t, w.timelines(), 2)
		name := m.promoteTimeline().Name
		older.put("after its start")
		require.Equal(t, &Promotion{Timeline: name, Rivals: []string{name}},
			older.start(false).readPromotion())
	})
}

func TestPromotedStandbysCanRehearseByNameOrAfterADay(t *testing.T) {
	for _, byName := range []bool{true, false} {
		virtual(t, func(t *testing.T, w *world) {
			old := w.leader()
			old.work(3)
			old.Stop()
			old.promoteTimeline()
			if !byName {
				pass(day)
			}
			next := old.restored().start(true)
			pass(10 * time.Second)
			name := next.timeline()
			if byName {
				w.Only = name
			}
			ended, err := w.Promote(t.Context(), true)
			require.NoError(t, err)
			require.Equal(t, name, ended.Name)
		})
	}
}

func TestARetirementGivesUpWritesWithoutARevision(t *testing.T) {
	virtual(t, func(t *testing.T, w *world) {
		old := w.leader()
		old.work(3)
		m := old.restored()
		old.command(wire.KindAuthRoleAdd, &pb.AuthRoleAddRequest{Name: "given up"})
		pass(9 * time.Second)
		old.work(1)
		old.Stop()
		m.start(true).work(1)
		w.retire(old.timeline())
		require.Contains(t, w.refusal(second(8)), "does not have")
	})
}
