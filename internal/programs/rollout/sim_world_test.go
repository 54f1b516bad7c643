package rollout_test

import (
	"errors"
	"fmt"
	"maps"
	"math/rand/v2"
	"slices"
	"strings"
	"time"

	"go.etcd.io/etcd/api/v3/mvccpb"
	"go.etcd.io/etcd/api/v3/v3rpc/rpctypes"

	"github.com/cairn-kv/cairn/internal/programs/overview"
	"github.com/cairn-kv/cairn/internal/programs/rollout"
	"github.com/cairn-kv/cairn/internal/programs/roster"
	"github.com/cairn-kv/cairn/internal/programs/source"
	"github.com/cairn-kv/cairn/internal/wire/follow"
)

// The world is the cluster, the database of the programs, and the people. Each prefix has one
// setting, and the last prefix that has it decides what a program does.

const (
	tick          = 100 * time.Millisecond
	ttl           = 10 * time.Second
	shutdownDelay = 3 * time.Second
	callTimeout   = 5 * time.Second
	shared        = "app/"
	service       = "web"
)

// A value is one of these kinds, and a number.
const (
	good      = "good"
	exits     = "exits"
	hangs     = "hangs"
	kills     = "kills"      // its machine, after a second
	usesAll   = "uses-all"   // memory, after 3 s. The process manager then stops the instance
	exitsLate = "exits-late" // after 6 s
	sickens   = "sickens"    // after 16 s
	slow      = "slow"       // it needs 45 s to start
	forNew    = "for-new"    // only new code can use it, and that needs it
	refused   = "refused"
)

func kindOf(value string) string {
	kind, _, _ := strings.Cut(value, " #")
	return kind
}

var (
	errDown = errors.New("the cluster does not answer")
	epoch   = time.Date(2027, 1, 5, 0, 0, 0, 0, time.UTC)
)

// data is what a backup has.
type data struct {
	revision int64
	versions map[string][]*mvccpb.KeyValue // by key. One without CreateRevision is a deletion
	keys     map[string]*mvccpb.KeyValue   // of the service
	ttls     map[string]time.Duration
	past     []follow.Fork // its own history first
}

type world struct {
	data
	rand      *rand.Rand
	now       time.Time
	nodes     []*node
	expires   map[string]time.Time
	compacted int64
	histories int
	changes   int // of settings
	recorded  int64

	reader   roster.Reader
	snapshot *roster.Roster // nil after a change
	view     *overview.View
	report   *overview.Service // nil after a change

	isEtcd        bool // it has no ID of its history
	alone         bool // the programs belong to no service
	exitsIfBroken bool // a program exits instead of failing its checks
	steady        bool // no latency is random
	down          bool
	databaseDown  bool
	revoked       map[string]bool // values with a password that the database refuses
	oldRule       oldRule

	judge
	values int
	calls  int
	log    []string
}

func newWorld(seed uint64) *world {
	w := &world{rand: rand.New(rand.NewPCG(seed, 1)), now: epoch, revoked: map[string]bool{},
		judge: judge{ran: map[string]map[*node]bool{}, victims: map[*node]bool{}}}
	w.load(emptyData())
	w.put(shared, good)
	return w
}

func emptyData() data {
	return data{revision: 1, versions: map[string][]*mvccpb.KeyValue{},
		keys: map[string]*mvccpb.KeyValue{}, ttls: map[string]time.Duration{}}
}

func (w *world) note(format string, args ...any) {
	text := fmt.Sprintf(format, args...)
	w.log = append(w.log, fmt.Sprintf("%7.1f %s", w.now.Sub(epoch).Seconds(), text))
}

func (w *world) backup() data {
	d := data{revision: w.revision, versions: map[string][]*mvccpb.KeyValue{},
		keys: maps.Clone(w.keys), ttls: maps.Clone(w.ttls), past: slices.Clone(w.past)}
	for key, all := range w.versions {
		d.versions[key] = slices.Clone(all)
	}
	d.past[0].Revision = w.revision
	return d
}

// load begins a new history.
func (w *world) load(d data) {
	w.histories++
	w.data = d
	if len(d.past) > 0 {
		w.data = w.backup() // so that the backup stays as it is
	}
	w.past = slices.Insert(w.past, 0, follow.Fork{History: fmt.Sprint("h", w.histories)})
	w.reader, w.view = roster.Reader{Service: service}, overview.New()
	w.expires, w.snapshot, w.report, w.recorded = map[string]time.Time{}, nil, nil, 0
	for _, key := range slices.Sorted(maps.Keys(w.keys)) {
		w.index(w.keys[key])
	}
	w.compacted = w.revision
}

func (w *world) restore(d data, raised bool) {
	before := w.revision
	w.load(d)
	if raised {
		w.revision = before + 1000
		w.compacted = w.revision
	}
	w.note("the cluster is restored")
	w.afterRestore()
}

func (w *world) present() follow.Present {
	now := follow.Present{Position: follow.Position{Cluster: 1, Revision: w.revision}}
	if !w.isEtcd {
		now.History, now.Forks = w.past[0].History, w.past[1:]
	}
	return now
}

// These are the settings.

func (w *world) put(prefix, kind string) (value string) {
	w.values++
	value = fmt.Sprint(kind, " #", w.values)
	w.write(prefix, value)
	return value
}

// write deletes the key for an empty value.
func (w *world) write(prefix, value string) {
	key := prefix + "value"
	last := w.keyAt(key, w.revision)
	if value == "" && last == nil {
		return
	}
	w.revision++
	kv := &mvccpb.KeyValue{Key: []byte(key), Value: []byte(value), ModRevision: w.revision}
	if value != "" {
		kv.CreateRevision = max(last.GetCreateRevision(), 0)
		if last == nil {
			kv.CreateRevision = w.revision
		}
	}
	w.versions[key] = append(w.versions[key], kv)
	w.changes++
	w.afterAction()
}

// confirm does what the printed command does.
func (w *world) confirm(prefix string) {
	w.revision++
	w.versions[prefix] = append(w.versions[prefix], &mvccpb.KeyValue{Key: []byte(prefix), Lease: 1,
		CreateRevision: w.revision, ModRevision: w.revision})
	w.changes++
	w.afterAction()
}

func (w *world) retry() {
	if next, halt := w.roster().AfterRetry(fmt.Sprint("person", w.histories)); halt != nil {
		w.revision++
		w.putKey(roster.StateKey(service), next.Encode(), roster.StateRetention)
		w.afterAction()
	}
}

func (w *world) keyAt(key string, revision int64) *mvccpb.KeyValue {
	for _, kv := range slices.Backward(w.versions[key]) {
		if kv.ModRevision <= revision {
			if kv.CreateRevision == 0 {
				return nil
			}
			return kv
		}
	}
	return nil
}

func (w *world) keysAt(prefixes []string, revision int64) (all [][]*mvccpb.KeyValue) {
	for _, prefix := range prefixes {
		keys := []*mvccpb.KeyValue{w.keyAt(prefix, revision), w.keyAt(prefix+"value", revision)}
		keys = slices.DeleteFunc(keys, func(kv *mvccpb.KeyValue) bool { return kv == nil })
		all = append(all, keys)
	}
	return all
}

func (w *world) valueAt(prefixes []string, revision int64) (value string) {
	for _, prefix := range prefixes {
		if kv := w.keyAt(prefix+"value", revision); kv != nil {
			value = string(kv.Value)
		}
	}
	return value
}

// changedAt returns the revision of the last write or deletion.
func (w *world) changedAt(prefixes []string) (revision int64) {
	for _, prefix := range prefixes {
		for _, key := range []string{prefix, prefix + "value"} {
			if all := w.versions[key]; len(all) > 0 {
				revision = max(revision, all[len(all)-1].ModRevision)
			}
		}
	}
	return revision
}

func sourceOf(prefixes []string) source.Source {
	return source.Source{Prefixes: prefixes, Examine: func(s *rollout.Settings) (string, error) {
		all := slices.Concat(s.Keys...)
		if len(s.Keys[0]) == 0 {
			return "", errors.New("no key is there")
		}
		value := string(all[len(all)-1].Value)
		if kindOf(value) == refused {
			return "", errors.New("a key would set PATH")
		}
		return value, nil
	}}
}

// creations is a loss.History.
func (w *world) creations(r follow.Range, revision int64) (created map[string]int64, err error) {
	if revision < w.compacted {
		revision, err = w.compacted, rpctypes.ErrCompacted
	}
	created = map[string]int64{}
	for key := range w.versions {
		if kv := w.keyAt(key, revision); kv != nil && r.Covers(follow.Key(key)) {
			created[key] = kv.CreateRevision
		}
	}
	return created, err
}

// These are the keys of the service.

func (w *world) putKey(key, value string, life time.Duration) {
	kv := &mvccpb.KeyValue{Key: []byte(key), Value: []byte(value), Lease: 1,
		CreateRevision: w.revision, ModRevision: w.revision}
	if last := w.keys[key]; last != nil {
		kv.CreateRevision = last.CreateRevision
	}
	w.keys[key], w.ttls[key] = kv, life
	before := w.roster().Stored.State
	w.index(kv)
	if key == roster.StateKey(service) {
		w.afterState(before, w.roster().Stored.State)
	}
}

func (w *world) index(kv *mvccpb.KeyValue) {
	key := string(kv.Key)
	w.expires[key], w.report = w.now.Add(w.ttls[key]), nil
	w.view.Put(overview.KeyOf(kv))
	if strings.HasPrefix(key, roster.Prefix(service)) {
		w.reader.Put(kv)
		w.snapshot, w.recorded = nil, max(w.recorded, kv.ModRevision)
	}
}

func (w *world) remove(key string) {
	if w.keys[key] == nil {
		return
	}
	w.revision++
	delete(w.keys, key)
	delete(w.ttls, key)
	delete(w.expires, key)
	w.view.Delete(key)
	w.report = nil
	if strings.HasPrefix(key, roster.Prefix(service)) {
		w.reader.Delete(key)
		w.snapshot = nil
	}
}

func (w *world) roster() *roster.Roster {
	if w.snapshot == nil {
		w.snapshot = w.reader.Roster(w.present().Position)
	}
	return w.snapshot
}

// service returns what the commands, the doctor, the metrics and the console print.
func (w *world) service() *overview.Service {
	if w.report == nil {
		w.report = &overview.Service{}
		if all := w.view.At(w.now).Services; len(all) > 0 {
			w.report = &all[0]
		}
	}
	return w.report
}

// progress is that of "services --wait".
func (w *world) progress(instances int) overview.Progress {
	at := w.present().Position
	goal := overview.Goal{Newest: map[string]*roster.Stamp{}, At: at, Instances: instances}
	for _, prefix := range w.service().Prefixes() {
		one := []string{prefix}
		keys := w.keysAt(one, w.revision)
		goal.Newest[prefix] = source.Source{Prefixes: one}.Settings(at, 0, keys).Stamp
	}
	return w.service().Progress(goal)
}

func (w *world) setDown(down bool) {
	if w.down && !down { // a new leader renews the leases
		for key := range w.expires {
			w.expires[key] = w.now.Add(w.ttls[key])
		}
	}
	w.down = down
}

func (w *world) run(d time.Duration) { w.runUntil(d, func() bool { return false }) }

func (w *world) runUntil(limit time.Duration, done func() bool) bool {
	for end := w.now.Add(limit); w.now.Before(end) && w.broken == nil; {
		w.now = w.now.Add(tick)
		if w.now.Nanosecond() == 0 && !w.down {
			w.expire()
		}
		for _, n := range w.nodes {
			n.tick()
		}
		w.checkStep()
		if done() {
			return true
		}
	}
	return false
}

func (w *world) expire() {
	var ended []string
	for key, at := range w.expires {
		if w.now.After(at) {
			ended = append(ended, key)
		}
	}
	slices.Sort(ended)
	for _, key := range ended {
		w.remove(key)
	}
}

func (w *world) count(test func(*node) bool) (count int) {
	for _, n := range w.nodes {
		if test(n) {
			count++
		}
	}
	return count
}
