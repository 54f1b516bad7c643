package queuecmd

import (
	"os"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/cairn-kv/cairn/internal/cli/app/supervise"
)

func TestWhatBecomesOfATask(t *testing.T) {
	failure := supervise.Result{Code: 1}
	outside := supervise.Result{Signaled: true, Outside: true}
	for _, c := range []struct {
		why           string
		result        supervise.Result
		stopped, last bool
		want          ending
	}{
		{"a success", supervise.Result{}, false, true, finished},
		{"a success during the stop", supervise.Result{}, true, false, finished},
		{"exit code 0 after a signal", supervise.Result{Signaled: true}, true, true, givenBack},
		{"a signal that was passed on", supervise.Result{Signaled: true}, false, true, givenBack},
		{"the signal of systemd", outside, true, true, givenBack},
		{"a command that signals its parent", outside, false, false, failed},
		{"a command that cannot start", supervise.NotStarted(os.ErrNotExist), false, true, givenBack},
		{"a lease that has ended", supervise.Result{Expired: true}, false, false, failed},
		{"a failure", failure, false, false, failed},
		{"the last failure", failure, false, true, setAside},
		{"a failure during the stop", failure, true, true, givenBack},
	} {
		require.Equal(t, c.want, endingOf(c.result, c.stopped, c.last), c.why)
	}
}

func TestOnlyASuccessWithAttemptsToSpareOverlapsTheNextTask(t *testing.T) {
	require.True(t, mayOverlap(supervise.Result{}, 1, 2))
	require.False(t, mayOverlap(supervise.Result{}, 1, 1))
	require.False(t, mayOverlap(supervise.Result{}, 2, 5))
	require.False(t, mayOverlap(supervise.Result{Code: 1}, 1, 5))
	require.False(t, mayOverlap(supervise.Result{Signaled: true}, 1, 5))
}
