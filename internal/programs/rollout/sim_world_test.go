package rollout

import (
	"cmp"
	"errors"
	"fmt"
	"maps"
	"math/rand/v2"
	"slices"
	"strings"
	"time"

	"go.etcd.io/etcd/api/v3/mvccpb"

	"github.com/cairn-kv/cairn/internal/programs/roster"
	"github.com/cairn-kv/cairn/internal/wire/follow"
)

// The simulation runs real instances, with the real encoding of their records, in virtual time. A
// seed repeats exactly. This file has the store, sim_node_test.go the machines and the programs,
// and sim_test.go the faults and the invariants.

const (
	tick          = 100 * time.Millisecond
	ttl           = 10 * time.Second
	shutdownDelay = 3 * time.Second
	callTimeout   = 5 * time.Second
	shared        = "app/"
)

var errDown = errors.New("the store is down")

// The value of the only key of a prefix begins with one of these. The last prefix that has a key
// says what the program does.
const (
	good      = "good"
	exits     = "exits"
	hangs     = "hangs"
	sickens   = "sickens"    // after 12 s
	exitsLate = "exits late" // after 6 s
	kills     = "kills"      // the machine, after 1 s
	tooLarge  = "too large"

	startsSlowly = "good after 45 s"
)

// data is what a backup holds.
type data struct {
	revision  int64
	compacted int64
	history   map[string][]*mvccpb.KeyValue // by prefix; a deletion has no value
	records   map[string]string             // by key
	expires   map[string]time.Time          // of the leases of records and listed instances, by key
}

func (d data) clone() data {
	d.history, d.records = maps.Clone(d.history), maps.Clone(d.records)
	d.expires = maps.Clone(d.expires)
	for prefix, kvs := range d.history {
		d.history[prefix] = slices.Clone(kvs)
	}
	return d
}

type world struct {
	rand  *rand.Rand
	now   time.Time
	nodes []*node
	solo  bool   // the programs belong to no service
	plant defect // see sim_defects_test.go

	data
	events     []follow.Change // of the settings, in all histories
	lostEvents int             // those before this one are in no history any more
	down       bool
	lists      int   // grows when the followers have to list the keys again
	changes    int   // of the settings
	recorded   int64 // the revision of the last change of a record
	reader     roster.Reader
	cached     *roster.Roster

	leaseLost bool
	password  string // if set, only settings that end with it work
	calls     int
	log       []string
	broken    error // the first invariant that does not hold
	always    func() error
	ran       map[string]map[*node]bool // who has started a program with a value
}

func newWorld(seed uint64) *world {
	w := &world{rand: rand.New(rand.NewPCG(seed, 0)), now: time.Unix(1_800_000_000, 0),
		reader: roster.Reader{Service: "web"}, ran: map[string]map[*node]bool{}}
	w.data = data{history: map[string][]*mvccpb.KeyValue{}, records: map[string]string{},
		expires: map[string]time.Time{}}
	w.put(shared, good)
	return w
}

func (w *world) note(format string, args ...any) {
	w.log = append(w.log, w.now.UTC().Format("15:04:05.0 ")+fmt.Sprintf(format, args...))
}

func (w *world) fail(format string, args ...any) {
	if w.broken == nil {
		w.broken = fmt.Errorf(format, args...)
		w.note("BROKEN: %v", w.broken)
	}
}

// put writes a new value of a kind, and returns it.
func (w *world) put(prefix, kind string) string {
	value := fmt.Sprintf("%s #%d", kind, w.changes)
	w.write(prefix, value)
	return value
}

// write deletes the key if the value is empty.
func (w *world) write(prefix, value string) {
	w.revision++
	w.changes++
	change := follow.Change{KV: &mvccpb.KeyValue{Key: []byte(prefix + "mode"),
		Value: []byte(value), ModRevision: w.revision, CreateRevision: w.revision}}
	old := w.keysAt(prefix, w.revision)
	if old != nil {
		change.KV.CreateRevision = old[0].CreateRevision
	}
	if value == "" {
		change.Kind = follow.Deleted
	}
	if value != "" || old != nil {
		w.events = append(w.events, change)
	}
	w.history[prefix] = append(w.history[prefix], change.KV)
	w.note("revision %d: %s is %q", w.revision, prefix, value)
}

// keysAt returns the keys below a prefix at a revision.
func (w *world) keysAt(prefix string, revision int64) []*mvccpb.KeyValue {
	for _, kv := range slices.Backward(w.history[prefix]) {
		if kv.ModRevision <= revision && len(kv.Value) == 0 {
			break
		} else if kv.ModRevision <= revision {
			return []*mvccpb.KeyValue{kv}
		}
	}
	return nil
}

func (w *world) settingsOf(
	prefixes []string, revision int64, keys ...[]*mvccpb.KeyValue,
) *Settings {
	s := &Settings{Stamp: &roster.Stamp{Revision: revision}, Keys: keys}
	for i, prefix := range prefixes {
		if i >= len(keys) {
			s.Keys = append(s.Keys, w.keysAt(prefix, revision))
		}
		s.Stamp.Layers = append(s.Stamp.Layers, roster.LayerOf(prefix, s.Keys[i]))
		for _, kv := range s.Keys[i] {
			s.Effect = string(kv.Value)
		}
	}
	if strings.HasPrefix(s.Effect, tooLarge) && w.plant != acceptsAnySize {
		s.Refusal = errors.New("the variables are too large")
	}
	if len(s.Keys[0]) == 0 {
		s.Refusal = errors.New("the first prefix has no key")
	}
	return s
}

// recall returns nil for settings that the history does not have any more.
func (w *world) recall(stamp *roster.Stamp, newest *Settings) *Settings {
	if stamp == nil {
		return nil
	}
	var prefixes []string
	var keys [][]*mvccpb.KeyValue
	for i, l := range stamp.Layers {
		found := newest.Keys[i]
		if l != newest.Stamp.Layers[i] {
			found = w.keysAt(l.Prefix, max(stamp.Revision, w.compacted))
		}
		prefixes, keys = append(prefixes, l.Prefix), append(keys, found)
	}
	s := w.settingsOf(prefixes, stamp.Revision, keys...)
	if !s.Stamp.Same(stamp) {
		return nil
	}
	return s
}

func (w *world) putRecord(key, value string, life time.Duration) {
	w.records[key], w.expires[key] = value, w.now.Add(life)
	w.recorded, w.cached = w.revision, nil
	w.reader.Put([]byte(key), []byte(value))
}

// remove ends the lease of a key.
func (w *world) remove(key string) {
	if _, exists := w.expires[key]; !exists {
		return
	}
	w.revision++
	if _, isRecord := w.records[key]; isRecord {
		w.cached = nil
		w.reader.Delete([]byte(key))
	}
	delete(w.records, key)
	delete(w.expires, key)
}

func (w *world) roster() *roster.Roster {
	if w.cached == nil {
		w.cached = w.reader.Roster(w.revision)
	}
	return w.cached
}

// progress is what "cairn services --wait" finds.
func (w *world) progress() Progress {
	newest := map[string]roster.Layer{}
	for _, n := range w.nodes {
		for _, prefix := range n.prefixes {
			newest[prefix] = roster.LayerOf(prefix, w.keysAt(prefix, w.revision))
		}
	}
	return ProgressOf(w.roster(), newest)
}

func (w *world) setDown(down bool) {
	w.note("the store is down: %v", down)
	if w.down && !down {
		w.extendLeases()
	}
	w.down = down
}

// extendLeases is what a new leader does.
func (w *world) extendLeases() {
	for key, at := range w.expires {
		if at.Before(w.now.Add(ttl)) {
			w.expires[key] = w.now.Add(ttl)
		}
	}
}

// restore lets the revision go back, as etcd does, unless it is raised.
func (w *world) restore(backup data, raised bool) {
	w.note("restored to revision %d, raised: %v", backup.revision, raised)
	reached := w.revision
	w.data, w.cached, w.reader = backup.clone(), nil, roster.Reader{Service: "web"}
	for key, value := range w.records {
		w.reader.Put([]byte(key), []byte(value))
	}
	if raised {
		w.revision = max(reached, w.revision) + 1_000_000_000
		w.compacted = w.revision
	}
	w.recorded = w.revision
	w.lists++
	w.lostEvents = len(w.events)
	w.changes++
	w.extendLeases()
}

// run lets time pass, and checks the invariants at each tick.
func (w *world) run(d time.Duration) { w.runUntil(d, func() bool { return false }) }

// runUntil reports whether a condition came true in time. It looks once a second.
func (w *world) runUntil(d time.Duration, done func() bool) bool {
	for end := w.now.Add(d); w.now.Before(end) && w.broken == nil; {
		w.now = w.now.Add(tick)
		fullSecond := w.now.Nanosecond() == 0
		if fullSecond && !w.down && w.now.Unix()%2 == 0 {
			w.expireLeases()
		}
		for _, n := range w.nodes {
			n.tick()
		}
		if w.always != nil {
			w.broken = cmp.Or(w.broken, w.always())
		}
		if fullSecond && done() {
			return true
		}
	}
	return false
}

func (w *world) expireLeases() {
	var ended []string
	for key, at := range w.expires {
		if at.Before(w.now) {
			ended = append(ended, key)
		}
	}
	slices.Sort(ended)
	for _, key := range ended {
		w.remove(key)
	}
}

// count returns for how many machines a condition holds.
func (w *world) count(holds func(*node) bool) (sum int) {
	for _, n := range w.nodes {
		if holds(n) {
			sum++
		}
	}
	return sum
}
