package v2

import (
	"context"
	"net/http"
	"net/http/httptest"
	"strings"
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
		turn, err := s.keys.Processors.Enter(t.Context(), fair.Sender("noisy", ""), fair.Seat)
		require.NoError(t, err, "the listing has left the only seat")
		require.Equal(t, http.StatusOK, s.send("GET", "/v2/keys/d/a", "", "").Code)
		listed := make(chan int)
		go func() { listed <- s.send("GET", "/v2/keys/d", "", "").Code }()
		synctest.Wait()
		require.Equal(t, 1, s.keys.Processors.Stats().Waiting)
		s.keys.Processors.Leave(turn)
		require.Equal(t, http.StatusOK, <-listed)
	})
}

// lateReader is a client that reads nothing until reads is closed.
type lateReader struct {
	*httptest.ResponseRecorder
	reads chan struct{}
}

func (w lateReader) Write(b []byte) (int, error) {
	<-w.reads
	return w.ResponseRecorder.Write(b)
}

func TestAListingHasNoSeatWhileItsClientDoesNotRead(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		s := newV2Site(t)
		for _, key := range []string{"a", "b", "c"} {
			require.Equal(t, http.StatusCreated, s.send("PUT", "/v2/keys/d/"+key,
				"application/x-www-form-urlencoded", "value="+strings.Repeat("v", passFrom)).Code)
		}
		w := lateReader{httptest.NewRecorder(), make(chan struct{})}
		defer close(w.reads)
		r := httptest.NewRequestWithContext(context.Background(), "GET", "/v2/keys/d", nil)
		go s.handler.ServeHTTP(w, r)
		synctest.Wait()
		turn, err := s.keys.Processors.Enter(t.Context(), fair.Sender("", ""), 2*fair.Seat)
		require.NoError(t, err)
		s.keys.Processors.Leave(turn)
	})
}
