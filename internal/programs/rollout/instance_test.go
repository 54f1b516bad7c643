package rollout

import (
	"errors"
	"strings"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/cairn-kv/cairn/internal/programs/roster"
)

// lone drives one instance by hand, for the kinds of instances that the simulation does not have.
type lone struct {
	*Instance
	w       *world // only for its settings and its time
	actions []Action
}

const loneAddress = "10.0.0.1:80"

func newLone(cfg Config) *lone {
	l := &lone{w: newWorld(0)}
	cfg.Newest = l.settings()
	l.Instance = New(cfg)
	l.step(Tick{})
	return l
}

func (l *lone) settings() *Settings { return l.w.settingsOf([]string{shared}, l.w.revision) }

func (l *lone) step(e Event) { l.actions = append(l.actions, l.Step(l.w.now, e)...) }

func (l *lone) checkFor(d time.Duration, result error) {
	for range d / time.Second {
		l.w.now = l.w.now.Add(time.Second)
		l.step(Checked{result})
	}
}

func (l *lone) change() {
	l.w.put(shared, good)
	l.step(SettingsRead{l.settings()})
	l.checkFor(time.Second, nil)
}

func (l *lone) said(text string) (times int) {
	for _, a := range l.actions {
		if say, ok := a.(Say); ok && strings.Contains(say.Text, text) {
			times++
		}
	}
	return times
}

// progress is that of a service which also has a healthy instance.
func (l *lone) progress() Progress {
	newest := l.settings().Stamp
	healthy := roster.Record{State: roster.Healthy, Runs: newest, Wants: newest}
	return ProgressOf(roster.New(1, []*roster.Entry{
		{Address: loneAddress, Alive: true, Record: l.record()},
		{Address: "10.0.0.2:80", Alive: true, Record: healthy},
	}), map[string]roster.Layer{shared: newest.Layers[0]})
}

func TestAnInstanceWithoutWatchThatNeverGetsHealthyHoldsNobodyUp(t *testing.T) {
	l := newLone(Config{Service: true})
	l.checkFor(time.Minute, errors.New("no response"))
	require.False(t, l.progress().Complete(), "it may be slow")
	require.Equal(t, loneAddress, l.progress().Awaited.Address)

	l.checkFor(unknownStartTimeout, errors.New("no response"))
	require.True(t, l.progress().Complete())
	require.Equal(t, "no response", l.progress().Sick[0].Cause)

	l.checkFor(time.Second, nil)
	require.Equal(t, 2, l.progress().Done)
}

func TestAnInstanceWithoutWatchEndsTheWaitForAChange(t *testing.T) {
	l := newLone(Config{Service: true})
	l.checkFor(time.Second, nil)
	l.w.put(shared, good)
	require.ErrorContains(t, l.progress().Err, "runs without --watch")
}

func TestEachChangeNamesTheMissingPermission(t *testing.T) {
	denial := errors.New("the user needs a permission")
	for name, events := range map[string][]Event{
		"to read": {RosterDenied{denial}},
		"to write": {RosterRead{Roster: roster.New(1, nil), Address: loneAddress},
			Recalled{make([]*Settings, 1)}, Written{Err: denial, Denied: true}},
	} {
		t.Run(name, func(t *testing.T) {
			l := newLone(Config{Service: true, Follows: true})
			for _, e := range events {
				l.step(e)
			}
			l.checkFor(10*time.Second, nil)
			l.step(Registered{})
			for changes := 1; changes <= 2; changes++ {
				l.change()
				l.checkFor(time.Minute, nil)
				require.Equal(t, changes, l.said(denial.Error()))
			}
			require.NotContains(t, l.actions, Stop{})
		})
	}
}

func TestAProgramThatHasDoneItsWorkDoesNotGoBack(t *testing.T) {
	l := newLone(Config{Follows: true})
	l.checkFor(10*time.Second, nil)
	l.change()
	l.step(ProgramEnded{"signal: terminated"})
	l.checkFor(10*time.Second, nil)
	l.step(ProgramEnded{})
	require.Equal(t, Exit{}, l.actions[len(l.actions)-1])
}

func TestSteadyWritesHoldNoRestartBack(t *testing.T) {
	l := newLone(Config{Follows: true})
	l.checkFor(10*time.Second, nil)
	for range 10 {
		l.w.now = l.w.now.Add(burstPause / 2)
		l.step(Tick{})
		l.w.put(shared, good)
		l.step(SettingsRead{l.settings()})
	}
	require.Contains(t, l.actions, Stop{})
}

// startAfter starts a process without --watch at the address of one that has left a record.
func startAfter(last roster.Record) *lone {
	l := newLone(Config{Service: true})
	l.step(RosterRead{Address: loneAddress,
		Roster: roster.New(1, []*roster.Entry{{Address: loneAddress, Record: last}})})
	return l
}

func TestACrashLoopWithoutWatchIsCounted(t *testing.T) {
	last := roster.Record{State: roster.Healthy} // its process has vanished
	for crashes := 1; crashes <= 3; crashes++ {
		l := startAfter(last)
		l.step(ProgramEnded{"exit status 1"})
		last = *l.actions[len(l.actions)-1].(Exit).Record
		require.Equal(t, crashes, last.Crashes)
	}

	l := startAfter(last)
	first := l.actions[len(l.actions)-1].(Write).Record
	require.Equal(t, roster.Starting, first.State)
	require.Equal(t, 4, first.Crashes)
	l.checkFor(time.Second, nil)
	require.Zero(t, l.record().Crashes, "it is healthy")
}

func TestAStartWithoutWatchAfterAGoodEndFollowsNoCrash(t *testing.T) {
	for _, end := range [][]Event{{ProgramEnded{}}, {StopAsked{}, ProgramEnded{"signal: killed"}}} {
		l := startAfter(roster.Record{State: roster.Healthy})
		for _, e := range end {
			l.step(e)
		}
		last := l.actions[len(l.actions)-1].(Exit).Record
		require.Zero(t, startAfter(*last).record().Crashes, last.Cause)
	}
}
