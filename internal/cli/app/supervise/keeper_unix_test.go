//go:build unix

package supervise

import (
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
