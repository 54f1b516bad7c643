//go:build e2e && unix

package cluster

import (
	"flag"
	"fmt"
	"maps"
	"math/rand/v2"
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/cairn-kv/cairn/test/testtime"
)

var operatorRounds = flag.Int("archive.operator", 3, "rounds of TestArchiveOperator")

// In each round, an operator meets some incidents, and asks the archive for the past of production
// after each one. A result must equal the model. A refusal must change nothing, and the same
// question with the URL of the timeline must get its result.
func TestArchiveOperator(t *testing.T) {
	t.Parallel()
	incidents := []struct {
		name string
		run  func(*operator)
	}{
		{"rehearsal", (*operator).rehearse},
		{"failover", (*operator).failOver},
		{"second restore", (*operator).restoreTwice},
		{"surviving cluster", (*operator).outliveFailover},
		{"store outage", (*operator).loseStore},
		{"missing object", (*operator).loseObject},
		{"doctor", (*operator).followDoctor},
	}
	const perRound = 3
	for seed := *archiveSeed; seed < *archiveSeed+uint64(*operatorRounds); seed++ {
		t.Run(fmt.Sprint(seed), func(t *testing.T) {
			t.Parallel()
			o := newOperator(t, seed)
			// Three seeds in a row share a deck, so they have each incident.
			deck := rand.New(rand.NewPCG((seed-1)/3, 0)).Perm(len(incidents))
			deck = append(deck, o.IntN(len(incidents)), len(incidents)-1)
			for _, i := range deck[(seed-1)%3*perRound:][:perRound] {
				t.Log("incident:", incidents[i].name)
				incidents[i].run(o)
				o.ask()
			}
			o.promote()
		})
	}
}

// rehearse restores beside an idle production, and starts the result with the same archive.
func (o *operator) rehearse() {
	if o.IntN(4) == 0 {
		s := o.newSite()
		o.mustRestore(s, o.url(), "--at", "latest", "--bump-revision", "0")
		s.Start()
		mustPut(o.t, s.Connect(), "0", "of a copy")
		s.Out.Await(o.t, "is a copy of")
		s.Kill()
		return
	}
	s := o.newSite()
	o.mustRestore(s, o.url(), "--at", "latest")
	o.found(s, o.prod.past)
	o.forked = true
	if o.IntN(3) == 0 {
		time.Sleep(notice) // real time: how long the rehearsal runs
	}
	s.Stop()
	testtime.Until(o.t, "production to respond", func() bool { return o.timeline(o.prod).IsTip() })
	o.prod.past[len(o.prod.past)-1].time = time.Now()
	o.askLatest()
}

// notice is longer than a restored cluster waits for a sign of life from the old one.
const notice = 1200 * time.Millisecond

// failOver loses production, and restores its end or an earlier revision, perhaps elsewhere.
func (o *operator) failOver() {
	old, s := o.prod, o.newSite()
	old.Kill()
	i, moves := o.somePast(), o.IntN(3) == 0
	if !moves {
		s.Peer, old.Peer = old.Peer, s.Peer // the old machine may boot again
	}
	o.mustRestore(s, o.url(), "--at", old.past[i].rev())
	o.found(s, old.past[:i+1])
	o.takeOver(s)
	if moves || i < len(old.past)-1 {
		o.forked = true
	} else {
		testtime.Until(o.t, "the takeover", func() bool { return !o.timeline(old).IsTip() })
	}
}

// restoreTwice runs one command with a fixed bump for two clusters, as the chart does.
func (o *operator) restoreTwice() {
	old, s, url := o.prod, o.newSite(), o.url()
	old.Kill()
	bump := fmt.Sprint(o.highest - old.latest().revision + 1e9)
	o.mustRestore(s, url, "--at", "latest", "--bump-revision", bump)
	o.found(s, old.past)
	s.Kill()
	require.NoError(o.t, os.RemoveAll(s.Dir))
	out, ok := o.restore(s, url, "--at", "latest", "--bump-revision", bump)
	require.False(o.t, ok, out)
	bump = regexp.MustCompile(`each member --bump-revision (\d+)`).FindStringSubmatch(out)[1]
	o.mustRestore(s, url, "--at", "latest", "--bump-revision", bump)
	o.found(s, old.past)
	o.takeOver(s)
	o.forked = true
}

// outliveFailover lets the machine of the old cluster boot again.
func (o *operator) outliveFailover() {
	old := o.prod
	o.failOver()
	before := o.timeline(old).To.Index
	old.Start()
	if o.IntN(2) == 0 {
		o.write(old)
		o.ship(old)
	}
	testtime.Until(o.t, "an object", func() bool { return o.timeline(old).To.Index > before })
	o.forked, o.survivors = true, append(o.survivors, old)
	o.askLatest()
}

// loseStore writes and restarts while the store is down.
func (o *operator) loseStore() {
	s := o.prod
	o.mount(s, o.key)
	o.write(s)
	want := s.latest()
	if o.IntN(2) == 0 {
		at := []string{"latest", time.Now().Format(time.RFC3339Nano)}[o.IntN(2)]
		out, ok := o.undo(at, want, "--command-timeout=1s")
		require.False(o.t, ok, out)
	}
	killed := o.IntN(2) == 0
	if killed {
		s.Kill()
		time.Sleep(time.Second) // real time: the precision of times
	} else {
		s.Stop()
	}
	want.time = nextMillisecond()
	s.Start()
	o.mount(s, o.URL)
	o.ship(s)
	out, ok := o.check(want, o.url(), "--at", want.at())
	require.True(o.t, ok || killed && untimed.MatchString(out), out)
	s.restorable = len(s.past) - 1
}

// loseObject deletes an object of production. No reader can notice the loss of the very last one.
func (o *operator) loseObject() {
	s := o.prod
	o.write(s)
	o.ship(s)
	bases := o.timeline(s).Bases
	base := bases[len(bases)-1]
	parts, _ := filepath.Glob(o.URLOf(base.Name) + "/*")
	log, _ := filepath.Glob(o.url() + "/log/*/*")
	all := slices.Concat(parts, log[:len(log)-1])
	require.NoError(o.t, os.Remove(all[o.IntN(len(all))]))
	o.check(s.latest(), o.url(), "--at", "latest")
	status := fmt.Sprint("cairn archive status ", o.url(), " --archive-key-file ", o.key)
	if out, _ := o.shell.command(status).CombinedOutput(); o.IntN(2) == 0 &&
		strings.Contains(string(out), "cairn archive base") {
		o.shell.run(printed(o.t, string(out), "cairn archive base"))
	}
	testtime.Until(o.t, "a new base", func() bool {
		t := o.timeline(s)
		holes, err := o.Holes(o.t.Context(), t)
		return err == nil && t.Restorable() && (holes == nil || holes[len(holes)-1].Until != nil)
	})
	o.write(s)
	o.ship(s)
	s.restorable = len(s.past) - 1
	o.askLatest()
}

// followDoctor does what the doctor says. Afterwards, no command may ask for a timeline.
func (o *operator) followDoctor() {
	if !o.forked {
		o.rehearse()
	}
	for _, s := range o.survivors {
		s.Kill()
	}
	var out string
	diagnose := func(forked bool) {
		testtime.Until(o.t, "the doctor", func() bool {
			return strings.Contains(page(o.t, o.prod.URL()+"/cairn/report"), `"forks"`) == forked
		})
		out, _ = o.try("doctor", "--endpoints", o.prod.URL())
	}
	diagnose(o.forked)
	for o.forked { // a retired timeline may uncover the one that it has continued
		status := o.shell.run(printed(o.t, out, "cairn archive status"))
		tips := regexp.MustCompile(`(?m)^  (\S+), keys: `).FindAllStringSubmatch(status, -1)
		for _, tip := range tips {
			if !strings.Contains(tip[1], o.prod.timeline) {
				retire := printed(o.t, status, "cairn archive retire")
				o.shell.run(strings.Replace(retire, "TIMELINE", tip[1], 1))
			}
		}
		o.forked = len(tips) > 0
	}
	diagnose(false)
	require.NotContains(o.t, out, "a restore will ask")
	o.askLatest()
}

// ask restores or undoes to a state that production has had.
func (o *operator) ask() {
	want := o.prod.past[o.somePast()]
	at := []string{want.rev(), want.at()}[o.IntN(2)]
	switch o.IntN(3) {
	case 0:
		o.askFor(want, at)
	case 1:
		out, ok := o.undo(at, want)
		require.True(o.t, ok, out)
	default: // also from before a restore, or before a hole
		want = o.prod.past[o.IntN(len(o.prod.past))]
		o.undo(want.rev(), want)
	}
}

func (o *operator) askLatest() { o.askFor(o.prod.latest(), "latest") }

func (o *operator) askFor(want modelState, at string) {
	out, ok := o.check(want, "--at", at)
	if ok {
		return
	}
	require.True(o.t, o.forked, out)
	require.Contains(o.t, out, "\n  "+o.url()+"\n")
	out, ok = o.check(want, o.url(), "--at", at)
	require.True(o.t, ok, out)
}

// undo resets all keys of production. The result is the wanted state, or no write at all.
func (o *operator) undo(at string, want modelState, flags ...string) (out string, ok bool) {
	s := o.prod
	out, err := o.try(append([]string{"undo", "", "--at", at, "--changed", "--created", "--yes",
		"--endpoints", s.URL(), "--command-timeout", testtime.Patience.String(), "--dial-timeout",
		testtime.Patience.String()}, flags...)...)
	keys, revision := contents(o.t, s.Member)
	if o.logResult(err); err != nil {
		require.Equal(o.t, s.latest().revision, revision, out)
		return out, false
	}
	require.Equal(o.t, want.keys, keys, out)
	if revision > s.latest().revision {
		s.past = append(s.past, modelState{revision: revision, keys: maps.Clone(want.keys)})
		o.ship(s)
	}
	return out, true
}

// promote loses production for the last time. Its standby has seen the incidents.
func (o *operator) promote() {
	o.prod.Kill()
	out, err := o.try("archive", "promote", "--force")
	if o.logResult(err); err != nil {
		require.True(o.t, o.forked, out)
		require.Zero(o.t, o.timeline(o.prod).End)
		o.run("archive", "promote", "--force", o.url())
	}
	o.standby.AwaitEnd()
	require.True(o.t, o.standby.Cmd.ProcessState.Success(), o.standby.Out)
	keys, revision := storedKeys(o.t, o.standby.Dir)
	require.Equal(o.t, o.prod.latest().keys, keys)
	require.Greater(o.t, revision, o.highest)
}
