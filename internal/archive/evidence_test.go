package archive

import (
	"context"
	"errors"
	"os"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/cairn-kv/cairn/internal/storage/objects"
	"github.com/cairn-kv/cairn/internal/storage/objects/objectstest"
)

// storeCall names the nth call with one method and name, so that goroutines cannot reorder it.
type storeCall struct {
	method objectstest.Method
	name   string
	n      int
}

// callRecorder fails one call, and records all.
type callRecorder struct {
	failing storeCall
	err     error

	mu    sync.Mutex
	calls map[storeCall]bool
}

func (s *callRecorder) fails(method objectstest.Method, name string) bool {
	s.mu.Lock()
	defer s.mu.Unlock()
	c := storeCall{method: method, name: name}
	for s.calls[c] {
		c.n++
	}
	s.calls[c] = true
	return c == s.failing
}

func (s *callRecorder) fault(_ context.Context, c objectstest.Call) error {
	if c.Method == objectstest.Create && strings.Contains(c.Name, "/base/") {
		c.Name = "base" // the name of a new base is random
	}
	switch {
	case !s.fails(c.Method, c.Name):
		return c.Run()
	case c.Method == objectstest.List && errors.Is(s.err, objects.ErrNotFound):
		return nil // as a directory reports it
	}
	return s.err
}

func TestABaseThatIsListedIsNotUnfinished(t *testing.T) {
	w := twoBases(t, Keys{})
	done := doneName(w.timelines()[0].Bases[0].Name)
	w.store.SetFault(objectstest.Fail(objects.ErrNotFound).Named(done))
	require.Empty(t, w.timelines()[0].unfinished)
	require.Contains(t, w.refusal(At{}), "lists the object, but does not return it")
}

func TestAClockThatIsAheadDeletesNoBase(t *testing.T) {
	virtual(t, func(t *testing.T, w *world) {
		m := w.leader()
		for range 3 {
			m.work(1)
			_, err := w.RequestBase(t.Context(), w.timelines()[0])
			require.NoError(t, err)
		}
		m.setClock(365 * day)
		for range 3 {
			pass(2 * longestPause)
			m.Stop()
			m.start(true)
		}
		require.EqualValues(t, 2, w.mustRead(At{Revision: 2}).Moment().Revision)
		require.NotContains(t, w.logged.String(), "deleting")

		m.Stop()
		m.setClock(0)
		w.keep = time.Minute
		m.start(true)
		pass(5 * time.Minute)
		for _, b := range w.timelines()[0].Bases {
			require.WithinDuration(t, now(), b.Moment.Time, 4*time.Minute)
		}
		require.Contains(t, w.logged.String(), "deleting a base of the archive")
		require.Contains(t, w.logged.String(), "deleting the oldest log")
	})
}

func TestALeaderThatOftenRestartsStillDeletes(t *testing.T) {
	virtual(t, func(t *testing.T, w *world) {
		m := w.leader()
		for range 20 {
			m.work(3)
			m.Stop()
			pass(day)
			m.start(true)
		}
		pass(time.Minute)
		require.Len(t, w.timelines()[0].Bases, 9, "the last day without a leader does not count")
	})
}

func TestAClockThatIsAheadDeletesNoLocalHistory(t *testing.T) {
	virtual(t, func(t *testing.T, w *world) {
		r := w.recorder(namedLog(), t.TempDir())
		r.work(15)
		r.compact()
		r.setClock(8 * time.Hour)
		for range 2 {
			r.work(15)
			r.local.Stop()
			r.run(r.local.Dir, time.Hour)
		}
		r.setClock(0)
		require.Len(t, r.mustChanges(2), 45)
		pass(time.Hour + time.Minute)
		require.Empty(t, r.fileNames())
		require.Contains(t, w.logged.String(), "deleting a file of the local history")
	})
}

func TestAStandbyDoesNotTakeAnUnreadableBaseForNone(t *testing.T) {
	virtual(t, func(t *testing.T, w *world) {
		w.leader().work(1)
		f := w.follow()
		f.reopen()
		require.NoError(t, os.Symlink(f.BaseFile, f.BaseFile))
		_, err := f.Resume(t.Context())
		require.ErrorContains(t, err, f.BaseFile)
	})
}

func TestAnUnfinishedBaseStaysUntilManySurveysAgree(t *testing.T) {
	virtual(t, func(t *testing.T, w *world) {
		m := w.leader()
		m.work(1)
		m.Stop()
		base := w.timelines()[0].Name + "/base/" + stamp(now().Add(-2*day)) + "-00000000"
		require.NoError(t, w.Store.Create(t.Context(), base+"/part", []byte("x")))
		m.start(true)
		pass(uselessFor / 2)
		require.Equal(t, []string{base}, w.timelines()[0].unfinished)
		pass(uselessFor)
		require.Empty(t, w.timelines()[0].unfinished)
	})
}

func TestARetiredTimelineIsNoSourceForARecovery(t *testing.T) {
	virtual(t, func(t *testing.T, w *world) {
		m := w.leader()
		m.work(1)
		m.Stop()
		heads, err := w.Heads(t.Context(), m.ClusterID())
		require.NoError(t, err)
		require.Len(t, heads, 1)
		own := w.timelines()[0]
		require.NoError(t, w.Store.Create(t.Context(),
			markerName(retiredMarker, own.Name, own.last), nil))
		heads, err = w.Heads(t.Context(), m.ClusterID())
		require.NoError(t, err)
		require.Empty(t, heads)
	})
}
