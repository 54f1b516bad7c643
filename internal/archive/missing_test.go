package archive

import (
	"os"
	"path/filepath"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/cairn-kv/cairn/internal/state/history"
	"github.com/cairn-kv/cairn/internal/storage/objects"
)

// leaderWithJournal is leader for a member that remembers across a restart.
func (w *world) leaderWithJournal() *member {
	m := w.newMember(&raftLog{history: &history.History{Kind: history.Founded}}, 2)
	m.journal = filepath.Join(w.TempDir(), "journal")
	m.put("first")
	return m.start(true)
}

func (w *world) requireWaiting(m *member) {
	require.True(w, m.Missing())
	require.ErrorContains(w, m.Status().Err, "lacks the timeline")
	require.ErrorContains(w, w.CheckAwaited(w.Context()), "cairn archive base")
}

func (w *world) requireWell(m *member) {
	require.False(w, m.Missing())
	require.NoError(w, m.Status().Err)
	require.NoError(w, w.CheckAwaited(w.Context()))
	w.requireState(m, w.mustRead(At{}))
}

func TestAMemberWaitsForAnArchiveThatIsNotMounted(t *testing.T) {
	virtual(t, func(t *testing.T, w *world) {
		m := w.leaderWithJournal()
		m.work(3)
		m.Stop()
		mounted := w.Store
		w.Store = newWorld(t).Store
		for range 2 { // a start without the archive must not make the member forget it
			m.start(true).work(70)
			w.requireWaiting(m)
			require.Empty(t, w.timelines())
			require.Greater(t, m.Status().Delay, time.Minute)
			m.Stop()
		}

		w.Store = mounted
		m.start(true).work(2)
		w.requireWell(m)
		require.Len(t, w.timelines(), 1, "the log has no gap")
	})
}

func TestAMemberRemembersTheArchiveThatItSawAtItsStop(t *testing.T) {
	virtual(t, func(t *testing.T, w *world) {
		m := w.leader()
		m.work(3)
		m.Stop()
		follower := w.newMember(m.log, 2)
		follower.journal = filepath.Join(t.TempDir(), "journal")
		follower.leaderless.Store(true)
		follower.start(false).Stop()

		w.Store = newWorld(t).Store
		follower.leaderless.Store(false)
		follower.start(true).work(5)
		w.requireWaiting(follower)
	})
}

func TestAnUnmountBelowARunningLeader(t *testing.T) {
	virtual(t, func(t *testing.T, w *world) {
		dir := filepath.Join(t.TempDir(), "archive")
		w.Store = objects.Dir(dir)
		m := w.leader()
		m.work(3)
		require.NoError(t, os.Rename(dir, dir+".away"))
		m.work(70)
		w.requireWaiting(m)
		require.Empty(t, w.timelines())

		require.NoError(t, os.RemoveAll(dir))
		require.NoError(t, os.Rename(dir+".away", dir))
		m.work(5)
		w.requireWell(m)
		require.Len(t, w.timelines(), 1)
	})
}

func TestACommandGivesUpALostArchive(t *testing.T) {
	virtual(t, func(t *testing.T, w *world) {
		m := w.leaderWithJournal()
		follower := w.newMember(m.log, 2).start(false)
		m.work(5)
		m.Stop()
		lost := m.timeline()
		w.store.Lose("")
		pass(time.Minute)
		require.True(t, follower.Missing())
		follower.leads.Store(true) // it has never written the archive, but it has read it
		pass(5 * time.Second)
		w.requireWaiting(follower)

		begun, err := w.GiveUp(t.Context(), lost)
		require.NoError(t, err)
		_, err = w.RequestBase(t.Context(), begun)
		require.NoError(t, err)
		w.requireWell(follower)
		follower.Stop()
		m.start(true).work(2)
		w.requireWell(m)
		_, markers, err := w.top(t.Context())
		require.NoError(t, err)
		require.Subset(t, []string{objects.ProbeName}, markers)
	})
}

func TestAMarkerWithoutALeaderGoes(t *testing.T) {
	virtual(t, func(t *testing.T, w *world) {
		const lost = "20261201T080000Z-c1"
		require.NoError(t, w.createMarker(t.Context(), missingMarker+lost))
		_, err := w.GiveUp(t.Context(), lost)
		require.ErrorContains(t, err, "no leader has written")
		require.Empty(t, w.store.Objects)
	})
}

func TestWhenAnArchiveIsMissing(t *testing.T) {
	const older, own, later = "20260101T000000Z-c1", "20260202T000000Z-c1", "20260303T000000Z-c1"
	seen := sighting{"s3://b/p", own}
	require.True(t, seen.isMissingFrom(placeOf("s3://b/p/"), 0xc1, nil))
	require.True(t, seen.isMissingFrom(seen.Place, 0xc1, []string{older, "20260303T000000Z-c2"}))
	require.False(t, seen.isMissingFrom(seen.Place, 0xc1, []string{own}))
	require.False(t, seen.isMissingFrom(seen.Place, 0xc1, []string{later}))
	require.False(t, seen.isMissingFrom("s3://b/other", 0xc1, nil))
	require.False(t, seen.isMissingFrom(seen.Place, 0xc2, nil))
	require.False(t, sighting{}.isMissingFrom(seen.Place, 0xc1, nil))

	t.Chdir(t.TempDir())
	require.Equal(t, placeOf("archive/"), placeOf("file://"+placeOf("./archive")))
}

// A listing skips a timeline that is older than a day, unless it finds no name at all.
func TestAnUnmountHidesAnOldTimeline(t *testing.T) {
	virtual(t, func(t *testing.T, w *world) {
		w.store.Objects["lost+found"] = []byte("of the disk below")
		m := w.leader()
		m.work(1)
		m.Stop()
		pass(2 * day)
		m.start(true).work(10)
		w.failCalls("")
		m.work(1)
		w.store.Lose("-c1/")
		w.store.SetFault(nil)
		m.work(10)
		w.requireWaiting(m)
		require.Empty(t, w.timelines())
	})
}
