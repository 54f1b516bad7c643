package password

import (
	"context"
	"fmt"
	"sync"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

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
				attempt(c, i, Attempt{User: "u", From: hostNumber(i), Password: "secret",
					Hash: hash})
			})
			synctest.Wait()
		}
		meanwhile()
		synctest.Wait()
		c.checks.leave()
		logins.Wait()
		time.Sleep(2 * pauseAfterGuess)
		synctest.Wait()
		require.Empty(t, c.gates.gates)
		require.Empty(t, c.gates.waiting)
	})
	return int(hashes.Load())
}

func expect(t *testing.T, ctx context.Context, c *Checker, a Attempt, want bool, wantErr error) {
	if right, err := c.Check(ctx, a); right != want || err != wantErr {
		t.Errorf("client %s got %v and %v", a.From, right, err)
	}
}

func TestEqualLoginsShareOneHash(t *testing.T) {
	require.Equal(t, 1, burst(t, 2048, func(c *Checker, _ int, a Attempt) {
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

func TestTheQueueHasABound(t *testing.T) {
	burst(t, mostWaiting+1, func(c *Checker, i int, a Attempt) {
		if i < mostWaiting {
			expect(t, context.Background(), c, a, true, nil)
		} else {
			expect(t, context.Background(), c, a, false, ErrTooMany)
		}
	}, func() {})
}

func TestTheLoginsOfOneHostHaveABound(t *testing.T) {
	burst(t, mostWaiting+2, func(c *Checker, i int, a Attempt) {
		a.From = hostNumber(0)
		if i <= mostWaiting {
			expect(t, context.Background(), c, a, true, nil)
		} else {
			expect(t, context.Background(), c, a, false, ErrTooMany)
		}
	}, func() {})
}

func hostNumber(i int) string { return fmt.Sprintf("[fd00::%x]:1", i) }
