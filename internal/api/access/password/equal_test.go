package password

import (
	"context"
	"fmt"
	"sync"
	"sync/atomic"
	"testing"
	"testing/synctest"

	"github.com/stretchr/testify/require"
)

// burst makes attempts while the only processor is busy, and returns the hashes that they cost.
func burst(t *testing.T, n int, attempt func(c *Checker, i int, a Attempt), meanwhile func()) int {
	var hashes atomic.Int32
	synctest.Test(t, func(t *testing.T) {
		c, _ := newChecker(t)
		hash, err := c.Hash(t.Context(), "secret")
		require.NoError(t, err)
		c.checks.free, c.costs = 0, func(int) { hashes.Add(1) }
		var logins sync.WaitGroup
		for i := range n {
			logins.Go(func() {
				attempt(c, i, Attempt{User: "u", Client: fmt.Sprint(i), Password: "secret",
					Hash: hash})
			})
			synctest.Wait()
		}
		meanwhile()
		synctest.Wait()
		c.checks.leave()
		logins.Wait()
		for mark := range c.running.Range {
			t.Errorf("the check %x is still noted", mark)
		}
	})
	return int(hashes.Load())
}

func expect(t *testing.T, ctx context.Context, c *Checker, a Attempt, want bool, wantErr error) {
	if right, err := c.Check(ctx, a); right != want || err != wantErr {
		t.Errorf("client %s got %v and %v", a.Client, right, err)
	}
}

func TestEqualLoginsShareOneHashAndOnePlaceInTheQueue(t *testing.T) {
	require.Equal(t, 1, burst(t, 2*mostWaiting, func(c *Checker, _ int, a Attempt) {
		expect(t, context.Background(), c, a, true, nil)
	}, func() {}))
}

func TestEqualLoginsShareOneHashIfTheFirstGivesUp(t *testing.T) {
	giveUp := make(chan context.CancelFunc, 1)
	require.Equal(t, 1, burst(t, 20, func(c *Checker, i int, a Attempt) {
		ctx, cancel := context.WithCancel(context.Background())
		defer cancel()
		if i > 0 {
			expect(t, ctx, c, a, true, nil)
			return
		}
		giveUp <- cancel
		expect(t, ctx, c, a, false, context.Canceled)
	}, func() { (<-giveUp)() }))
}

func TestAWrongPasswordGainsNothingFromARightOne(t *testing.T) {
	require.Equal(t, 1+10, burst(t, 20, func(c *Checker, i int, a Attempt) {
		if i%2 == 1 {
			a.Password = "wrong"
		}
		expect(t, context.Background(), c, a, i%2 == 0, nil)
	}, func() {}))
}

func TestAFullQueueIsNoPenalty(t *testing.T) {
	burst(t, mostWaiting+1, func(c *Checker, i int, a Attempt) {
		if a.User = a.Client; i < mostWaiting {
			expect(t, context.Background(), c, a, true, nil)
		} else {
			expect(t, context.Background(), c, a, false, ErrBusy)
		}
	}, func() {})
}
