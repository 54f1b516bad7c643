package virtual_test

import (
	"context"
	"encoding/json"
	"flag"
	"fmt"
	"maps"
	"math/rand/v2"
	"os"
	"os/signal"
	"path/filepath"
	"slices"
	"strings"
	"sync"
	"syscall"
	"testing"
	"time"

	"github.com/stretchr/testify/require"
	clientv3 "go.etcd.io/etcd/client/v3"

	inspectpb "github.com/cairn-kv/cairn/api/inspect/v1"
	"github.com/cairn-kv/cairn/client"
	"github.com/cairn-kv/cairn/internal/config"
	"github.com/cairn-kv/cairn/internal/undo"
	"github.com/cairn-kv/cairn/internal/wire/changemark"
	"github.com/cairn-kv/cairn/test/virtual"
)

var extentSeeds = flag.Int("undo.extents", 1, "seeds of TestAnUndoTakesExactlyItsChange")

// An operator makes random changes with cairn's commands, while programs write beside them, and
// members crash. Each change is one row of the timeline on each member. Its undo, given one of its
// revisions, touches exactly its keys, and no command loses a key of a program.
func TestAnUndoTakesExactlyItsChange(t *testing.T) {
	signal.Notify(make(chan os.Signal, 1), syscall.SIGPIPE) // see TestUndoBelowRunningPrograms
	defer signal.Reset(syscall.SIGPIPE)
	for seed := range *extentSeeds {
		t.Run(fmt.Sprint(seed), func(t *testing.T) {
			virtual.Test(t, func(t *testing.T) {
				w := newExtentWorld(t, rand.New(rand.NewPCG(uint64(seed), 11)))
				for _, i := range w.chance.Perm(len(extentChanges)) {
					w.changeAndUndo(extentChanges[i])
				}
			})
		})
	}
}

// extentChange makes one change of the operator's keys. It may fail halfway.
type extentChange struct {
	command string
	make    func(*extentWorld)
}

var extentChanges = []extentChange{
	{changemark.Apply, (*extentWorld).apply},
	{changemark.Load, (*extentWorld).load},
	{changemark.Del, func(w *extentWorld) { w.command("del t/a/k --prefix") }},
	{changemark.Move, func(w *extentWorld) { w.move("t/a/k", "t/b/k") }},
	{changemark.Move, func(w *extentWorld) { w.move("t/a/k", "t/a/k/k") }},
}

type extentWorld struct {
	*undoOperator
	chance  *rand.Rand
	cairn   *client.Client
	values  int               // so far; each has its number
	origins map[string]string // of the keys that the present change has moved

	mu      sync.Mutex
	foreign map[string]string // what the programs have put
}

func newExtentWorld(t *testing.T, chance *rand.Rand) *extentWorld {
	features := virtual.Features{Voters: 1 + 2*chance.IntN(2), Passwords: chance.IntN(2) == 0,
		LocalHistory: chance.IntN(3) > 0,
		Configure:    func(_ *virtual.Member, c *config.Config) { c.MaxRequestBytes = 96 << 10 }}
	if chance.IntN(2) == 0 {
		features.ClientDistance = 350 * time.Millisecond
	}
	features.Archive = !features.LocalHistory
	c := virtual.New(t, features)
	o := &undoOperator{t: t, cluster: c, client: c.Etcd(c.URLs()...), environ: []string{},
		flags: " --dial-timeout 1m --command-timeout 1m --endpoints " + strings.Join(c.URLs(), ",")}
	if c.Passwords {
		o.environ = []string{"ETCDCTL_USER=" + virtual.User + ":" + virtual.Password}
	}
	return &extentWorld{undoOperator: o, chance: chance, cairn: c.Cairn(c.URLs()...),
		foreign: map[string]string{}}
}

func isForeign(key string) bool { return strings.Contains(key, "/order") }

// value returns a new value. A few are so large that they end a request early.
func (w *extentWorld) value() string {
	w.values++
	if w.chance.IntN(40) == 0 {
		return fmt.Sprint(w.values, strings.Repeat("x", 40<<10))
	}
	return fmt.Sprint(w.values)
}

func (w *extentWorld) command(line string) {
	if out, code := w.try("cairn " + line + w.flags); code != 0 {
		w.t.Log(out[max(0, len(out)-400):])
	}
}

func (w *extentWorld) apply() {
	dir := w.t.TempDir()
	for _, i := range w.chance.Perm(200)[:150] {
		name := filepath.Join(dir, fmt.Sprint(i))
		require.NoError(w.t, os.WriteFile(name, []byte(w.value()), 0o600))
	}
	w.command("apply " + dir + " t/a/k/ --prune --parts --yes")
}

func (w *extentWorld) load() {
	var lines []byte
	for _, i := range w.chance.Perm(400)[:300] {
		line, err := json.Marshal(map[string]string{"value": w.value(),
			"key": fmt.Sprintf("t/%c/k/%d", "ac"[i%2], i/2)})
		require.NoError(w.t, err)
		lines = append(append(lines, line...), '\n')
	}
	file := filepath.Join(w.t.TempDir(), "keys.jsonl")
	require.NoError(w.t, os.WriteFile(file, lines, 0o600))
	w.command("load " + file + " --overwrite --partial --encoding text")
}

// move sends requests as the console does. If one prefix lies in the other, the longer names go
// first, and free the new names of the shorter ones.
func (w *extentWorld) move(from, to string) {
	ctx, cancel := context.WithTimeout(w.t.Context(), 10*time.Minute)
	defer cancel()
	ctx = changemark.Begin(ctx, changemark.Move)
	values := w.ownKeys()
	keys := slices.DeleteFunc(slices.Sorted(maps.Keys(values)),
		func(key string) bool { return !strings.HasPrefix(key, from) })
	slices.SortStableFunc(keys, func(a, b string) int { return len(b) - len(a) })
	for len(keys) > 0 {
		var ops []client.Op
		size, most := 0, 1+w.chance.IntN(30)
		for len(keys) > 0 && size < 40<<10 && len(ops) < 2*most {
			key, renamed := keys[0], to+strings.TrimPrefix(keys[0], from)
			if slices.ContainsFunc(ops, func(op client.Op) bool {
				return string(op.KeyBytes()) == renamed
			}) {
				break
			}
			ops = append(ops, client.OpPut(renamed, values[key]), client.OpDelete(key))
			w.origins[renamed], keys, size = key, keys[1:], size+len(values[key])
		}
		if _, err := w.cairn.Do(ctx, client.OpTxn(nil, ops, nil)); err != nil {
			w.t.Log(err)
			return
		}
	}
}

// read returns the keys of the operator. It also judges the programs' keys.
func (w *extentWorld) read() (own map[string]string, revision int64) {
	w.mu.Lock()
	acknowledged := maps.Clone(w.foreign)
	w.mu.Unlock()
	resp, err := w.client.Get(w.t.Context(), "t/", clientv3.WithPrefix())
	require.NoError(w.t, err)
	own = map[string]string{}
	for _, kv := range resp.Kvs {
		if key := string(kv.Key); !isForeign(key) {
			own[key] = string(kv.Value)
		} else if acknowledged[key] == string(kv.Value) && kv.Version == 1 {
			delete(acknowledged, key)
		}
	}
	require.Empty(w.t, acknowledged, "these keys of programs are lost or changed")
	return own, resp.Header.Revision
}

func (w *extentWorld) ownKeys() map[string]string {
	own, _ := w.read()
	return own
}

// besidePrograms runs work while a program adds keys to each folder of the operator.
func (w *extentWorld) besidePrograms(work func()) {
	ctx, cancel := context.WithCancel(w.t.Context())
	var programs sync.WaitGroup
	defer programs.Wait()
	defer cancel()
	for _, folder := range []string{"a", "b"} {
		chance := rand.New(rand.NewPCG(w.chance.Uint64(), 0))
		programs.Go(func() {
			for ctx.Err() == nil {
				key := fmt.Sprintf("t/%s/order%x", folder, chance.Uint64())
				if _, err := w.client.Put(ctx, key, "paid"); err == nil {
					w.mu.Lock()
					w.foreign[key] = "paid"
					w.mu.Unlock()
				}
				if w.cluster.ClientDistance > 0 || chance.IntN(8) == 0 {
					time.Sleep(time.Duration(chance.IntN(500)) * time.Millisecond)
				}
			}
		})
	}
	work()
}

func (w *extentWorld) restart(m *virtual.Member) {
	m.Crash()
	m.Start()
	require.NoError(w.t, m.Await())
}

func (w *extentWorld) reset() {
	w.do(clientv3.OpDelete("t/a/k", clientv3.WithPrefix()),
		clientv3.OpDelete("t/b/k", clientv3.WithPrefix()))
	for part := range slices.Chunk(w.chance.Perm(200)[:90], 10) {
		ops := []clientv3.Op{clientv3.OpPut(fmt.Sprint("t/a/k/k/", part[0]), w.value())}
		for _, i := range part {
			w.values++
			ops = append(ops, clientv3.OpPut(fmt.Sprint("t/a/k/", i), fmt.Sprint(w.values)))
		}
		w.do(ops...)
	}
	w.origins = map[string]string{}
}

func (w *extentWorld) changeAndUndo(change extentChange) {
	w.reset()
	before, began := w.read()
	w.besidePrograms(func() {
		var crash sync.WaitGroup
		if members := w.cluster.Members; len(members) > 1 && w.chance.IntN(2) == 0 {
			victim := members[w.chance.IntN(len(members))]
			wait := time.Duration(w.chance.Int64N(int64(10*w.cluster.ClientDistance + 5e6)))
			crash.Go(func() {
				time.Sleep(wait)
				w.restart(victim)
			})
		}
		change.make(w)
		crash.Wait()
	})
	time.Sleep(15 * time.Second) // a request without a response has ended
	after, revisions := w.ownKeys(), w.revisionsAfter(began)
	if revisions == nil {
		w.t.Logf("the %s has written nothing", change.command)
		return
	}
	w.t.Logf("the %s has %d revisions", change.command, len(revisions))
	want := w.overwriteSome(before, after)
	w.ageHistory()
	w.checkTimelines(began, change.command, revisions)

	spoiled, undoBegan := w.read()
	out, flags := "", w.flags
	if w.cluster.Archive { // then only the archive has the change
		_, err := w.client.Compact(w.t.Context(), undoBegan, clientv3.WithCompactPhysical())
		require.NoError(w.t, err)
		flags += " --archive-key-file none --archive " + w.cluster.ArchiveURL
		w.t.Log("the undo reads the archive")
	}
	w.besidePrograms(func() {
		one := revisions[w.chance.IntN(len(revisions))]
		out = w.run(fmt.Sprint("cairn undo t/ --yes --list --revisions ", one, flags))
	})
	w.requireKeys(want, out)
	for key := range maps.Keys(w.origins) {
		if want[key] != before[key] && want[key] == after[key] {
			require.Contains(w.t, out, "Left alone: "+key+" has the last copy")
		}
	}

	if revisions := w.revisionsAfter(undoBegan); revisions != nil {
		w.ageHistory()
		w.checkTimelines(undoBegan, changemark.Undo, revisions)
		one := revisions[w.chance.IntN(len(revisions))]
		w.requireKeys(spoiled, w.run(fmt.Sprint("cairn undo t/ --yes --revisions ", one, w.flags)))
	}
}

func (w *extentWorld) requireKeys(want map[string]string, output string) {
	got, wrong := w.ownKeys(), map[string]string{}
	for _, key := range slices.AppendSeq(slices.Collect(maps.Keys(got)), maps.Keys(want)) {
		if got[key] != want[key] {
			wrong[key] = fmt.Sprintf("%.8q, not %.8q", got[key], want[key])
		}
	}
	require.Empty(w.t, wrong, output)
}

// overwriteSome lets a program write keys of the change. It returns the keys after the undo.
func (w *extentWorld) overwriteSome(before, after map[string]string) (want map[string]string) {
	want = maps.Clone(before)
	keys := slices.Sorted(maps.Keys(before))
	stays := map[string]bool{}
	for range w.chance.IntN(4) {
		key := keys[w.chance.IntN(len(keys))]
		want[key], stays[key] = w.value(), true
		w.do(clientv3.OpPut(key, want[key]))
	}
	for range 2 { // a value that cannot go back stays where it is, and may keep another one away
		for holder, origin := range w.origins {
			if stays[origin] && !stays[holder] && after[holder] == before[origin] {
				want[holder], stays[holder] = after[holder], true
			}
		}
	}
	return want
}

// revisionsAfter asks a watch, which knows no marks, for the revisions of the operator's keys.
func (w *extentWorld) revisionsAfter(revision int64) (revisions []int64) {
	end := w.do(clientv3.OpPut("t/order-end", "")) // as a program's key
	ctx, cancel := context.WithCancel(w.t.Context())
	defer cancel()
	watch := w.client.Watch(ctx, "t/", clientv3.WithPrefix(), clientv3.WithRev(revision+1))
	for resp := range watch {
		require.NoError(w.t, resp.Err())
		for _, e := range resp.Events {
			if e.Kv.ModRevision == end {
				return slices.Compact(revisions)
			}
			if !isForeign(string(e.Kv.Key)) {
				revisions = append(revisions, e.Kv.ModRevision)
			}
		}
	}
	require.FailNow(w.t, "the watch has ended")
	return nil
}

// ageHistory compacts, if the members keep a local history, and restarts them.
func (w *extentWorld) ageHistory() {
	if w.cluster.LocalHistory && w.chance.IntN(2) == 0 {
		_, err := w.client.Compact(w.t.Context(), w.do(), clientv3.WithCompactPhysical())
		require.NoError(w.t, err)
		time.Sleep(5 * time.Second)
	}
	if w.chance.IntN(2) == 0 {
		for _, m := range w.cluster.Members {
			w.restart(m)
		}
		time.Sleep(10 * time.Second)
	}
}

// checkTimelines wants one row for the change on each member, and one revision in each other row.
func (w *extentWorld) checkTimelines(after int64, command string, revisions []int64) {
	want := undo.NewMark(0, revisions, "", "").Revisions.String()
	for _, m := range w.cluster.Members {
		k := w.cluster.Cairn(m.URL())
		past := inspectpb.NewPastClient(k.ActiveConnection())
		history := undo.History{Client: k, Revision: after,
			Page: func(
				ctx context.Context, q *inspectpb.ChangesRequest,
			) (*inspectpb.ChangesPage, error) {
				return past.Changes(ctx, q)
			}}
		finder := undo.RunFinder{SeesPuts: true}
		require.NoError(w.t, history.Changes(w.t.Context(), undo.Range{Prefix: "t/"},
			func(c undo.Change) error {
				finder.Add(c)
				return nil
			}))
		var marked []string
		for _, e := range finder.Edits(20) {
			if e.Command != "" {
				marked = append(marked, e.Command+" "+e.Revisions.String())
			} else {
				require.EqualValues(w.t, 1, e.Requests)
			}
		}
		require.Equal(w.t, []string{command + " " + want}, marked)
		require.NoError(w.t, k.Close())
	}
}
