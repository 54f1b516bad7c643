package supervise

import (
	"os"
	"syscall"
	"testing"
	"testing/synctest"
	"time"

	"github.com/stretchr/testify/require"
)

func TestTheEffectOfASignal(t *testing.T) {
	for f, want := range map[signalFacts]effect{
		{syscall.SIGTERM, false, never, false}:            stopProgram,
		{syscall.SIGINT, false, never, false}:             stopProgram,
		{syscall.SIGQUIT, false, never, false}:            stopProgram,
		{syscall.SIGHUP, true, never, false}:              stopProgram,
		{syscall.SIGHUP, false, never, false}:             passOn,
		{syscall.SIGALRM, false, 0, false}:                passOn,
		{syscall.SIGPIPE, false, never, false}:            drop,
		{syscall.SIGTERM, false, time.Millisecond, false}: drop,
		{syscall.SIGTERM, false, time.Second, false}:      stopProgram,
		{syscall.SIGABRT, false, never, false}:            passOn,
		{syscall.SIGABRT, false, never, true}:             abortProgram,
		{syscall.SIGTERM, false, never, true}:             abortProgram,
		{syscall.SIGTERM, false, time.Second, true}:       stopProgram,
	} {
		require.Equal(t, want, effectOf(f), "%+v", f)
	}
}

// A process manager signals cairn and the program at once, in either order.
func TestAStopAroundTheEndPutsItInDoubt(t *testing.T) {
	const runs = time.Minute
	for afterEnd, done := range map[time.Duration]bool{
		-time.Second: true, -time.Millisecond: false, 50 * time.Millisecond: false, time.Hour: true,
	} {
		synctest.Test(t, func(t *testing.T) {
			source := make(chan os.Signal, 1)
			s := newSignals(source)
			defer s.Release()
			s.catch(t.Context())
			defer time.AfterFunc(runs+afterEnd, func() { source <- syscall.SIGTERM }).Stop()
			started := time.Now()
			time.Sleep(runs)
			require.Equal(t, done, s.Settle(Result{}, started).Done(), afterEnd)
		})
	}
}

func TestTheWaitAfterAJobIsASmallPartOfItsTime(t *testing.T) {
	const ms = time.Millisecond
	for runs, waits := range map[time.Duration]time.Duration{
		2 * ms: 2 * ms, 200 * ms: 10 * ms, 3 * time.Second: 30 * ms, time.Hour: 100 * ms,
	} {
		synctest.Test(t, func(t *testing.T) {
			source := make(chan os.Signal, 1)
			s := newSignals(source)
			defer s.Release()
			s.catch(t.Context())
			time.AfterFunc(runs+waits-ms, func() { source <- syscall.SIGTERM })
			started := time.Now()
			time.Sleep(runs)
			require.False(t, s.SettleSoon(Result{}, started).Done(), "with a stop meanwhile")
			require.Equal(t, runs+waits, time.Since(started))
		})
	}
}

func (t testimony) askForStop() testimony { return t }

func TestTheSupervisorTellsWhetherAStopHasReachedTheProgram(t *testing.T) {
	for _, c := range []struct {
		told      testimony
		sinceStop time.Duration
		done      bool
	}{
		{stopNotSeen, 0, true}, {stopSeen, 0, false}, {stopSeen, time.Minute, false},
		{noTestimony, 0, false}, {noTestimony, time.Minute, true},
	} {
		synctest.Test(t, func(t *testing.T) {
			s := newSignals(make(chan os.Signal))
			defer s.Release()
			s.catch(t.Context())
			require.True(t, s.Settle(Result{witness: c.told}, time.Now()).Done(), "without a stop")
			s.receive(syscall.SIGTERM)
			time.Sleep(c.sinceStop)
			require.Equal(t, c.done, s.Settle(Result{witness: c.told}, time.Now()).Done(), c)
		})
	}
}

// A manager that signals the children first must not cost a task its attempt.
func TestTheStopThatFollowsASignalToTheSupervisorIsAwaited(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		source := make(chan os.Signal, 1)
		s := newSignals(source)
		defer s.Release()
		ctx, outside := s.catch(t.Context()), Result{Signaled: true, Outside: true}
		started := time.Now().Add(-time.Minute)
		require.Equal(t, outside, s.Settle(outside, started))
		time.AfterFunc(time.Millisecond, func() { source <- syscall.SIGTERM })
		require.Equal(t, outside, s.Settle(outside, started))
		require.Error(t, ctx.Err())
	})
}

// etcdctl ignores a signal that would end the program of its lock.
func TestUnderTheNameOfEtcdNoSignalIsPassedOn(t *testing.T) {
	for stopsOnly, want := range map[bool]int{false: 1, true: 0} {
		s := newSignals(nil)
		s.StopsOnly = stopsOnly
		s.receive(syscall.SIGALRM)
		require.Len(t, s.passed, want)
	}
}
