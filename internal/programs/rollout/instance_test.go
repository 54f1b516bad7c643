package rollout_test

import (
	"errors"
	"strings"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	. "github.com/cairn-kv/cairn/internal/programs/rollout"
	"github.com/cairn-kv/cairn/internal/programs/roster"
)

// lone drives one instance by hand, for the kinds of instances that the simulation does not have.
type lone struct {
	*Instance
	w       *world
	n       *node // only for its calls
	denial  error // of each write
	actions []Action
	done    int
}

func newLone(w *world, cfg Config) *lone {
	l := &lone{w: w, n: &node{w: w, address: "lone:80", prefixes: []string{shared}}}
	if cfg.Newest == nil {
		cfg.Newest = l.n.read()
	}
	w.values++
	cfg.Machine, cfg.Process = "lone", string(rune('a'+w.values))
	l.Instance = New(cfg)
	l.step(Tick{})
	return l
}

// connected returns an instance of a service that has read the records.
func connected(w *world, cfg Config) *lone {
	cfg.Service = true
	l := newLone(w, cfg)
	l.readRoster()
	return l
}

func (l *lone) readRoster() { l.step(RosterRead{Roster: l.w.roster(), Address: l.n.address}) }

func (l *lone) step(e Event) {
	l.actions = append(l.actions, l.Step(l.w.now, e)...)
	for l.done < len(l.actions) {
		l.done++
		switch a := l.actions[l.done-1].(type) {
		case Write:
			if l.denial != nil {
				l.step(Written{Err: l.denial, Denied: true})
				continue
			}
			l.step(l.n.write(a))
			l.readRoster()
		case Announce:
			l.n.register()
		case Withdraw:
			l.step(l.n.withdraw())
		case Exit:
			l.n.exit(a)
		}
	}
}

func (l *lone) checkFor(d time.Duration, result error) {
	for range d / time.Second {
		l.w.now = l.w.now.Add(time.Second)
		l.step(Checked{Err: result})
	}
}

func (l *lone) change(kind string) {
	l.w.put(shared, kind)
	l.step(SettingsRead{Settings: l.n.read()})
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

func (l *lone) started() (values []string) {
	for _, a := range l.actions {
		if start, ok := a.(Start); ok {
			values = append(values, start.Settings.Effect)
		}
	}
	return values
}

func (l *lone) last() Action { return l.actions[len(l.actions)-1] }

func TestAnInstanceWithoutWatchThatNeverGetsHealthyIsLost(t *testing.T) {
	w := newWorld(0)
	l := connected(w, Config{})
	l.checkFor(time.Minute, errors.New("no response"))
	require.NoError(t, w.progress(0).Err, "it may be slow")
	require.Equal(t, "no response", w.progress(0).Awaited.Cause)

	l.checkFor(2*time.Minute, errors.New("no response"))
	require.ErrorContains(t, w.progress(0).Err, "was not healthy after 2m0s: no response")

	l.checkFor(time.Second, nil)
	require.False(t, w.progress(0).Reached, "one check proves little")
	l.checkFor(3*time.Second, nil)
	require.True(t, w.progress(0).Reached)
}

func TestAnInstanceWithoutWatchEndsTheWaitForAChange(t *testing.T) {
	w := newWorld(0)
	connected(w, Config{}).checkFor(time.Second, nil)
	w.put(shared, good)
	require.ErrorContains(t, w.progress(0).Err, "runs without --watch")
}

func TestEachChangeNamesTheMissingPermission(t *testing.T) {
	denial := errors.New("the user needs a permission")
	for _, mayRead := range []bool{false, true} {
		l := newLone(newWorld(0), Config{Service: true, Follows: true})
		l.denial = denial
		if mayRead {
			l.readRoster()
		} else {
			l.step(RosterDenied{Err: denial})
		}
		l.checkFor(10*time.Second, nil)
		for changes := 1; changes <= 2; changes++ {
			l.change(good)
			l.checkFor(time.Minute, nil)
			require.Equal(t, changes, l.said(denial.Error()))
		}
		require.Equal(t, []string{"good #1"}, l.started())
		require.NotContains(t, l.actions, Stop{})
	}
}

func TestAProgramThatHasDoneItsWorkDoesNotGoBack(t *testing.T) {
	l := newLone(newWorld(0), Config{Follows: true})
	l.checkFor(10*time.Second, nil)
	l.change(good)
	l.step(ProgramEnded{Failure: "signal: terminated"})
	l.step(ProgramEnded{})
	require.Equal(t, Exit{}, l.last())
	require.Len(t, l.started(), 2)
}

func TestAProgramWithoutAServiceNeverBeginsWithOldSettings(t *testing.T) {
	w := newWorld(0)
	old := Copy{Settings: (&node{w: w, prefixes: []string{shared}}).read()}
	value := w.put(shared, good)
	l := newLone(w, Config{Follows: true, Copy: old})
	l.step(ProgramEnded{Failure: "exit status 1"})
	require.Equal(t, Exit{}, l.last())
	require.Equal(t, []string{value}, l.started())

	w.put(shared, refused)
	l = newLone(w, Config{Follows: true, Copy: old})
	require.ErrorContains(t, l.last().(Exit).Refusal, "would set PATH")
	require.Empty(t, l.started())
}

func TestSteadyWritesHoldNoRestartBack(t *testing.T) {
	l := newLone(newWorld(0), Config{Follows: true})
	l.checkFor(10*time.Second, nil)
	for range 10 {
		l.w.now = l.w.now.Add(250 * time.Millisecond)
		l.step(Tick{})
		l.w.put(shared, good)
		l.step(SettingsRead{Settings: l.n.read()})
	}
	require.Contains(t, l.actions, Stop{})
}

func TestEachStartThatFailsLeavesItsCause(t *testing.T) {
	missing := sourceOf(nil).Unread(0, errors.New("no such program"))
	for cause, start := range map[string]func(*world){
		"no such program": func(w *world) { connected(w, Config{Newest: missing}) },
		"exit status 1": func(w *world) {
			connected(w, Config{}).step(ProgramEnded{Failure: "exit status 1"})
		},
		"exit status 0": func(w *world) { connected(w, Config{}).step(ProgramEnded{}) },
	} {
		w := newWorld(0)
		start(w)
		require.Contains(t, w.service().Problems()[0].Text, cause)

		l := connected(w, Config{})
		require.Equal(t, 1, w.service().Lost, "a crash loop is starting for most of the time")
		l.checkFor(4*time.Second, nil)
		require.Empty(t, w.service().Problems())

		// The same mistake beside the instance leaves its record alone.
		connected(w, Config{Newest: missing})
		require.Equal(t, roster.Serving, w.roster().Entries[0].Phase)
	}
}

func TestAStartAfterAGoodEndIsNoLoss(t *testing.T) {
	for _, end := range [][]Event{{ProgramEnded{}},
		{StopAsked{}, ProgramEnded{Failure: "signal: killed"}}} {
		w := newWorld(0)
		l := connected(w, Config{})
		l.checkFor(time.Second, nil)
		for _, e := range end {
			l.step(e)
		}
		require.True(t, w.roster().Entries[0].WasStopped())
		connected(w, Config{})
		require.Empty(t, w.service().Problems())
	}
}
