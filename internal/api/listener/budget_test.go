package listener

import (
	"sync/atomic"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/cairn-kv/cairn/test/testtime"
)

// request is a holder whose request has been arriving for a while.
type request struct {
	client  string
	bytes   int64
	waits   bool
	aborted atomic.Bool
}

func (r *request) overdue(int64, bool) bool         { return false }
func (r *request) load(int64) (string, int64, bool) { return r.client, r.bytes, r.waits }
func (r *request) abort()                           { r.aborted.Store(true) }

// TestTheGreediestClientGivesWay: a client that holds most of the memory with requests that do not
// end makes room for others. It does not for itself.
func TestTheGreediestClientGivesWay(t *testing.T) {
	b := NewBudget(100)
	defer b.Close()
	greedy := []*request{{client: "a", bytes: 30}, {client: "a", bytes: 31}}
	modest := []*request{{client: "b", bytes: 39}, {client: "a", bytes: 0}}
	for _, r := range append(greedy, modest...) {
		b.join(r)
		b.Add(r.bytes)
	}
	b.turn <- struct{}{} // another request goes on although the budget is full
	ended := make(chan struct{})
	wait := func() {
		done := make(chan error, 1)
		go func() {
			_, err := b.await(ended, 1)
			done <- err
		}()
		t.Cleanup(func() { <-done })
		require.Eventually(t, func() bool { return b.waiting.Load() > 0 }, testtime.Patience,
			time.Millisecond)
	}
	defer close(ended)
	b.sweep()
	require.False(t, greedy[0].aborted.Load(), "nobody waits")
	own := &request{client: "a", waits: true}
	b.join(own)
	wait()
	b.sweep()
	require.False(t, greedy[0].aborted.Load(), "only the client itself waits")
	b.leave(own)
	b.sweep()
	for _, r := range greedy {
		require.True(t, r.aborted.Load())
	}
	for _, r := range modest {
		require.False(t, r.aborted.Load())
	}
}

// TestWaitingIsNotSlow: a client that waits for memory cannot send. Its connection does not count
// as greedy for that time.
func TestWaitingIsNotSlow(t *testing.T) {
	f := &frames{conn: &Conn{share: "a"}, waits: 1}
	b := f.bodies.add(1)
	b.got, b.size = 100<<10, 200<<10
	_, n, waits := f.load(100)
	require.Zero(t, n)
	require.True(t, waits)
	body := &Body{client: "a", held: 100 << 10, got: 100 << 10, waits: 1}
	_, n, waits = body.load(100)
	require.Zero(t, n)
	require.True(t, waits)
	watch := &Body{client: "a", held: 3, got: 1, stream: true} // a line break behind a request
	_, n, _ = watch.load(100)
	require.Zero(t, n)
}
