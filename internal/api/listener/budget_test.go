package listener

import (
	"context"
	"io"
	"net/http"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"github.com/cairn-kv/cairn/test/memnet"
)

func TestOrderOfClaims(t *testing.T) {
	b := NewBudget(100)
	defer b.Close()
	var order []string
	ask := func(client string, arrived, atOnce bool) *claim {
		c := &claim{client: client}
		require.Equal(t, atOnce, b.ask(c, 50, arrived, func() { order = append(order, client) }))
		return c
	}
	first, second := ask("greedy", false, true), ask("greedy", false, true)
	third, modest := ask("greedy", false, false), ask("modest", false, false)
	overdrawn, arrived := ask("arrived", true, true), ask("arrived", true, false)
	require.True(t, b.ask(overdrawn, 1, true, nil), "it must be able to end")
	for _, c := range []*claim{overdrawn, arrived, first, modest, second, third} {
		b.release(c)
	}
	require.Equal(t, []string{"arrived", "modest", "greedy"}, order)
	require.Zero(t, b.used)
	require.Empty(t, b.clients)
}

func TestTakeEndsWithItsContext(t *testing.T) {
	b := NewBudget(1 << 20)
	defer b.Close()
	ctx, cancel := context.WithCancel(t.Context())
	cancel()
	release, err := b.Take(ctx, 2<<20)
	require.NoError(t, err)
	_, err = b.Take(ctx, 1<<20)
	require.ErrorIs(t, err, context.Canceled)
	_, err = b.Take(ctx, smallRequest)
	require.NoError(t, err)
	release()
	require.Zero(t, b.used)
}

// poster starts a server with 4 MiB for bodies. It calls large for each large body that it has
// read.
func poster(t *testing.T, large func()) func(body io.Reader) int {
	b := NewBudget(4 << 20)
	t.Cleanup(b.Close)
	s := memnet.HTTPServer(t, b.Bodies(http.HandlerFunc(func(w http.ResponseWriter,
		r *http.Request) {
		if n, err := io.Copy(io.Discard, r.Body); err != nil {
			http.Error(w, err.Error(), http.StatusBadRequest)
		} else if n > smallRequest {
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
		assert.Equal(t, 200, post(text(smallRequest)))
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
		assert.InDelta(t, stalledWithin+1, time.Since(began).Seconds(), 1)
		time.Sleep(time.Minute)
	})
}
