package listener

import (
	"context"
	"io"
	"net/http"
	"net/http/httptest"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"github.com/cairn-kv/cairn/internal/base/memory"
	"github.com/cairn-kv/cairn/test/memnet"
)

// poster starts a server with 4 MiB for bodies. It calls large for each large body that it has
// read.
func poster(t *testing.T, large func()) func(body io.Reader) int {
	pools := memory.Limit(64 << 20).NewPools(0)
	t.Cleanup(func() { require.Zero(t, pools.Requests.Stats().Bytes) })
	s := memnet.HTTPServer(t, Bodies(pools, http.HandlerFunc(func(w http.ResponseWriter,
		r *http.Request) {
		if n, err := io.Copy(io.Discard, r.Body); err != nil {
			http.Error(w, err.Error(), http.StatusBadRequest)
		} else if n > memory.SmallRequest {
			large()
		}
	}), func(*http.Request) bool { return false }))
	return func(body io.Reader) int {
		r, err := s.Client().Post(s.URL, "", body)
		if err != nil {
			return 0
		}
		_ = r.Body.Close()
		return r.StatusCode
	}
}

func text(n int) io.Reader { return strings.NewReader(strings.Repeat("x", n)) }

// Large bodies wait as long as it takes, and small ones pass them.
func TestBodiesWaitForMemory(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		var read atomic.Int64
		var all sync.WaitGroup
		leave := make(chan struct{})
		post := poster(t, func() { read.Add(1); <-leave })
		for range 20 {
			all.Go(func() { assert.Equal(t, 200, post(text(300<<10))) })
		}
		time.Sleep(5 * time.Minute)
		assert.EqualValues(t, 4, read.Load())
		assert.Equal(t, 200, post(text(memory.SmallRequest)))
		close(leave)
		all.Wait()
	})
}

// hesitation is a reader that ends after a time.
type hesitation time.Duration

func (h hesitation) Read([]byte) (int, error) {
	time.Sleep(time.Duration(h))
	return 0, io.EOF
}

func TestBodiesMayPauseUntilOthersWait(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		post := poster(t, func() {})
		paused := func(d time.Duration) int {
			return post(io.MultiReader(text(200<<10), hesitation(d), text(1)))
		}
		assert.Equal(t, 200, paused(25*time.Second))
		assert.NotEqual(t, 200, paused(time.Minute))
		for range 4 {
			go paused(25 * time.Second)
		}
		synctest.Wait()
		began := time.Now()
		assert.Equal(t, 200, post(text(300<<10)))
		assert.InDelta(t, memory.Sending.MaxPause.Seconds()+1, time.Since(began).Seconds(), 1)
		time.Sleep(time.Minute)
	})
}

// interruptible ends its body at any deadline.
type interruptible struct {
	http.ResponseWriter
	body *io.PipeReader
}

func (w interruptible) SetReadDeadline(time.Time) error { return w.body.Close() }

func TestABodyOfAProxyBorrowsUntilItStalls(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		pools := memory.Limit(64 << 20).NewPools(0)
		pools.Requests.Add(pools.Requests.Size)
		other := pools.Requests.NewGrant("", nil)
		other.Ask(1, memory.Ordinary, func() {})
		defer other.Release()
		rest, _ := io.Pipe()
		ctx, began := context.WithValue(t.Context(), linkKey{}, new(memory.Meter)), time.Now()
		Bodies(pools, http.HandlerFunc(func(_ http.ResponseWriter, r *http.Request) {
			_, err := io.ReadAll(r.Body)
			require.ErrorIs(t, err, errSlow)
			require.Equal(t, pools.PerConnection(), pools.Unreserved.Stats().Bytes)
		}), func(*http.Request) bool { return false }).ServeHTTP(interruptible{body: rest},
			httptest.NewRequestWithContext(ctx, "POST", "/", io.MultiReader(text(200<<10), rest)))
		require.Equal(t, memory.Sending.MaxPause+time.Second, time.Since(began))
		require.Zero(t, pools.Unreserved.Stats().Bytes)
	})
}
