package token

import (
	"log/slog"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"github.com/stretchr/testify/require"
)

type memoryStore struct{ texts atomic.Value }

func (m *memoryStore) SignOuts() ([]string, error) {
	texts, _ := m.texts.Load().([]string)
	return texts, nil
}

func (m *memoryStore) SaveSignOuts(texts []string) error {
	m.texts.Store(texts)
	return nil
}

func TestASignOutIsStoredUntilItsTokenExpires(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		store := &memoryStore{}
		start := func() *SignOuts {
			p := &signed{signOuts: newSignOuts()}
			KeepSignOuts(p, store, slog.New(slog.DiscardHandler))
			return p.signOuts
		}
		first := start()
		go first.KeepSaved(t.Context())
		now := time.Now()
		first.apply(newSignOut("a.b.c", "ann", now.Add(time.Minute).Unix()).String(), now)
		synctest.Wait()
		require.True(t, start().Has("a.b.c"))
		require.False(t, start().Has("a.x.c"))

		time.Sleep(expiryCheck + time.Second)
		require.Empty(t, store.texts.Load())
	})
}
