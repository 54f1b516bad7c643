package rollout

import (
	"errors"
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/cairn-kv/cairn/internal/programs/roster"
)

// node is a machine, whose process manager starts "cairn run" again after each end.
type node struct {
	w                            *world
	address                      string
	listKey, recordKey, aliveKey string
	prefixes                     []string
	startTime                    time.Duration // of its program

	sick, cutOff, drained bool
	offUntil              time.Time
	disk                  Fallbacks
	diskCluster           uint64
	starts, processes     int
	// helpless says that its process has begun where no good settings were to be had.
	helpless bool

	process
}

// process is what a crash takes away.
type process struct {
	in      *Instance
	pending []due

	value     string // of the program; empty while none runs
	startedAt time.Time
	checkAt   time.Time // zero while there are no checks
	failed    bool      // a check of this program, after a good one

	announced bool
	reported  string
	leftAt    time.Time

	guard                  *Guard
	seenEvents             int
	seenChanges, seenLists int
	seenRoster             *roster.Roster
}

type due struct {
	at time.Time
	do func()
}

func (w *world) add(prefixes ...string) *node {
	address := fmt.Sprintf("10.0.%d.%d:80", len(w.nodes)/200, len(w.nodes)%200)
	record := roster.Prefix("web") + address
	n := &node{w: w, address: address, prefixes: append([]string{shared}, prefixes...),
		listKey: "web/" + address, recordKey: record, aliveKey: record + roster.AliveSuffix,
		startTime: time.Duration(1+w.rand.IntN(10)) * tick}
	w.nodes = append(w.nodes, n)
	return n
}

func (n *node) connected() bool { return !n.w.down && !n.cutOff }

func (n *node) listed() bool {
	_, listed := n.w.expires[n.listKey]
	return listed
}

func (n *node) is(kind string) bool { return strings.HasPrefix(n.value, kind+" #") }

// works reports whether the program would answer a call.
func (n *node) works() bool {
	age := n.w.now.Sub(n.startedAt)
	switch {
	case n.value == "", n.sick, age < n.startTime, !strings.HasSuffix(n.value, n.w.password):
		return false
	case n.is(sickens):
		return age < 12*time.Second
	case n.is(startsSlowly):
		return age >= 45*time.Second
	}
	return n.is(good) || n.is(exitsLate) || n.is(kills)
}

func (n *node) serves() bool { return n.works() && (n.w.solo || n.listed()) }
func (n *node) out() bool    { return !n.serves() }

func (n *node) newest() *Settings { return n.w.settingsOf(n.prefixes, n.w.revision) }

func (n *node) crash(off time.Duration) {
	n.w.note("%s crashes", n.address)
	n.process, n.offUntil = process{}, n.w.now.Add(off)
}

func (n *node) boot() {
	w := n.w
	cfg := Config{Service: !w.solo, Follows: true, Copy: n.disk, Machine: "vm-" + n.address}
	if !w.solo {
		cfg.ShutdownDelay = shutdownDelay
	}
	n.guard, n.seenEvents = NewGuard(n.disk, n.diskCluster), len(w.events)
	if n.connected() {
		cfg.Newest = n.read()
	} else if len(n.disk.Known) == 0 {
		return
	}
	if w.plant == startsWithNewest {
		cfg.Copy = Fallbacks{}
	}
	n.processes++
	cfg.Process = fmt.Sprint(n.processes)
	n.process = process{in: New(cfg), seenLists: -1, guard: n.guard, seenEvents: n.seenEvents}
	n.step(Tick{})
}

func (n *node) tick() {
	w := n.w
	if n.in == nil {
		if !w.now.Before(n.offUntil) {
			n.boot()
		}
		return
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

func (n *node) after(d time.Duration, do func()) {
	at := n.w.now.Add(d)
	i := slices.IndexFunc(n.pending, func(other due) bool { return other.at.After(at) })
	if i < 0 {
		i = len(n.pending)
	}
	n.pending = slices.Insert(n.pending, i, due{at, do})
}

func (n *node) latency() time.Duration { return time.Duration(n.w.rand.IntN(3)) * tick }

func (n *node) runProgram() {
	age := n.w.now.Sub(n.startedAt)
	switch {
	case n.checkAt.IsZero():
	case n.is(kills) && age >= time.Second:
		n.crash(time.Duration(1+n.w.rand.IntN(30)) * time.Second)
	case n.is(exits), n.is(tooLarge), n.is(exitsLate) && age >= 6*time.Second:
		n.exitProgram()
	case !n.w.now.Before(n.checkAt):
		var err error
		if !n.works() && !n.w.solo {
			err = errors.New("no response")
		}
		n.failed = n.failed || (err != nil && age > n.startTime)
		n.checkAt = n.w.now.Add(min(time.Second, age+tick))
		n.step(Checked{err})
	}
}

func (n *node) exitProgram() {
	n.value, n.checkAt = "", time.Time{}
	n.step(ProgramLeaving{})
	n.after(n.latency(), func() { n.step(ProgramEnded{"exit status 7"}) })
}

// talkToStore renews the leases, keeps the instance listed, and delivers what the watches have.
func (n *node) talkToStore() {
	w := n.w
	if w.now.Nanosecond() == 0 && w.now.Unix()%3 == 0 {
		n.renew(n.aliveKey, ttl, n.in.store.serial > 0)
		n.renew(n.recordKey, roster.Retention, n.in.store.serial > 0)
		n.renew(n.listKey, ttl, n.announced)
	}
	if n.announced && (n.reported == "" || w.now.Nanosecond() == 0) {
		n.register()
	}

	// The two watches lag, each by its own time.
	if n.seenChanges != w.changes && w.rand.IntN(2) == 0 {
		n.seenChanges = w.changes
		n.step(SettingsRead{n.read()})
	}
	if !w.solo && n.in != nil && n.seenRoster != w.roster() && w.rand.IntN(2) == 0 {
		e := RosterRead{n.seen(w.roster()), n.address, n.seenLists != w.lists}
		n.seenRoster, n.seenLists = w.roster(), w.lists
		n.step(e)
	}
}

func (n *node) renew(key string, life time.Duration, held bool) {
	if _, exists := n.w.expires[key]; exists && held {
		n.w.expires[key] = n.w.now.Add(life)
	}
}

func (n *node) register() {
	switch {
	case n.drained && n.reported != "drained":
		n.w.remove(n.listKey)
		n.reported = "drained"
		n.step(Registered{Err: errors.New("the instance is drained"), Drained: true})
	case n.drained, n.listed() && n.reported == "listed":
	default:
		n.w.calls++
		n.w.revision++
		n.w.expires[n.listKey], n.reported = n.w.now.Add(ttl), "listed"
		n.step(Registered{})
	}
}

// call runs apply in the store, and gives its event to the instance. In an outage, the call may
// have its effect all the same.
func (n *node) call(apply func() Event, failure Event) {
	n.w.calls++
	n.after(n.latency(), func() {
		if n.connected() {
			e := apply()
			n.after(n.latency(), func() { n.step(e) })
			return
		}
		if !n.w.down && n.w.rand.IntN(4) == 0 {
			apply()
		}
		n.after(callTimeout, func() { n.step(failure) })
	})
}

func (n *node) step(e Event) {
	if n.in == nil {
		return
	}
	for _, action := range n.in.Step(n.w.now, e) {
		switch a := action.(type) {
		case Start:
			n.start(a.Settings)
		case Stop:
			n.stop()
		case Announce:
			n.announced, n.reported = true, ""
		case Withdraw:
			n.announced = false
			n.call(n.withdraw, Withdrawn{errDown})
		case Write:
			n.call(func() Event { return n.write(a) }, Written{Err: errDown})
		case Recall:
			n.call(func() Event { return n.recall(a) }, Recalled{make([]*Settings, len(a.Stamps))})
		case Save:
			n.disk = a.Fallbacks
		case Say:
			n.w.note("%s: %s", n.address, a.Text)
		case Exit:
			n.exit(a)
		}
	}
}

func (n *node) start(s *Settings) {
	w := n.w
	w.note("%s starts %q", n.address, s.Effect)
	if n.value != "" {
		w.fail("%s runs two programs", n.address)
	}
	if strings.HasPrefix(s.Effect, tooLarge) && !n.startedAt.IsZero() {
		w.fail("%s has stopped its program for settings that cannot start", n.address)
	}
	if n.startedAt.IsZero() {
		n.helpless = !slices.ContainsFunc(n.in.fallbacks.Known, func(s *Settings) bool {
			return strings.HasPrefix(s.Effect, good)
		})
	}
	n.value, n.startedAt, n.checkAt, n.failed = s.Effect, w.now, w.now.Add(tick), false
	n.starts++
	if w.ran[n.value] == nil {
		w.ran[n.value] = map[*node]bool{}
	}
	w.ran[n.value][n] = true
}

func (n *node) stop() {
	// A program that has not yet been proven may be stopped without the store.
	proven := n.works() && !n.failed && n.w.now.Sub(n.startedAt) > 30*time.Second
	inUse := n.listed() || n.w.now.Sub(n.leftAt) < shutdownDelay
	if proven && inUse && !n.w.solo && !n.in.stopAsked && n.w.lists == 0 {
		n.w.fail("%s stops a working program that callers still use", n.address)
	}
	n.checkAt = time.Time{}
	n.after(n.latency(), func() {
		n.value = ""
		n.step(ProgramEnded{"signal: terminated"})
	})
}

func (n *node) withdraw() Event {
	if n.listed() {
		n.leftAt = n.w.now
	}
	n.w.remove(n.listKey)
	return Withdrawn{}
}

func (n *node) write(a Write) Event {
	w := n.w
	if a.Claim > 0 && !a.Record.Wants.Same(n.newest().Stamp) {
		return Written{Err: errors.New("the settings have changed again")}
	}
	if a.Claim > 0 && w.recorded > a.Claim {
		return Written{}
	}
	w.revision++
	w.putRecord(n.recordKey, a.Record.Encode(), roster.Retention)
	if a.Revive {
		w.putRecord(n.aliveKey, "", ttl)
	}
	return Written{Revision: w.revision}
}

func (n *node) recall(a Recall) Event {
	var found []*Settings
	for _, stamp := range a.Stamps {
		found = append(found, n.w.recall(stamp, a.Newest))
	}
	if n.w.plant == startsWithNewest {
		clear(found)
	}
	return Recalled{found}
}

func (n *node) exit(a Exit) {
	n.w.note("%s exits", n.address)
	if a.Record != nil && n.connected() {
		n.write(Write{Record: *a.Record})
		n.w.remove(n.aliveKey)
	}
	n.helpless = n.helpless || a.Refusal != nil
	n.process, n.offUntil = process{}, n.w.now.Add(time.Second)
}
