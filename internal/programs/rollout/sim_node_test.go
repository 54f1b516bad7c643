package rollout_test

import (
	"errors"
	"fmt"
	"slices"
	"time"

	"github.com/cairn-kv/cairn/internal/programs/loss"
	. "github.com/cairn-kv/cairn/internal/programs/rollout"
	"github.com/cairn-kv/cairn/internal/programs/roster"
	"github.com/cairn-kv/cairn/internal/programs/source"
	"github.com/cairn-kv/cairn/internal/wire/follow"
)

// node is a machine, whose process manager starts "cairn run" again after each end.
type node struct {
	w         *world
	name      string
	address   string
	prefixes  []string
	startTime time.Duration // of its program
	moves     bool          // each process has a new address

	sick, cutOff, drained bool
	code                  string // "old", "new", "any" or "broken"
	offUntil              time.Time
	disk                  Copy
	noticed               follow.Position
	starts, processes     int
	lastCut               time.Time // it did not reach the cluster
	lastReached           time.Time

	process
}

// process is what a crash takes away.
type process struct {
	in       *Instance
	pending  []due
	stopping bool
	session  int // counts those that have ended
	history  int // of the world in this session

	value      string // of the program; empty while none runs
	startedAt  time.Time
	checkAt    time.Time // zero while there are no checks
	wasHealthy bool
	worksSince time.Time
	failsSince time.Time

	announced bool
	reported  string
	leftAt    time.Time
	renews    bool

	origin      loss.Origin
	readAt      int64 // the revision of the last settings; 0 before the list of a session
	seenChanges int
	seenRoster  *roster.Roster
	rosterAt    time.Time // the last one arrives, so that none overtakes it
	settingsAt  time.Time
	retrial     bool // it has begun with failed settings in a halt
	lastValue   string
}

type due struct {
	at time.Time
	do func()
}

func (w *world) add(prefixes ...string) *node {
	n := &node{w: w, name: fmt.Sprintf("vm%d", len(w.nodes)+1), code: "old",
		prefixes: append([]string{shared}, prefixes...), startTime: tick}
	if !w.steady {
		n.startTime = time.Duration(1+w.rand.IntN(10)) * tick
	}
	n.address = n.name + ":80"
	w.nodes = append(w.nodes, n)
	return n
}

func (n *node) listKey() string   { return service + "/" + n.address }
func (n *node) recordKey() string { return roster.Prefix(service) + n.address }
func (n *node) aliveKey() string  { return n.recordKey() + roster.AliveSuffix }
func (n *node) connected() bool   { return !n.w.down && !n.cutOff }
func (n *node) listed() bool      { return n.w.keys[n.listKey()] != nil }
func (n *node) newest() string    { return n.w.valueAt(n.prefixes, n.w.revision) }
func (n *node) serves() bool      { return n.works() && (n.w.alone || n.listed() || n.drained) }
func (n *node) out() bool         { return !n.serves() }

// reachedFor reports whether the node has had the cluster, and the same one, for some time.
func (n *node) reachedFor(d time.Duration) bool { return n.w.now.Sub(n.lastCut) >= d }

func (n *node) failsAtOnce(value string) bool {
	kind := kindOf(value)
	return slices.Contains([]string{exits, hangs, kills, usesAll}, kind) ||
		(n.code != "any" && (kind == forNew) != (n.code == "new"))
}

// canServe reports whether a program with a value would serve for good.
func (n *node) canServe(value string) bool {
	kind := kindOf(value)
	return (kind == good || kind == forNew || kind == slow) && !n.failsAtOnce(value) &&
		n.isFit(value)
}

func (n *node) isFit(value string) bool {
	return !n.sick && n.code != "broken" && !n.w.databaseDown && !n.w.revoked[value]
}

// works reports whether the program would answer a call.
func (n *node) works() bool {
	age := n.w.now.Sub(n.startedAt)
	if n.value == "" || age < n.startTime || !n.isFit(n.value) {
		return false
	}
	switch kindOf(n.value) {
	case sickens:
		return age < 16*time.Second && !n.failsAtOnce(n.value)
	case slow:
		return age >= 45*time.Second && !n.failsAtOnce(n.value)
	case kills, usesAll:
		return true
	}
	return !n.failsAtOnce(n.value)
}

func (n *node) crash(off time.Duration) {
	n.w.note("%s loses its power", n.name)
	n.process, n.offUntil = process{}, n.w.now.Add(off)
}

// stop is that of a person. The process manager starts it again after some time.
func (n *node) stop(off time.Duration) {
	n.offUntil, n.stopping = n.w.now.Add(off), true
	delete(n.w.victims, n) // a stop frees the turn
	n.step(StopAsked{})
}

func (n *node) boot() {
	w := n.w
	cfg := Config{Service: !w.alone, Follows: true, Copy: n.disk, Machine: n.name,
		Offline: !n.connected()}
	if !w.alone {
		cfg.ShutdownDelay = shutdownDelay
	}
	n.process = process{history: w.histories}
	if s := n.disk.Settings; s != nil {
		// As from a file.
		cfg.Copy.Settings = sourceOf(n.prefixes).Settings(s.At, s.Stamp.Change, s.Keys)
		n.origin = source.OriginOf(s)
		n.origin.Noticed = n.noticed
	}
	if n.connected() {
		cfg.Newest = n.read()
	} else if n.disk.Settings == nil {
		return
	}
	n.processes++
	if n.moves {
		n.address = fmt.Sprintf("%s:%d", n.name, 80+n.processes)
	}
	cfg.Process = fmt.Sprint(n.name, "-", n.processes)
	n.in = New(cfg)
	n.step(Tick{})
}

// read returns the newest settings, as package source does.
func (n *node) read() *Settings {
	w := n.w
	now, all := w.present(), w.keysAt(n.prefixes, w.revision)
	var changed int64
	if n.readAt != 0 { // a watch also shows a deletion
		changed = w.changedAt(n.prefixes)
		now.Revision = changed
		n.origin = n.origin.Forget(func(name string) bool {
			all := w.versions[name]
			return len(all) > 0 && all[len(all)-1].CreateRevision == 0 &&
				all[len(all)-1].ModRevision > n.readAt
		})
	}
	s := sourceOf(n.prefixes).Settings(now.Position, changed, all)
	var groups []loss.Group
	for i, prefix := range n.prefixes {
		groups = append(groups, loss.Group{Range: follow.Prefix(prefix), All: all[i],
			Used: s.Keys[i]})
	}
	origin, lost, err := n.origin.Check(groups, now, w.creations)
	if err != nil {
		w.fail("the search for lost keys has failed: %v", err)
	}
	if len(lost) > 0 {
		s.Loss = lost
	}
	n.origin, n.noticed, n.readAt, n.seenChanges = origin, origin.Noticed, now.Revision, w.changes
	return s
}

func (n *node) tick() {
	w := n.w
	if n.connected() {
		n.lastReached = w.now
	} else {
		n.lastCut = w.now
	}
	if n.in == nil {
		if !w.now.Before(n.offUntil) {
			n.boot()
		}
		return
	}
	if n.connected() && n.history != w.histories {
		n.beginSession()
	}
	for len(n.pending) > 0 && !w.now.Before(n.pending[0].at) {
		next := n.pending[0]
		n.pending = n.pending[1:]
		next.do()
	}
	n.runProgram()
	if n.in != nil && n.connected() {
		n.talkToStore()
	}
	if n.in != nil && !n.in.WakeAt().IsZero() && !w.now.Before(n.in.WakeAt()) {
		n.step(Tick{})
	}
}

func (n *node) beginSession() {
	n.session++
	n.history, n.readAt, n.seenRoster, n.lastCut = n.w.histories, 0, nil, n.w.now
	n.step(Disconnected{})
}

func (n *node) at(at time.Time, do func()) {
	i := slices.IndexFunc(n.pending, func(other due) bool { return other.at.After(at) })
	if i < 0 {
		i = len(n.pending)
	}
	n.pending = slices.Insert(n.pending, i, due{at, do})
}

// soon is when a message arrives. Now and then, one is very late.
func (n *node) soon() time.Time {
	w := n.w
	switch {
	case w.steady:
		return w.now
	case w.rand.IntN(100) == 0:
		return w.now.Add(15 * tick)
	}
	return w.now.Add(time.Duration(w.rand.IntN(3)) * tick)
}

// deliver gives an event of the present session.
func (n *node) deliver(at time.Time, e Event) {
	session := n.session
	n.at(at, func() {
		if n.session == session {
			n.step(e)
		}
	})
}

func later(a, b time.Time) time.Time {
	if a.After(b) {
		return a
	}
	return b
}

func (n *node) runProgram() {
	w := n.w
	works := n.works()
	if works != !n.worksSince.IsZero() {
		n.worksSince, n.failsSince = time.Time{}, w.now
		if works {
			n.worksSince, n.failsSince = w.now, time.Time{}
		}
	}
	age, kind := w.now.Sub(n.startedAt), kindOf(n.value)
	broken := age >= n.startTime && !works && kind != hangs && kind != slow
	switch {
	case n.checkAt.IsZero():
	case kind == kills && age >= time.Second:
		w.afterDeath(n)
		n.crash(time.Duration(20+w.rand.IntN(20)) * time.Second)
	case kind == usesAll && age >= 3*time.Second:
		n.value, n.checkAt = "", time.Time{}
		n.step(ProgramLeaving{})
		n.stopping = true
		n.step(StopAsked{})
		n.step(ProgramEnded{Failure: "signal: killed", Crashed: w.oldRule != stopHidesTheDeath})
	case kind == exits, kind == exitsLate && age >= 6*time.Second, n.code == "broken",
		broken && w.exitsIfBroken:
		n.exitProgram()
	case !w.now.Before(n.checkAt):
		var err error
		if !works && !w.alone {
			err = errors.New("no response")
		}
		n.wasHealthy = n.wasHealthy || err == nil
		n.checkAt = w.now.Add(time.Second)
		if !n.wasHealthy && age < 5*time.Second {
			n.checkAt = w.now.Add(tick)
		}
		n.step(Checked{Err: err})
	}
}

func (n *node) exitProgram() {
	n.value, n.checkAt, n.retrial = "", time.Time{}, false
	n.step(ProgramLeaving{})
	n.at(n.soon(), func() { n.step(ProgramEnded{Failure: "exit status 7"}) })
}

// talkToStore renews the leases, keeps the instance listed, and sends what the watches have.
func (n *node) talkToStore() {
	w := n.w
	if w.now.Nanosecond() == 0 && w.now.Unix()%3 == 0 {
		n.renew(n.aliveKey(), n.renews)
		n.renew(n.recordKey(), n.renews)
		n.renew(roster.StateKey(service), !w.alone)
		n.renew(n.listKey(), n.announced)
	}
	if n.announced && (n.reported == "" || w.now.Nanosecond() == 0) {
		n.register()
	}
	if n.readAt != 0 && n.readAt < w.compacted && n.seenChanges != w.changes &&
		w.changedAt(n.prefixes) > n.readAt && w.changedAt(n.prefixes) <= w.compacted {
		n.beginSession() // its watch has missed a change
	}
	if n.in != nil && (n.readAt == 0 || n.seenChanges != w.changes) {
		n.seenChanges = w.changes
		if n.readAt == 0 || w.changedAt(n.prefixes) > n.readAt {
			n.settingsAt = later(n.settingsAt, n.soon())
			n.deliver(n.settingsAt, SettingsRead{Settings: n.read()})
		}
	}
	if r := w.roster(); !w.alone && n.in != nil && n.seenRoster != r {
		seen := *r
		if n.seenRoster == nil { // a list has the present revision
			seen.At.Revision = w.revision
		}
		n.seenRoster, n.rosterAt = r, later(n.rosterAt, n.soon())
		n.deliver(n.rosterAt, RosterRead{Roster: n.asOldRuleSees(&seen), Address: n.address})
	}
}

func (n *node) renew(key string, held bool) {
	if held && n.w.keys[key] != nil {
		n.w.expires[key] = n.w.now.Add(n.w.ttls[key])
	}
}

func (n *node) register() {
	w := n.w
	switch {
	case n.drained && n.reported != "drained":
		w.remove(n.listKey())
		n.reported = "drained"
		n.step(Registered{Err: errors.New("the instance is drained"), Drained: true})
	case n.drained, n.listed() && n.reported == "listed":
	default:
		w.calls++
		w.revision++
		w.putKey(n.listKey(), fmt.Sprintf(`{"Addr":%q}`, n.address), ttl)
		n.reported = "listed"
		n.step(Registered{})
	}
}

// call runs apply in the store, and gives its event to the instance. In an outage, the call may
// have its effect all the same. Without a failure, it is tried until it has an answer.
func (n *node) call(apply func() Event, failure Event, answer func(time.Time, Event)) {
	w, session := n.w, n.session
	w.calls++
	n.at(n.soon(), func() {
		switch {
		case n.connected():
			answer(n.soon(), apply())
		case failure == nil && session == n.session:
			n.at(w.now.Add(time.Second), func() { n.call(apply, nil, answer) })
		case failure != nil:
			if !w.down && w.rand.IntN(4) == 0 {
				apply()
			}
			answer(w.now.Add(callTimeout), failure)
		}
	})
}

func (n *node) step(e Event) {
	if n.in == nil {
		return
	}
	session := n.session
	always := func(at time.Time, e Event) { n.at(at, func() { n.step(e) }) }
	inSession := func(at time.Time, e Event) {
		if n.session == session {
			n.deliver(at, e)
		}
	}
	for _, action := range n.in.Step(n.w.now, e) {
		switch a := action.(type) {
		case Start:
			n.start(a.Settings.Effect)
		case Stop:
			n.w.beforeStop(n)
			n.checkAt, n.retrial = time.Time{}, false
			n.at(n.soon(), func() {
				n.value = ""
				n.step(ProgramEnded{Failure: "signal: terminated"})
			})
		case Announce:
			n.announced, n.reported = true, ""
		case Withdraw:
			n.announced = false
			n.call(n.withdraw, Withdrawn{Err: errDown}, always)
		case Write:
			n.call(func() Event { return n.write(a) }, Written{Err: errDown}, inSession)
		case Recall:
			n.call(func() Event { return n.recall(a) }, nil, inSession)
		case Confirm:
			n.origin = loss.Origin{}
			n.session++
			n.at(n.w.now, n.beginSession)
		case Save:
			n.disk = a.Copy
		case Say:
			if !n.w.steady {
				n.w.note("%s: %s", n.name, a.Text)
			}
		case Exit:
			n.exit(a)
		}
	}
}

func (n *node) start(value string) {
	w := n.w
	if n.value != "" {
		w.fail("%s runs two programs", n.name)
	}
	value = n.asOldRuleStarts(value)
	w.note("%s starts %s", n.name, value)
	w.beforeStart(n, value)
	n.value, n.startedAt, n.checkAt, n.wasHealthy = value, w.now, w.now.Add(tick), false
	n.lastValue, n.worksSince, n.failsSince = value, time.Time{}, w.now
	n.starts++
}

func (n *node) withdraw() Event {
	if n.listed() {
		n.leftAt = n.w.now
	}
	n.w.remove(n.listKey())
	return Withdrawn{}
}

func (n *node) write(a Write) Event {
	w := n.w
	if a.Seen != nil && a.Seen.Stored.Modified != w.roster().Stored.Modified {
		return Written{}
	}
	if a.State != nil && w.recorded > a.Seen.At.Revision {
		return Written{}
	}
	w.revision++
	w.putKey(n.recordKey(), n.asOldRuleWrites(a.Record).Encode(), roster.Retention)
	if a.Revive || !n.renews {
		w.putKey(n.aliveKey(), "", ttl)
	}
	if a.State != nil {
		w.putKey(roster.StateKey(service), a.State.Encode(), roster.StateRetention)
	}
	n.renews = true
	return Written{Revision: w.revision}
}

func (n *node) recall(a Recall) Event {
	w := n.w
	all := w.keysAt(n.prefixes, max(a.Revision, w.compacted))
	return Recalled{Revision: a.Revision,
		Settings: sourceOf(n.prefixes).Past(a.Revision, all, a.Newest)}
}

func (n *node) exit(a Exit) {
	w := n.w
	w.note("%s exits", n.name)
	if a.Record != nil && n.connected() {
		n.write(Write{Record: *a.Record})
		w.remove(n.aliveKey())
	}
	n.process, n.offUntil = process{}, later(n.offUntil, w.now.Add(2*time.Second))
}
