package supervise

import (
	"os"
	"slices"
	"strings"
	"sync"
	"sync/atomic"
	"syscall"
	"testing"
	"testing/synctest"
	"time"

	"github.com/stretchr/testify/require"
)

const testPeriod = 5 * time.Second

// manager has the watchdog of systemd: the first READY=1 and each ping begin a period.
type manager struct {
	*Signals
	kills atomic.Int32

	mu       sync.Mutex
	messages []string
	dog      *time.Timer
}

func underManager(t *testing.T, test func(*testing.T, *manager)) {
	synctest.Test(t, func(t *testing.T) {
		m := &manager{Signals: newSignals(make(chan os.Signal))}
		m.unit = newUnit(testPeriod, func() int { return int(m.kills.Load()) }, m.hear)
		defer m.Release()
		m.catch(t.Context())
		test(t, m)
	})
}

func (m *manager) hear(message string) {
	m.mu.Lock()
	defer m.mu.Unlock()
	m.messages = append(m.messages, message)
	switch isReady := strings.HasPrefix(message, "READY=1"); {
	case m.dog == nil && (isReady || message == "WATCHDOG=1"):
		m.dog = time.AfterFunc(testPeriod, func() { m.receive(syscall.SIGABRT) })
	case message == "WATCHDOG=1":
		m.dog.Reset(testPeriod)
	}
}

func (m *manager) heard() []string {
	m.mu.Lock()
	defer m.mu.Unlock()
	return slices.Clone(m.messages)
}

func (m *manager) programSays(message string) {
	m.unit.observe(message)
	m.hear(message)
}

// strikesWithin returns when the watchdog has struck, or the time is over.
func (m *manager) strikesWithin(limit time.Duration) (after time.Duration, struck bool) {
	began := time.Now()
	select {
	case <-m.struck:
		return time.Since(began), true
	case <-time.After(limit):
		return limit, false
	}
}

func (m *manager) lives(t *testing.T, span time.Duration) {
	t.Helper()
	after, struck := m.strikesWithin(span)
	require.False(t, struck, "after %v", after)
}

func TestTheFirstStartDoesNotBeginTheWatchdog(t *testing.T) {
	underManager(t, func(t *testing.T, m *manager) {
		m.lives(t, time.Minute)
		m.unit.programStarts(Server)
		m.lives(t, time.Hour)
		require.Empty(t, m.heard())
	})
}

func TestARestartOutlastsTheWatchdogAndAHangDoesNot(t *testing.T) {
	underManager(t, func(t *testing.T, m *manager) {
		m.unit.programStarts(Server)
		m.lives(t, 10*time.Minute)
		m.programSays("READY=1")
		m.lives(t, testPeriod-time.Millisecond)
		m.unit.programStops()
		m.lives(t, time.Minute)
		m.unit.programHasEnded()
		m.lives(t, time.Hour)

		began := time.Now()
		m.unit.programStarts(Server)
		m.lives(t, 11*time.Minute) // its first start was slow, too
		m.programSays("READY=1")
		after, _ := m.strikesWithin(time.Hour)
		require.Equal(t, testPeriod, after)
		require.Error(t, m.ctx.Err())
		require.Equal(t, Result{Code: 1, Crashed: true, Failure: string(hung)},
			m.judge(Result{}, began))
		require.Zero(t, m.judge(Result{}, time.Now().Add(time.Second)), "a later program")
	})
}

func TestAStartThatHangsMeetsTheWatchdog(t *testing.T) {
	for says, limit := range map[string]time.Duration{
		"STATUS=loading": startTimeout, "EXTEND_TIMEOUT_USEC=600000000": 10 * time.Minute,
	} {
		underManager(t, func(t *testing.T, m *manager) {
			m.TellReady("Waiting")
			m.lives(t, time.Hour)
			m.unit.programStarts(Job)
			require.Contains(t, m.heard(), "STATUS=")
			m.programSays(says)
			after, _ := m.strikesWithin(time.Hour)
			require.InDelta(t, limit+testPeriod/2, after, float64(testPeriod/2), says)
		})
	}
}

func TestAProgramThatStopsByItselfNeedNotPing(t *testing.T) {
	underManager(t, func(t *testing.T, m *manager) {
		m.unit.programStarts(Server)
		m.programSays("READY=1")
		m.unit.observe("STOPPING=1")
		m.lives(t, time.Minute)
		_, struck := m.strikesWithin(time.Minute)
		require.True(t, struck)
	})
}

func TestATaskHasOnePeriod(t *testing.T) {
	underManager(t, func(t *testing.T, m *manager) {
		m.TellReady("")
		m.lives(t, time.Hour+time.Second)
		m.unit.programStarts(Task)
		after, _ := m.strikesWithin(time.Hour)
		require.Equal(t, testPeriod, after)
	})
}

func TestTheNextProgramHasThePeriodOfTheUnit(t *testing.T) {
	underManager(t, func(t *testing.T, m *manager) {
		m.unit.programStarts(Server)
		m.unit.observe("WATCHDOG_USEC=1000")
		m.unit.programHasEnded()
		require.Contains(t, m.heard(), "WATCHDOG_USEC=5000000")
	})
}

func TestOnlyARecentKillForMemoryExplainsAStop(t *testing.T) {
	for before, crashed := range map[time.Duration]bool{
		0: true, memoryPoll: true, 2*memoryPoll + time.Second: false,
	} {
		underManager(t, func(t *testing.T, m *manager) {
			began := time.Now()
			m.unit.programStarts(Server)
			time.Sleep(time.Minute - time.Millisecond)
			m.kills.Add(1)
			time.Sleep(before)
			m.receive(syscall.SIGTERM)
			time.Sleep(time.Minute) // the program stops in order
			require.Equal(t, crashed, m.judge(Result{}, began).Crashed, before)
		})
	}
}

func TestAScriptWhoseChildWasKilledForMemoryHasCrashed(t *testing.T) {
	underManager(t, func(t *testing.T, m *manager) {
		exited := Result{Code: 137, Failure: "exit status 137"}
		m.kills.Add(1)
		m.unit.programStarts(Server)
		require.Equal(t, exited, m.judge(exited, time.Now()), "that kill was an earlier one's")
		m.kills.Add(1)
		require.Equal(t, string(outOfMemory)+" (exit status 137)",
			m.judge(exited, time.Now()).Failure)
	})
}

func FuzzNoMessageGivesCairnANegativePeriod(f *testing.F) {
	f.Add("READY=1\nWATCHDOG_USEC=-5\nEXTEND_TIMEOUT_USEC=18446744073709551615")
	f.Add("WATCHDOG_USEC=1h1")
	f.Fuzz(func(t *testing.T, message string) {
		u := newUnit(testPeriod, func() int { return 0 }, func(string) {})
		u.programStarts(Server)
		u.observe(message)
		require.GreaterOrEqual(t, u.period, time.Duration(0))
	})
}
