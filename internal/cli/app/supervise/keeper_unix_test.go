//go:build unix

package supervise

import (
	"os"
	"syscall"
	"testing"
	"time"

	"github.com/stretchr/testify/require"
)

func TestASecondSignalMakesNoStopLonger(t *testing.T) {
	k := &keeper{program: program{StopTimeout: time.Hour}, facts: facts{stop: noStop}}
	k.facts.stop.KillAt = systemClock() + time.Minute
	first := k.facts.stop.KillAt
	k.stop(stopCause{Signal: syscall.SIGTERM})
	require.Equal(t, first, k.facts.stop.KillAt)
}

func TestAShortBackgroundProcessCostsAShortWait(t *testing.T) {
	k := &keeper{facts: facts{lease: deadlines{never, never}, stop: noStop, firstEnded: true}}
	require.Equal(t, firstPoll, k.untilNextStep())
	k.facts.now = time.Hour
	require.Equal(t, waitingPoll, k.untilNextStep())
}

// The collector of garbage would hide that from a test that counts descriptors.
func TestTheSupervisorClosesTheInputOfAProgram(t *testing.T) {
	input, err := os.Open(os.DevNull)
	require.NoError(t, err)
	k := &keeper{program: program{Path: []byte(t.TempDir()), Args: asBytes([]string{"folder"}),
		Lease: deadlines{never, never}}}
	require.True(t, supervise(k, input, nil, []os.Signal{syscall.SIGTERM}).NotStarted)
	require.ErrorIs(t, input.Close(), os.ErrClosed)
}
