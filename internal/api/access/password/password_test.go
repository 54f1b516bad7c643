package password

import (
	"context"
	"fmt"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/stretchr/testify/require"
	"golang.org/x/crypto/bcrypt"

	"github.com/cairn-kv/cairn/test/testtime"
)

func newChecker(t *testing.T) (*Checker, *time.Time) {
	now := time.Unix(1e9, 0)
	c, err := New(Config{Cost: bcrypt.MinCost, Now: func() time.Time { return now }})
	require.NoError(t, err)
	return c, &now
}

func TestCheck(t *testing.T) {
	c, now := newChecker(t)
	ctx := t.Context()
	hash, err := c.Hash(ctx, "secret")
	require.NoError(t, err)
	require.NotContains(t, hash, "secret")
	tries := 0
	check := func(user, password, hash string) bool {
		tries++ // a new client each time, so there are no pauses
		ok, err := c.Check(ctx, Attempt{User: user, From: hostNumber(tries), Password: password,
			Hash: hash})
		require.NoError(t, err)
		return ok
	}
	for range 2 { // the second check uses the remembered result
		require.True(t, check("u", "secret", hash))
		require.False(t, check("u", "Secret", hash))
		require.False(t, check("u", "", hash))
		require.False(t, check("u", "secret", ""), "there is no such user")
	}
	other, err := c.Hash(ctx, "other")
	require.NoError(t, err)
	require.False(t, check("u", "secret", other), "a changed password is not remembered")
	*now = now.Add(remembered)
	require.True(t, check("u", "secret", hash))
	_, err = c.Hash(ctx, strings.Repeat("x", 73))
	require.ErrorIs(t, err, bcrypt.ErrPasswordTooLong)
	require.False(t, check("v", strings.Repeat("x", 73), hash))
}

func TestBounds(t *testing.T) {
	c, _ := newChecker(t)
	for i := range 3 * mostRemembered {
		c.remember([32]byte{byte(i), byte(i >> 8), byte(i >> 16)}, 0)
	}
	require.LessOrEqual(t, len(c.results.young)+len(c.results.old), 2*mostRemembered)
}

// One client has filled the queue of checks. The check of another client takes the place of one of
// them, and runs after at most one more check. New passwords are hashed in the meantime.
func TestOneClientKeepsNobodyWaiting(t *testing.T) {
	c, _ := newChecker(t)
	q := &c.checks
	q.free = 0 // all processors are busy
	ctx, cancel := context.WithCancel(t.Context())
	defer cancel()
	got := make(chan string, 2*mostWaiting)
	var waiting sync.WaitGroup
	enter := func(client string) {
		waiting.Go(func() {
			switch err := q.enter(ctx, client); err {
			case nil:
				got <- client
			case ErrTooMany:
				got <- client + " refused"
			}
		})
	}
	lines := func() (n int) {
		q.mu.Lock()
		defer q.mu.Unlock()
		return q.total
	}
	for range mostWaiting {
		enter("greedy")
	}
	testtime.Until(t, "a full queue", func() bool {
		return lines() == mostWaiting
	})
	enter("greedy")
	require.Equal(t, "greedy refused", <-got)
	enter("other")
	require.Equal(t, "greedy refused", <-got)
	require.Equal(t, mostWaiting, lines())
	_, err := c.Hash(t.Context(), "new")
	require.NoError(t, err)
	q.leave()
	require.Equal(t, "greedy", <-got)
	q.leave()
	require.Equal(t, "other", <-got)
	cancel()
	waiting.Wait()
	require.Zero(t, lines())
	require.Empty(t, q.lines)
	q.leave()
	require.Equal(t, 1, q.free)
}

func TestManyAtOnce(t *testing.T) {
	c, _ := newChecker(t)
	hash, err := c.Hash(t.Context(), "secret")
	require.NoError(t, err)
	var wg sync.WaitGroup
	for i := range 100 {
		wg.Go(func() {
			ok, err := c.Check(t.Context(), Attempt{User: fmt.Sprint(i), Password: "secret",
				Hash: hash})
			if err != nil || !ok {
				t.Error(ok, err)
			}
		})
	}
	wg.Wait()
}

func BenchmarkWarm(b *testing.B) {
	c, err := New(Config{})
	require.NoError(b, err)
	hash, err := c.Hash(b.Context(), "secret")
	require.NoError(b, err)
	for b.Loop() {
		if ok, err := c.Check(b.Context(), Attempt{User: "u", Password: "secret",
			Hash: hash}); err != nil ||
			!ok {
			b.Fatal(ok, err)
		}
	}
}

// TestMatch: Match returns the first hash that fits, also for a remembered password.
func TestMatch(t *testing.T) {
	c, _ := newChecker(t)
	hash := func(password string) string {
		h, err := c.Hash(t.Context(), password)
		require.NoError(t, err)
		return h
	}
	one, same, other := hash("secret"), hash("secret"), hash("other")
	for _, try := range []struct {
		password string
		hashes   []string
		want     int
	}{
		{"secret", []string{other, one}, 1}, {"secret", []string{one, same}, 0},
		{"secret", []string{same, one}, 0}, {"secret", []string{"", one}, 1},
		{"other", []string{one, other}, 1}, {"other", []string{other, one}, 0},
		{"other", []string{one, same}, -1}, {"", []string{"", ""}, -1}, {"x", nil, -1},
	} {
		for range 2 {
			got, err := c.Match(t.Context(), Attempt{User: "u", From: fmt.Sprint(try, ":1"),
				Password: try.password}, try.hashes...)
			require.NoError(t, err)
			require.Equal(t, try.want, got, "%v", try)
		}
	}
}

// TestWrongPasswordsTakeAsLong: the time of a failed login does not show whether the user exists,
// or how old the hash of the password is.
func TestWrongPasswordsTakeAsLong(t *testing.T) {
	c, _ := newChecker(t)
	work := 0
	c.costs = func(cost int) { work += 1 << cost }
	hashes := []string{""}
	for cost := bcrypt.MinCost; cost <= bcrypt.MinCost+3; cost++ {
		h, err := bcrypt.GenerateFromPassword([]byte("secret"), cost)
		require.NoError(t, err)
		hashes = append(hashes, string(h))
	}
	for i, h := range hashes {
		work = 0
		right, err := c.Check(
			t.Context(),
			Attempt{
				User:     fmt.Sprint(i),
				Password: "wrong",
				Hash:     h,
				Cost:     func() int { return bcrypt.MinCost + 3 },
			},
		)
		require.NoError(t, err)
		require.False(t, right)
		require.Equal(t, 1<<(bcrypt.MinCost+3), work, "%q", h)
	}
}
