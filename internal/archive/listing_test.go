package archive

import (
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/cairn-kv/cairn/internal/storage/objects"
	"github.com/cairn-kv/cairn/internal/storage/objects/objectstest"
)

// Bookmarks and bases only shorten the search. Each of them may be wrong.
func FuzzLastNumber(f *testing.F) {
	f.Add(uint64(2500), uint64(2499), uint64(1), uint16(3))
	f.Add(uint64(2500), uint64(9000), uint64(0), uint16(3))
	f.Add(uint64(2500), uint64(0), uint64(2501), uint16(0))
	f.Add(uint64(1_000_000_001), uint64(999_999_998), uint64(0), uint16(5))
	f.Add(uint64(1_000_000_001), uint64(1_000_000_000), uint64(0), uint16(5))
	f.Fuzz(func(t *testing.T, last, marked, baseLog uint64, count uint16) {
		const timeline, limit = "20000101T000000Z-c1", 2_000_000_000
		last, marked, baseLog = last%limit, marked%limit, baseLog%limit
		w := newWorld(t)
		// The log reaches back to the hints, because a process cannot know numbers that never were.
		numbers := []uint64{last, min(marked, last), min(baseLog, last), min(999_999_999, last)}
		for back := range min(uint64(count%50), last) {
			numbers = append(numbers, last-back)
		}
		for _, n := range numbers {
			w.store.Objects[logName(timeline, n)] = []byte("x")
		}
		a := w.reopened()
		a.bookmarks.move(timeline, func(b *bookmark) { b.last = marked })
		for range 2 {
			got, found, err := a.lastNumber(t.Context(), timeline, []*Base{{Log: baseLog}})
			require.NoError(t, err)
			require.True(t, found)
			require.Equal(t, last, got)
		}
	})
}

func TestAProcessSeesOldTimelinesGoAndNewOnesCome(t *testing.T) {
	virtual(t, func(t *testing.T, w *world) {
		a := w.reopened()
		requireFresh := func(count int) {
			_, err := a.Timelines(t.Context())
			require.NoError(t, err)
			got, _, err := a.top(t.Context())
			require.NoError(t, err)
			want, _, err := w.top(t.Context())
			require.NoError(t, err)
			require.Equal(t, want, got)
			require.Len(t, got, count)
		}
		var names []string
		for count := 1; count <= 3; count++ {
			m := w.leader()
			m.work(1)
			m.Stop()
			names = append(names, m.timeline())
			requireFresh(count)
			pass(10 * day)
			requireFresh(count)
		}
		for i, name := range []string{names[1], names[2], names[0]} {
			w.store.Lose(name)
			requireFresh(2 - i)
		}
		require.Empty(t, a.bookmarks.timelines)
	})
}

func TestTheSurveysFindAHoleInALongLog(t *testing.T) {
	virtual(t, func(t *testing.T, w *world) {
		m := w.leader()
		m.work(1)
		m.Stop()
		end := logObject{header: m.head.Load().following(now())}
		for n := end.Number; n < 3*recheckFolders*perFolder; n++ {
			w.store.Objects[logName(end.Timeline, n)] = []byte("only listed")
		}
		end.Number = 3 * recheckFolders * perFolder
		require.NoError(t, w.createLog(t.Context(), &end))
		m.head.Store(&end.header)
		for _, lost := range []uint64{5, end.Number - 5} {
			k := &keeper{Shipper: m.Shipper, timeline: end.Timeline}
			for range 2 {
				require.NoError(t, k.survey(t.Context()))
			}
			require.NoError(t, k.hole)
			name := logName(end.Timeline, lost)
			w.store.Lose(name)
			for i := 0; i < 4 && k.hole == nil; i++ {
				require.NoError(t, k.survey(t.Context()))
			}
			require.ErrorContains(t, k.hole, name)
			w.store.Objects[name] = []byte("only listed")
		}
	})
}

func TestALeaderFinishesAnInterruptedDeletion(t *testing.T) {
	virtual(t, func(t *testing.T, w *world) {
		w.keep = time.Minute
		m := w.leader()
		m.work(1)
		m.Stop()
		end := logObject{header: m.head.Load().following(now())}
		w.store.Lose(end.Timeline)
		for folder := range uint64(5) {
			w.store.Objects[logName(end.Timeline, (3+folder)*perFolder+7)] = []byte("left")
		}
		end.Number = 8 * perFolder
		require.NoError(t, w.createLog(t.Context(), &end))
		m.start(true)
		pass(3 * w.keep)
		folders, err := w.logFolders(t.Context(), end.Timeline, 0)
		require.NoError(t, err)
		require.Equal(t, []uint64{8}, folders)
	})
}

func TestASlowListingDoesNotDelayTheLog(t *testing.T) {
	virtual(t, func(t *testing.T, w *world) {
		isTop := func(c objectstest.Call) bool { return c.Name == "" }
		w.Store = objectstest.Wrap(w.store, objectstest.Delay(time.Minute).If(isTop))
		m := w.leader()
		pass(5 * time.Minute)
		for range 100 {
			m.work(1)
			require.Zero(t, m.Status())
		}
	})
}

func TestALeaderReplacesAnExpiredProbe(t *testing.T) {
	virtual(t, func(t *testing.T, w *world) {
		w.leader().work(1)
		w.store.Lose(objects.ProbeName)
		pass(lookPause(w.every))
		_, err := w.Store.Get(t.Context(), objects.ProbeName)
		require.NoError(t, err)
	})
}

func TestADeletedTimelineLeavesNoName(t *testing.T) {
	virtual(t, func(t *testing.T, w *world) {
		w.keep = time.Minute
		m := w.leader()
		m.work(1)
		old := m.timeline()
		m.leaveGap()
		w.retire(old)
		pass(10 * time.Minute)
		timelines, markers, err := w.top(t.Context())
		require.NoError(t, err)
		require.Equal(t, []string{m.timeline()}, timelines)
		require.Equal(t, []string{objects.ProbeName}, markers)
	})
}

// The clock of another member may be behind, so a new name can sort before the known ones.
func TestAProcessSeesNewNamesWithEarlierTimes(t *testing.T) {
	w := newWorld(t)
	a, known := w.reopened(), stamp(now())+"-c1"
	for i := range 3 {
		name := stamp(now().Add(-time.Duration(i)*time.Hour)) + "-c2"
		w.store.Objects[logName(name, 0)] = []byte("x")
		w.store.Objects[doneName(known+"/base/"+name)] = []byte("x")
		w.store.Objects[objects.ProbeName] = []byte("x")
		timelines, _, err := a.top(t.Context())
		require.NoError(t, err)
		require.Contains(t, timelines, name)
		bases, err := a.baseNames(t.Context(), known)
		require.NoError(t, err)
		require.Len(t, bases, i+1)
	}
}

func TestARestartedLeaderResumesWithASlowStore(t *testing.T) {
	for name, slow := range map[string]objectstest.Fault{
		"listings":  objectstest.Delay(18 * time.Second).On(objectstest.List),
		"all calls": objectstest.Delay(70 * time.Second),
	} {
		t.Run(name, func(t *testing.T) {
			virtual(t, func(t *testing.T, w *world) {
				w.Store = objects.Timed(w.store)
				m := w.leader()
				m.work(3)
				m.Stop()
				before := m.head.Load()

				w.store.SetFault(slow)
				m.start(true)
				m.work(3)
				pass(time.Hour)
				require.NoError(t, m.Status().Err)
				require.Equal(t, before.Timeline, m.timeline())
				require.Greater(t, m.head.Load().Number, before.Number)
			})
		})
	}
}
