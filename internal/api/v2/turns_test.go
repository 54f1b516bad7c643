package v2

import (
	"net/http"
	"runtime"
	"testing"
	"testing/synctest"

	"github.com/stretchr/testify/require"

	"github.com/cairn-kv/cairn/internal/api/fair"
	"github.com/cairn-kv/cairn/internal/base/turns"
)

func TestListingsAndDeletionsTakeTurns(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		s := newV2Site(t)
		for _, key := range []string{"a", "b"} {
			require.Equal(t, http.StatusCreated, s.send("PUT", "/v2/keys/d/"+key, "", "").Code)
		}
		require.EqualValues(t, 2*turns.Change,
			s.keys.work(&keyRequest{method: http.MethodDelete, path: "/d", recursive: true}))

		require.Equal(t, http.StatusOK, s.send("GET", "/v2/keys/d", "", "").Code)
		var turn *turns.Call
		for range max(runtime.GOMAXPROCS(0)-1, 1) { // so the listing has left its seat
			var err error
			turn, err = s.keys.Processors.Enter(t.Context(), fair.Sender("noisy", ""), fair.Seat)
			require.NoError(t, err)
		}
		require.Equal(t, http.StatusOK, s.send("GET", "/v2/keys/d/a", "", "").Code)
		listed := make(chan int)
		go func() { listed <- s.send("GET", "/v2/keys/d", "", "").Code }()
		synctest.Wait()
		require.Equal(t, 1, s.keys.Processors.Stats().Waiting)
		s.keys.Processors.Leave(turn)
		require.Equal(t, http.StatusOK, <-listed)
	})
}
