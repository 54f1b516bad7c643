package archive

import (
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/cairn-kv/cairn/internal/state/history"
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
