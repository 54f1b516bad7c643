package archive

import (
	"log/slog"
	"testing"
	"time"

	"github.com/stretchr/testify/require"
)

// keeperOf returns the keeper of a leader that ships nothing.
func (w *world) keeperOf(m *member) *keeper {
	return &keeper{Shipper: &Shipper{Config: Config{Archive: w.Archive, Member: m, Keep: day,
		Logger: slog.New(slog.DiscardHandler)}}}
}

func (w *world) putLog(timeline string, numbers ...uint64) {
	for _, n := range numbers {
		require.NoError(w, w.Store.Create(w.Context(), logName(timeline, n), nil))
	}
}

func (w *world) stores(name string) bool {
	_, err := w.Store.Get(w.Context(), name)
	return err == nil
}

// succession is a timeline, and an earlier one that no restore needs.
type succession struct {
	*keeper
	own, earlier *Timeline
}

func (w *world) newSuccession() *succession {
	m := &member{id: 7}
	s := &succession{keeper: w.keeperOf(m),
		own:     &Timeline{Name: "20000102T000000Z-7"},
		earlier: &Timeline{Name: "20000101T000000Z-7", last: 1, Retired: true}}
	for _, age := range []time.Duration{3 * day, 2 * day, day / 2} {
		at := now().Add(-age)
		s.own.Bases = append(s.own.Bases, &Base{Name: s.own.Name + "/base/" + stamp(at),
			Moment: Moment{Time: at}})
	}
	s.newest = s.own.Bases[2]
	s.own.head.Links = []Link{{Timeline: s.earlier.Name, Number: 1, Whole: true}}
	s.own.head.Links[0].Time = now().Add(-3 * day)
	return s
}

func TestAnEarlierTimelineGoesOnlyIfNothingSpeaksForIt(t *testing.T) {
	linkOf := func(s *succession) *Link { return &s.own.head.Links[0] }
	for name, change := range map[string]func(*succession){
		"":                       func(*succession) {},
		"its listing has failed": func(s *succession) { s.earlier.unread = errDown },
		"it has grown":           func(s *succession) { s.earlier.last++ },
		"only a part is copied":  func(s *succession) { linkOf(s).Whole = false },
		"the link is young":      func(s *succession) { linkOf(s).Time = now().Add(-day) },
		"it is of other members": func(s *succession) { s.Member = &member{id: 8} },
		"no base is old enough":  func(s *succession) { s.own.Bases = s.own.Bases[2:] },
		"no base is usable":      func(s *succession) { s.newest = nil },
		"the store has refused":  func(s *succession) { s.refusal = errDown },
	} {
		virtual(t, func(t *testing.T, w *world) {
			s := w.newSuccession()
			marker := markerName(retiredMarker, s.earlier.Name, 1)
			w.putLog(s.earlier.Name, 0, 1)
			require.NoError(t, w.createMarker(t.Context(), marker))
			change(s)

			require.NoError(t, s.prune(t.Context(), s.own, []*Timeline{s.earlier}))
			for _, object := range []string{logName(s.earlier.Name, 0), logName(s.earlier.Name, 1),
				marker} {
				require.Equal(t, name != "", w.stores(object), "%s: %s", name, object)
			}
		})
	}
}

func TestTheLogGoesOnlyAfterItsBases(t *testing.T) {
	virtual(t, func(t *testing.T, w *world) {
		s := w.newSuccession()
		numbers := []uint64{5, perFolder + 5, 2*perFolder + 5, 3*perFolder - 1, 3 * perFolder}
		w.putLog(s.own.Name, numbers...)
		// An interrupted deletion has left two folders before the oldest base.
		s.own.last = 3 * perFolder
		for i, base := range s.own.Bases {
			base.Log = numbers[2+i]
		}
		s.own.Bases[0].Moment.Time = now().Add(-9 * day)
		left := func() (all []uint64) {
			w.store.SetFault(nil)
			for _, n := range numbers {
				if w.stores(logName(s.own.Name, n)) {
					all = append(all, n)
				}
			}
			return all
		}
		s.dateBases(s.own)
		time.Sleep(time.Hour) // real time: never, virtual runs in synctest

		for _, failing := range []string{"/base/", "/log/000001"} {
			w.failCalls(failing)
			require.ErrorIs(t, s.shorten(t.Context(), s.own), errDown)
			require.Equal(t, numbers, left(), failing)
		}
		require.NoError(t, s.shorten(t.Context(), s.own))
		require.Equal(t, numbers[3:], left())
	})
}

func TestADeletionOfTheLogEndsAtItsFirstFailure(t *testing.T) {
	virtual(t, func(t *testing.T, w *world) {
		s := w.newSuccession()
		w.putLog(s.own.Name, 5, perFolder+5)
		w.failCalls(logName(s.own.Name, 5))
		require.ErrorIs(t, s.deleteLog(t.Context(), s.own.Name, 0, 2*perFolder, ""), errDown)
		require.True(t, w.stores(logName(s.own.Name, perFolder+5)), "a gap would hide the rest")
	})
}

func TestTheSearchForTheStartOfTheLogEndsAtAnEmptyFolder(t *testing.T) {
	w := newWorld(t)
	w.putLog("t", 5, 2*perFolder+5)
	for from, want := range map[uint64]uint64{perFolder: 0, 3 * perFolder: 2 * perFolder} {
		got, err := w.startOfLog(t.Context(), "t", from)
		require.NoError(t, err)
		require.Equal(t, want, got)
	}
	w.failCalls(logFolder("t", 0))
	_, err := w.startOfLog(t.Context(), "t", perFolder)
	require.ErrorIs(t, err, errDown, "it looks into the first folder, too")
}
