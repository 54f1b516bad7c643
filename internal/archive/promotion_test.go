package archive

import (
	"context"
	"errors"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/cairn-kv/cairn/internal/storage/objects"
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

		stored := w.store.objects
		w.store.objects = map[string][]byte{}
		require.Equal(t, want, old.readPromotion(), "an empty listing overrules nothing")
		w.store.objects = stored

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
type slowLister struct {
	objects.Store
	delay time.Duration
}

func (s slowLister) List(ctx context.Context, folder, after string) ([]objects.Item, error) {
	select {
	case <-time.After(s.delay):
		return s.Store.List(ctx, folder, after)
	case <-ctx.Done():
		return nil, ctx.Err()
	}
}

func TestAStartWaitsForASlowStoreButNotForASilentOne(t *testing.T) {
	virtual(t, func(t *testing.T, w *world) {
		old := w.leader()
		old.work(3)
		old.Stop()
		_, err := w.Promote(t.Context(), true)
		require.NoError(t, err)

		old.Archive.Store = objects.Timed(slowLister{w.store, time.Hour})
		began := time.Now()
		require.ErrorIs(t, old.ReadPromotionAtStart(t.Context()), objects.ErrSilent)
		require.Equal(t, silenceAtStart, time.Since(began))
		require.Nil(t, old.Promotion())

		old.Archive.Store = objects.Timed(slowLister{w.store, silenceAtStart * 2 / 3})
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
		w.store.around.Store(new(func(string, func() error) error {
			w.store.around.Store(nil)
			return fault
		}))
		require.NoError(t, m.ReadPromotionAtStart(t.Context()))

		next := logName(m.timeline(), m.head.Load().Number+1)
		w.store.objects[next] = []byte("it may be the object that ends the timeline")
		require.ErrorIs(t, m.ReadPromotionAtStart(t.Context()), ErrNoOwnTimeline)
		w.store.objects = map[string][]byte{}
		require.ErrorIs(t, m.ReadPromotionAtStart(t.Context()), ErrNoOwnTimeline)
	})
}
