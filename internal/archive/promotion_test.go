package archive

import (
	"context"
	"errors"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/cairn-kv/cairn/internal/storage/objects"
	"github.com/cairn-kv/cairn/internal/storage/objects/objectstest"
)

func (m *member) readPromotion() *Promotion {
	_, err := m.lookForPromotion(m.w.Context())
	require.NoError(m.w, err)
	return m.Promotion()
}

func TestAPromotionHoldsUntilAllRivalsAreRetired(t *testing.T) {
	virtual(t, func(t *testing.T, w *world) {
		old := w.leader()
		old.work(3)
		old.Stop()
		require.Nil(t, old.readPromotion())
		ended, err := w.Promote(t.Context(), true)
		require.NoError(t, err)
		next := old.restored().start(true)
		next.work(3)
		next.Stop()
		require.Nil(t, next.readPromotion())
		want := &Promotion{Timeline: ended.Name, Rivals: []string{ended.Name, next.timeline()}}
		require.Equal(t, want, old.readPromotion())

		stored := w.store.Objects
		w.store.Objects = map[string][]byte{}
		require.ErrorContains(t, old.ReadPromotionAtStart(t.Context()), "lacks the timeline")
		require.Equal(t, want, old.Promotion(), "an empty listing overrules nothing")
		w.store.Objects = stored

		founded := w.leader() // with the same cluster ID
		pass(time.Second)
		require.Nil(t, founded.readPromotion())
		require.Equal(t, want, old.readPromotion())

		w.retire(ended.Name)
		require.Equal(t, want.Rivals[1:], old.readPromotion().Rivals)
		w.retire(next.timeline())
		require.Nil(t, old.readPromotion())
	})
}

func TestThePromotionOfACopyIsNotThatOfProduction(t *testing.T) {
	virtual(t, func(t *testing.T, w *world) {
		m := w.leader()
		m.work(3)
		rehearsal := m.restored().start(true)
		rehearsal.work(3)
		w.Only = rehearsal.timeline()
		_, err := w.Promote(t.Context(), true)
		require.NoError(t, err)
		require.Nil(t, m.readPromotion())
	})
}

// slowLister needs some time for each listing.
func (w *world) slowLister(delay time.Duration) objects.Store {
	return objectstest.Wrap(w.store, objectstest.Delay(delay).On(objectstest.List))
}

func TestAStartWaitsForASlowStoreButNotForASilentOne(t *testing.T) {
	virtual(t, func(t *testing.T, w *world) {
		old := w.leader()
		old.work(3)
		old.Stop()
		_, err := w.Promote(t.Context(), true)
		require.NoError(t, err)

		old.Archive.Store = objects.Timed(w.slowLister(time.Hour))
		began := time.Now()
		require.ErrorIs(t, old.ReadPromotionAtStart(t.Context()), objects.ErrSilent)
		require.Equal(t, silenceAtStart, time.Since(began))
		require.Nil(t, old.Promotion())

		old.Archive.Store = objects.Timed(w.slowLister(silenceAtStart * 2 / 3))
		require.NoError(t, old.ReadPromotionAtStart(t.Context()))
		require.NotNil(t, old.Promotion())
	})
}

func TestAStartKnowsWhetherItHasReadItsTimeline(t *testing.T) {
	virtual(t, func(t *testing.T, w *world) {
		m := w.leader()
		m.work(3)
		m.Stop()
		fault := errors.New("one request fails")
		w.store.SetFault(func(context.Context, objectstest.Call) error {
			w.store.SetFault(nil)
			return fault
		})
		require.NoError(t, m.ReadPromotionAtStart(t.Context()))

		next := logName(m.timeline(), m.head.Load().Number+1)
		w.store.Objects[next] = []byte("it may be the object that ends the timeline")
		require.ErrorIs(t, m.ReadPromotionAtStart(t.Context()), ErrNoOwnTimeline)
		w.store.Objects = map[string][]byte{}
		require.ErrorContains(t, m.ReadPromotionAtStart(t.Context()), "lacks the timeline")
		unaware := w.newMember(m.log, 2).start(false)
		require.ErrorIs(t, unaware.ReadPromotionAtStart(t.Context()), ErrNoOwnTimeline)
	})
}
