package password

import (
	"context"
	"fmt"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/stretchr/testify/require"
)

// loginBench has one user, whose password is "secret", and counts the hashes.
type loginBench struct {
	*Checker
	t    *testing.T
	hash string
	paid int
}

func withLogins(t *testing.T, test func(t *testing.T, b *loginBench)) {
	synctest.Test(t, func(t *testing.T) {
		c, _ := newChecker(t)
		hash, err := c.Hash(t.Context(), "secret")
		require.NoError(t, err)
		b := &loginBench{Checker: c, t: t, hash: hash}
		c.checks.free, c.costs = 1, func(int) { b.paid++ }
		test(t, b)
	})
}

func (b *loginBench) logIn(host int, password string, want error) {
	ctx, cancel := context.WithTimeout(b.t.Context(), time.Second)
	defer cancel()
	a := Attempt{User: "app", From: hostNumber(host), Password: password, Hash: b.hash}
	expect(b.t, ctx, b.Checker, a, password == "secret" && want == nil, want)
}

func TestAnOldPasswordLocksNobodyOut(t *testing.T) {
	withLogins(t, func(t *testing.T, b *loginBench) {
		began := time.Now()
		for range 200 {
			b.logIn(1, "old", nil)
		}
		b.logIn(1, "secret", nil)
		b.logIn(2, "secret", nil)
		require.Equal(t, 2, b.paid)
		require.Equal(t, pauseAfterGuess, time.Since(began))
	})
}

func TestEachGuessCostsAHashAndAPause(t *testing.T) {
	withLogins(t, func(t *testing.T, b *loginBench) {
		b.logIn(1, "secret", nil)
		began := time.Now()
		for i := range 50 {
			b.logIn(1, fmt.Sprint(i), nil)
		}
		b.logIn(2, "secret", nil)
		require.Equal(t, 49*pauseAfterGuess, time.Since(began), "a neighbour does not wait")
		b.logIn(1, "secret", nil)
		require.Equal(t, 50*pauseAfterGuess, time.Since(began))
		require.Equal(t, 1+50, b.paid)
	})
}

func TestAGuessThatGivesUpIsNotFree(t *testing.T) {
	withLogins(t, func(t *testing.T, b *loginBench) {
		b.logIn(1, "secret", nil)
		b.checks.free = 0
		b.logIn(1, "secret", nil) // needs no processor
		b.logIn(2, "secret", context.DeadlineExceeded)
		b.logIn(1, "guess", context.DeadlineExceeded)
		b.logIn(1, "secret", context.DeadlineExceeded)
		b.checks.free = 1
		b.logIn(1, "secret", nil)
		b.logIn(1, "secret", nil)
		require.Equal(t, 2, b.paid)
	})
}

func TestTheSamePasswordKeepsItsHash(t *testing.T) {
	c, _ := newChecker(t)
	longest := strings.Repeat("x", maxBytes)
	rehash := func(password, old string) string {
		hash, err := c.Rehash(t.Context(), password, old)
		require.NoError(t, err)
		return hash
	}
	old := rehash(longest, "")
	require.Equal(t, old, rehash(longest, old))
	require.NotEqual(t, old, rehash("other", old))
	_, err := c.Rehash(t.Context(), longest+"x", old)
	require.Error(t, err)
	c.cost++
	require.Equal(t, c.cost, Cost(rehash(longest, old)))
}

func TestPasswordsFromFiles(t *testing.T) {
	withLogins(t, func(t *testing.T, b *loginBench) {
		for file, want := range map[string]string{"secret\n": "secret", "secret\r\n": "secret",
			"\ufeffsecret": "secret", "secret\r\n\n": "secret", "secret \n": "secret ", "\n": ""} {
			require.Equal(t, want, FromFile([]byte(file)))
			root := Attempt{User: "root", Password: file, Hash: b.hash, MayBeFile: true}
			expect(t, t.Context(), b.Checker, root, want == "secret", nil)
			b.logIn(1, file, nil)

			// 0.5.0 has stored the hash of all bytes.
			whole, err := b.Hash(t.Context(), file)
			require.NoError(t, err)
			root.Hash = whole
			expect(t, t.Context(), b.Checker, root, true, nil)
		}
	})
}

// 0.7.0 has cut only one line end from a file.
func TestAPasswordWithALineEndStillLogsIn(t *testing.T) {
	withLogins(t, func(t *testing.T, b *loginBench) {
		hash, err := b.Hash(t.Context(), "secret\n")
		require.NoError(t, err)
		for _, sent := range []string{"secret\n", "secret\n\n"} {
			root := Attempt{User: "root", Password: sent, Hash: hash, MayBeFile: true}
			expect(t, t.Context(), b.Checker, root, true, nil)
		}
	})
}
