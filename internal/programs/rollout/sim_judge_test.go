package rollout_test

import (
	"fmt"
	"strings"
	"testing"
	"time"

	"github.com/cairn-kv/cairn/internal/programs/overview"
	"github.com/cairn-kv/cairn/internal/programs/roster"
)

// judge has the invariants A to I of docs/decisions/rollout.md, and what only they know.
type judge struct {
	broken error
	always func() error // of one night
	ran    map[string]map[*node]bool

	confirmed int64          // the stable revision, when "--wait" has last succeeded
	victims   map[*node]bool // they have served, and were stopped for a change that fails at once
	deaths    int            // of machines, by settings that had failed before
	restored  bool           // and no person has acted since
	judgedAt  int64
	haltedAt  time.Time
}

// settleTime is enough for a call that has failed, its pause, and some late messages.
const settleTime = 20 * time.Second

func (w *world) fail(format string, args ...any) {
	if w.broken == nil {
		w.broken = fmt.Errorf(format, args...)
		w.note("BROKEN: %v", w.broken)
	}
}

func (w *world) check(t *testing.T, what ...any) {
	t.Helper()
	if w.broken != nil {
		t.Log("\n" + strings.Join(w.log[max(0, len(w.log)-*logLines):], "\n"))
		t.Log(w.roster().Stored.Encode())
		for _, e := range w.roster().Entries {
			t.Log(e.Address, e.Alive, e.Encode())
		}
		t.Fatal(append(what, w.broken)...)
	}
}

// afterAction follows each change, confirmation and retry of a person.
func (w *world) afterAction() {
	w.restored, w.deaths = false, 0
	clear(w.victims)
}

func (w *world) afterRestore() {
	w.afterAction()
	w.confirmed, w.restored = 0, true
	for _, n := range w.nodes {
		n.lastCut = w.now
	}
}

func (w *world) afterState(before, s roster.State) {
	switch {
	case s.ID != before.ID:
	case s.Stable != before.Stable:
		w.note("revision %d is stable", s.Stable)
		w.checkCompletion(before, s)
	case s.Target != before.Target && !w.steady:
		w.note("the target is revision %d", s.Target)
	}
	if s.Halt != nil && (before.Halt == nil || s.Target != before.Target) {
		w.note("halt: %s", s.Halt.Reason)
		w.haltedAt = w.now
	}
	if t := s.Turn; t != nil && (before.Turn == nil || before.Turn.Number != t.Number) {
		w.note("%s: %s", t.Kind, strings.Join(t.Holders, " "))
		if len(t.Holders) > max(1, len(w.nodes)/4) {
			w.fail("B: a wave has %d instances", len(t.Holders))
		}
	}
}

func (w *world) checkCompletion(before, s roster.State) {
	for _, n := range w.nodes {
		value := w.valueAt(n.prefixes, s.Stable)
		served := n.reachedFor(settleTime) && !n.stopping && !n.worksSince.IsZero() &&
			w.now.Sub(n.worksSince) > settleTime
		if served && n.value != value && n.failsAtOnce(value) {
			w.fail("G: %q is stable, although %s serves, and would fail with it", value, n.name)
		}
	}
	if before.Halt != nil && s.Target == before.Target {
		w.fail("G: a change is complete in a halt")
	}
}

func (w *world) beforeStart(n *node, value string) {
	if w.ran[value] == nil {
		w.ran[value] = map[*node]bool{}
	}
	w.ran[value][n] = true
	if w.alone || !n.reachedFor(settleTime) {
		return
	}

	if !w.hadSince(n, value, w.confirmed) {
		w.fail("A: %s starts with %q, which is older than what --wait has confirmed", n.name, value)
	}
	if copied := n.disk.Settings; w.restored && !w.isEtcd && copied != nil && n.starts > 0 &&
		value != copied.Effect && w.roster().Stored.Halt != nil {
		w.fail("I: a restore has reached the program of %s", n.name)
	}

	s := w.roster().Stored.State
	hasStable := s.Stable >= w.compacted ||
		(n.disk.Rollout == s.ID && n.disk.Settings.Stamp.Revision == s.Stable)
	n.retrial = s.Halt != nil && s.Stable > 0 && hasStable &&
		w.now.Sub(w.haltedAt) > 5*time.Second &&
		value == w.valueAt(n.prefixes, s.Target) && value != w.valueAt(n.prefixes, s.Stable) &&
		kindOf(w.valueAt(n.prefixes, s.Stable)) != refused &&
		w.valueAt(n.prefixes[:1], s.Stable) != ""
	trying := w.count(func(other *node) bool {
		return other.retrial && other.reachedFor(settleTime) &&
			(other == n || (!other.wasHealthy && w.now.Sub(other.startedAt) < 30*time.Second))
	})
	if trying > 1 {
		w.fail("C: two instances try failed settings at once")
	}
}

// hadSince reports whether a node's settings had a value at a revision, or later.
func (w *world) hadSince(n *node, value string, revision int64) bool {
	if revision == 0 || w.valueAt(n.prefixes, revision) == value {
		return true
	}
	for _, prefix := range n.prefixes {
		for _, kv := range w.versions[prefix+"value"] {
			if kv.ModRevision > revision && w.valueAt(n.prefixes, kv.ModRevision) == value {
				return true
			}
		}
	}
	return false
}

func (w *world) afterDeath(n *node) {
	if n.retrial {
		w.deaths++
	}
	if w.deaths > 1 {
		w.fail("C: known settings have killed two more machines")
	}
}

func (w *world) beforeStop(n *node) {
	if n.stopping || w.alone {
		return
	}
	if w.now.Sub(n.lastReached) > shutdownDelay+3*time.Second {
		w.fail("F: %s stops its program without the cluster", n.name)
	}
	if n.worksSince.IsZero() || w.now.Sub(n.worksSince) < settleTime || !n.reachedFor(settleTime) {
		return
	}
	if n.listed() || w.now.Sub(n.leftAt) < shutdownDelay {
		w.fail("%s stops a working program that callers still use", n.name)
	}
	if next := n.newest(); n.failsAtOnce(next) && n.code != "new" && kindOf(next) != forNew &&
		w.changedAt(n.prefixes) <= w.roster().Stored.Target {
		w.victims[n] = true
	}
	if len(w.victims) > 1 {
		w.fail("B: one bad change takes two serving instances out")
	}
}

// checkStep compares the report with the programs.
func (w *world) checkStep() {
	if w.always != nil {
		if err := w.always(); err != nil {
			w.fail("%v", err)
		}
	}
	if w.alone || w.down || (w.judgedAt == w.revision && w.now.Nanosecond() != 0) {
		return
	}
	w.judgedAt = w.revision
	reported := map[string]overview.Instance{}
	for _, in := range w.service().Instances {
		reported[in.Address] = in
	}
	reached := w.progress(1).Reached
	// With etcd, only the word of an instance shows a restore.
	reached = reached && (!w.isEtcd ||
		w.count(func(n *node) bool { return !n.reachedFor(settleTime) }) == 0)
	if reached {
		w.confirmed = max(w.roster().Stored.Stable, w.changedAt([]string{shared}))
	}
	for _, n := range w.nodes {
		if n.in != nil && !n.stopping && n.reachedFor(settleTime) {
			w.checkReport(n, reported[n.address], reached)
		}
	}
}

func (w *world) checkReport(n *node, in overview.Instance, reached bool) {
	lasted := func(since time.Time, d time.Duration) bool {
		return !since.IsZero() && w.now.Sub(since) > d
	}
	switch {
	case lasted(n.worksSince, settleTime) && (in.Lost || in.State == ""):
		w.fail("the report calls %s %q and lost, although it works", n.name, in.State)
	case n.value != "" && lasted(n.failsSince, 10*time.Second) && in.State == overview.Healthy:
		w.fail("the report calls %s healthy, although it fails", n.name)
	case reached && n.value != "" && n.value != n.newest() && in.State != overview.Vanished:
		w.fail("A: --wait succeeds, although %s runs %q", n.name, n.value)
	}
}

// checkMorning is for a service that nothing has disturbed for long.
func (w *world) checkMorning() {
	s, r := w.roster().Stored.State, w.service()
	newestEverywhere, late := true, false
	for _, n := range w.nodes {
		if n.offUntil.After(w.now.Add(5 * time.Second)) {
			continue
		}
		newestEverywhere = newestEverywhere && n.serves() && n.value == n.newest()
		stable := w.valueAt(n.prefixes, s.Stable)
		for _, value := range []string{stable, n.newest()} {
			kind := kindOf(value)
			late = late || kind == sickens || kind == exitsLate || kind == usesAll || kind == kills
		}
		hasStable := s.Stable >= w.compacted ||
			(n.disk.Rollout == s.ID && n.disk.Settings.Effect == stable)
		mayTry := s.Halt == nil || !s.Halt.NoTries
		could := (hasStable && n.canServe(stable) && mayTry) || (mayTry && n.canServe(n.newest()))
		if could && !late && !w.runUntil(15*time.Minute, n.serves) {
			w.fail("D: %s could serve, and does not", n.name)
		}
	}
	hasProblem := func() bool { return len(w.service().Problems()) > 0 }
	if !newestEverywhere && !late && len(r.Problems()) == 0 &&
		!w.runUntil(5*time.Minute, func() bool { return hasProblem() || w.allRunTheNewest() }) {
		w.fail("E: old settings run, and the report has no problem")
	}
}

// These are for the nights.

func (w *world) allRunTheNewest() bool {
	return w.count(func(n *node) bool { return n.value != n.newest() || (n.out() && !n.sick) }) == 0
}

// reachesAll returns the time until "--wait" succeeds.
func (w *world) reachesAll() time.Duration {
	began, serving := w.now, w.count(func(n *node) bool { return !n.sick })
	done := func() bool { return w.allRunTheNewest() && (w.alone || w.progress(serving).Reached) }
	if !w.runUntil(3*time.Minute+time.Duration(len(w.nodes))*20*time.Second, done) {
		w.fail("E: a good change has not reached all: %+v", w.progress(serving))
	}
	return w.now.Sub(began)
}

// waits returns what "--wait" ends with.
func (w *world) waits(instances int) (err error) {
	var wait overview.Wait
	ended := w.runUntil(15*time.Minute, func() bool {
		p := w.progress(instances)
		err = p.Err
		return wait.Left(p, w.now) == 0
	})
	if !ended {
		w.fail("--wait does not end: %+v", w.progress(instances))
	}
	return err
}

func (w *world) hasHalted(cause string) {
	err, halt := w.progress(0).Err, w.service().Halt
	if err == nil || halt == nil || !strings.Contains(err.Error(), cause) {
		w.fail("E: the report has no halt that says %q: %v", cause, err)
	}
}

func (w *world) atMostOneWaveIsOut() error {
	if out := w.count((*node).out); out > max(1, len(w.nodes)/4) {
		return fmt.Errorf("B: %d instances are out", out)
	}
	return nil
}

func (w *world) allServe() {
	for _, n := range w.nodes {
		if n.out() && !n.sick {
			w.fail("D: %s stays out", n.name)
		}
	}
}

func (w *world) reachesAtMost(limit int, value string) {
	if reached := len(w.ran[value]); reached > limit {
		w.fail("B: %q has reached %d instances", value, reached)
	}
}

func (w *world) starts() (sum int) {
	for _, n := range w.nodes {
		sum += n.starts
	}
	return sum
}

func (w *world) costs(starts int, what string, f func()) {
	before := w.starts()
	f()
	if cost := w.starts() - before; cost != starts {
		w.fail("%s has cost %d starts instead of %d", what, cost, starts)
	}
}
