package objects

import (
	"io"
	"testing"
	"testing/synctest"
	"time"

	"github.com/stretchr/testify/require"
)

func TestAStoreThatHangsAtItsOpeningDelaysNoStart(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		results, released, dir := make(chan error, 1), make(chan struct{}), Dir(t.TempDir())
		open := func() (Store, func(), error) { return dir, func() { close(released) }, <-results }
		results <- io.EOF
		_, _, err := Late(open, time.Second)
		require.ErrorIs(t, err, io.EOF)

		began := time.Now()
		store, release, err := Late(open, time.Second)
		require.NoError(t, err)
		_, err = store.List(WithCallLimit(t.Context(), 3*time.Second), "", "")
		require.ErrorIs(t, err, ErrSilent)
		require.Equal(t, 4*time.Second, time.Since(began))

		time.AfterFunc(time.Second, func() { results <- io.EOF })
		require.ErrorIs(t, store.Create(t.Context(), "a", nil), io.EOF)
		results <- nil
		require.NoError(t, store.Create(t.Context(), "a", nil))
		release()
		<-released
	})
}
