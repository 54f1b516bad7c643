//go:build unix

package supervise

import (
	"os"
	"syscall"
	"testing"
	"testing/synctest"
	"time"

	"github.com/stretchr/testify/require"
)

// A process manager may signal the supervisor just after the caller.
func TestTheAnswerOfASupervisorWaitsForALateSignal(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		stops, log, began := make(chan os.Signal), &stopLog{}, systemClock()
		defer close(stops)
		go log.record(stops)
		require.Equal(t, stopNotSeen, log.answer(began))
		time.AfterFunc(doubtWindow/2, func() { stops <- syscall.SIGTERM })
		require.Equal(t, stopSeen, log.answer(began))
		require.Equal(t, stopNotSeen, log.answer(systemClock()+time.Second), "a later program")
	})
}

func TestASupervisorThatHasEndedTellsNothing(t *testing.T) {
	link, theirs, err := newLink()
	require.NoError(t, err)
	defer func() { _ = link.Close() }()
	p := &supervisorProcess{link: link, reports: make(chan report), linkEnded: make(chan struct{})}
	go p.receive()
	require.NoError(t, theirs.Close())
	require.Equal(t, noTestimony, programWitness{process: p}.askForStop())
}
