package mvcc

import (
	"errors"
	"fmt"
	"math"
	"math/rand/v2"
	"slices"
	"sort"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/cairn-kv/cairn/internal/storage/engine"
	"github.com/cairn-kv/cairn/internal/storage/engine/mem"
	"github.com/cairn-kv/cairn/internal/wire"
)

// model is a simple keyspace: a list of all records of each key.
type model struct {
	rev, compact int64
	keys         map[string][]wire.Change
}

func (m *model) at(key string, rev int64) wire.KV {
	var kv wire.KV
	for _, c := range m.keys[key] {
		if c.Rev.Main <= rev {
			kv = c.KV
			if c.Deleted() {
				kv = ""
			}
		}
	}
	return kv
}

func (m *model) live(r wire.Range, rev int64) (out []wire.KV) {
	for k := range m.keys {
		if r.Contains(k) && !r.Empty() {
			if kv := m.at(k, rev); kv != "" {
				out = append(out, kv)
			}
		}
	}
	sort.Slice(out, func(i, j int) bool { return out[i].Key() < out[j].Key() })
	return out
}

func (m *model) put(key, value string, rev wire.Rev, lease int64) {
	f := wire.Fields{Key: key, Value: value, CreateRevision: rev.Main, ModRevision: rev.Main,
		Version: 1, LeaseID: lease}
	if old := m.at(key, rev.Main); old != "" {
		o := old.Fields()
		f.CreateRevision, f.Version = o.CreateRevision, o.Version+1
	}
	m.keys[key] = append(m.keys[key], wire.Change{Rev: rev, KV: wire.MakeKV(f)})
}

func (m *model) delete(r wire.Range, rev wire.Rev) (n int64) {
	for _, kv := range m.live(r, rev.Main) {
		k := kv.Key()
		m.keys[k] = append(m.keys[k], wire.Change{Rev: wire.Rev{Main: rev.Main, Sub: rev.Sub + n},
			KV: wire.Tombstone(k)})
		n++
	}
	return n
}

// pair has a store and its model.
type pair struct {
	warming *Warming
	warmed  *Store  // of warming
	found   []Value // by warming

	t     *testing.T
	rng   *rand.Rand
	eng   engine.Engine
	store *Store
	opts  Options
	model model
}

func newPair(t *testing.T, seed uint64) *pair {
	eng := mem.New()
	opts := Options{Memory: []int64{0, 1, 6000}[seed%3], SaveAfter: 20,
		partChunks: uint32(seed % 4), partRevisions: int64(seed % 5), Parallel: atOnce,
		LargeDeletion: []int{0, 2}[seed%2], Recent: []int64{0, 1, 600, 1, 2000}[seed%5],
		BusyReads: []int64{0, 0, 0, 20}[seed%4]}
	s, err := opts.Open(eng, nil)
	require.NoError(t, err)
	return &pair{t: t, opts: opts, rng: rand.New(rand.NewPCG(seed, 1)), eng: eng, store: s,
		model: model{rev: 1, compact: -1, keys: map[string][]wire.Change{}}}
}

func (p *pair) key() string { return fmt.Sprintf("k%02d", p.rng.IntN(60)) }

func (p *pair) randomRange() wire.Range {
	switch p.rng.IntN(5) {
	case 0:
		return wire.One(p.key())
	case 1:
		return wire.Range{Lo: p.key()}
	case 2:
		return wire.Range{Lo: "\x00"}
	default:
		a, b := p.key(), p.key()
		return wire.Range{Lo: a, Hi: b} // empty when b <= a
	}
}

// write executes one transaction with a few changes.
func (p *pair) write() {
	b := p.eng.NewBatch()
	n := 1 + p.rng.IntN(4)
	rev := wire.Rev{Main: p.model.rev + 1}
	for range n {
		if p.rng.IntN(4) == 0 {
			r := p.randomRange()
			want := p.model.delete(r, rev)
			require.Equal(p.t, want, p.store.Delete(b, r))
			rev.Sub += want
			continue
		}
		k := p.key()
		v := strings.Repeat("v", p.rng.IntN(40))
		l := int64(p.rng.IntN(3))
		p.model.put(k, v, rev, l)
		p.store.Put(b, []byte(k), []byte(v), l)
		rev.Sub++
	}
	require.Equal(p.t, rev.Sub > 0, p.store.Wrote())
	p.store.End()
	p.store.EndBatch(b)
	before := p.model.rev
	if rev.Sub > 0 {
		p.model.rev++
	}
	for _, c := range p.store.TakeChanges() {
		if c.Many != nil {
			break // checkHistory checks what watchers get
		}
		want := p.model.at(c.KV.Key(), before)
		if c.KV.Fields().CreateRevision == c.Rev.Main {
			want = ""
		}
		if c.PrevEvicted > 0 {
			require.Len(p.t, want.Fields().Value, c.PrevEvicted)
			var err error
			c.Prev, err = p.store.Peek().Previous(&c)
			require.NoError(p.t, err)
		}
		require.Equal(p.t, want, c.Prev)
	}
	require.NoError(p.t, p.eng.Commit(b))
	require.Equal(p.t, p.model.rev, p.store.Rev())
}

func (p *pair) compact() {
	rev := p.model.compact + int64(p.rng.IntN(10)) - 2
	b := p.eng.NewBatch()
	err := p.store.Compact(b, rev)
	require.NoError(p.t, p.eng.Commit(b))
	switch {
	case rev <= p.model.compact:
		require.Equal(p.t, wire.ErrCompacted, err)
	case rev > p.model.rev:
		require.Equal(p.t, wire.ErrFutureRev, err)
	default:
		require.NoError(p.t, err)
		p.model.compact = rev
	}
}

func (p *pair) step() {
	b := p.eng.NewBatch()
	_, _, err := p.store.Step(b, 1+p.rng.IntN(5))
	require.NoError(p.t, err)
	require.NoError(p.t, p.eng.Commit(b))
}

// keep lets time pass, takes values back into memory, and takes a step of saving the index.
func (p *pair) keep() {
	for range 1 + p.rng.IntN(hotTicks/4) {
		p.store.Tick()
	}
	if p.store.Returning() {
		p.store.Return(1 + p.rng.IntN(20))
	}
	if p.warmed == p.store { // other changes have come between the read and this step
		p.store.Warm(p.found)
	}
	if w := p.store.TakeWarming(); w != nil {
		p.warming, p.warmed = w, p.store
	}
	if p.warmed == p.store && !p.warming.Done() {
		var err error
		p.found, err = p.warming.Read(p.store.View(), 1+p.rng.IntN(20))
		require.NoError(p.t, err)
	}
	if p.store.SaveDue() {
		b := p.eng.NewBatch()
		p.store.Save(b, 1+p.rng.IntN(20))
		require.NoError(p.t, p.eng.Commit(b))
	}
}

// attached has the lease of each attached key. It panics if a change does not fit its state.
type attached map[string]int64

func (a attached) Attach(lease int64, key string) {
	if a[key] != 0 {
		panic("attached twice: " + key)
	}
	a[strings.Clone(key)] = lease
}

func (a attached) Detach(lease int64, key string) {
	if a[key] != lease {
		panic("not attached: " + key)
	}
	delete(a, key)
}

// reopen is open with other options.
func (p *pair) reopen() {
	p.opts.chunk, p.opts.unmerged = 1<<p.rng.IntN(16), 1<<p.rng.IntN(16)
	p.opts.JournalFrom = []int64{0, 1, 1, 100}[p.rng.IntN(4)]
	p.open()
}

func (p *pair) open() {
	leases := attached{}
	s, err := p.opts.Open(p.eng, leases)
	require.NoError(p.t, err)
	p.store = s
	p.checkArena()
	if _, _, pending := s.Pending(); !pending {
		all, err := Verify(p.eng, func(error) {})
		require.NoError(p.t, err)
		require.EqualValues(p.t, all.Records, s.stored)
	}
	leased := 0
	for _, kv := range p.model.live(wire.Range{}, p.model.rev) {
		f := kv.Fields()
		require.Equal(p.t, f.LeaseID, leases[f.Key])
		if f.LeaseID != 0 {
			leased++
		}
	}
	require.Len(p.t, leases, leased)
}

// check compares random reads of a view with the model.
func (p *pair) check(v View, rev, compact int64) {
	r := p.randomRange()
	q := wire.RangeRequest{Key: []byte(r.Lo), End: []byte(r.Hi)}
	if key, ok := r.Single(); ok {
		q.Key, q.End = []byte(key), nil
	} else if r.Hi == "" {
		q.End = []byte{0}
	}
	q.Revision = rev - int64(p.rng.IntN(12)) + 2
	if p.rng.IntN(3) == 0 {
		q.Revision = 0
	}
	q.Limit = int64(p.rng.IntN(8))
	q.CountOnly = p.rng.IntN(6) == 0
	q.Order, q.Target = wire.SortOrder(p.rng.IntN(3)), wire.SortTarget(p.rng.IntN(5))
	if p.rng.IntN(4) == 0 {
		q.MinMod, q.MaxCreate = int64(p.rng.IntN(int(rev)+1)), int64(p.rng.IntN(int(rev)+1))
	}
	res, err := v.Range(&q)
	at := q.Revision
	if at <= 0 {
		at = rev
	}
	switch {
	case at > rev:
		require.Equal(p.t, wire.ErrFutureRev, err)
		return
	case at < compact:
		require.Equal(p.t, wire.ErrCompacted, err)
		return
	}
	require.NoError(p.t, err)
	all := p.model.live(r, at)
	require.EqualValues(p.t, len(all), res.Count, "%+v", q)
	if q.CountOnly {
		require.Empty(p.t, res.KVs)
		return
	}
	want, more := p.expect(all, &q)
	require.Equal(p.t, more, res.More, "%+v", q)
	require.Equal(p.t, len(want), len(res.KVs))
	for i := range want {
		if q.Target == wire.SortByKey {
			require.Equal(p.t, want[i], res.KVs[i])
		} else {
			// Records with equal sort values may come in any order.
			require.Equal(p.t, sortKey(want[i], q.Target), sortKey(res.KVs[i], q.Target))
		}
	}
}

func sortKey(kv wire.KV, t wire.SortTarget) string {
	f := kv.Fields()
	switch t {
	case wire.SortByVersion:
		return fmt.Sprintf("%020d", f.Version)
	case wire.SortByCreate:
		return fmt.Sprintf("%020d", f.CreateRevision)
	case wire.SortByMod:
		return fmt.Sprintf("%020d", f.ModRevision)
	case wire.SortByValue:
		return f.Value
	}
	return f.Key
}

// expect returns the result that v3-grpc.md section 7 requires.
func (p *pair) expect(all []wire.KV, q *wire.RangeRequest) (out []wire.KV, more bool) {
	natural := q.Order == wire.SortNone || q.Target == wire.SortByKey && q.Order == wire.SortAscend
	out = slices.Clone(all)
	if q.Limit > 0 && natural && !q.Filtered() && len(out) > int(q.Limit)+1 {
		out = out[:q.Limit+1]
	}
	out = slices.DeleteFunc(out, func(kv wire.KV) bool {
		f := kv.Fields()
		return q.MinMod != 0 && f.ModRevision < q.MinMod || q.MaxCreate != 0 &&
			f.CreateRevision > q.MaxCreate
	})
	sort.SliceStable(out, func(i, j int) bool {
		a, b := sortKey(out[i], q.Target), sortKey(out[j], q.Target)
		if q.Order == wire.SortDescend {
			return a > b
		}
		return a < b
	})
	if q.Limit > 0 && len(out) > int(q.Limit) {
		return out[:q.Limit], true
	}
	return out, false
}

// checkHistory compares View.History with the model, in steps of random size.
func (p *pair) checkHistory(v View) {
	r := p.randomRange()
	from := max(1, p.model.compact) + int64(p.rng.IntN(8))
	var want []wire.Change
	if !r.Empty() {
		for k, cs := range p.model.keys {
			for i, c := range cs {
				// If the compacted revision has several changes of a key, only the last one is
				// kept.
				if c.Rev.Main == p.model.compact && i+1 < len(cs) &&
					cs[i+1].Rev.Main == c.Rev.Main {
					continue
				}
				if r.Contains(k) && c.Rev.Main >= from {
					want = append(want, c)
				}
			}
		}
	}
	sort.Slice(want, func(i, j int) bool { return want[i].Rev.Compare(want[j].Rev) < 0 })
	var got []wire.Change
	pending := p.store.finished < p.model.compact
	if pending && from == p.model.compact {
		return // the compaction may not have removed its records yet
	}
	for next := from; next <= v.Rev(); {
		var cs []wire.Change
		n, err := v.History(r, next, v.Rev(), 1+p.rng.IntN(4), true, collect(&cs))
		require.NoError(p.t, err)
		require.Greater(p.t, n, next)
		for _, c := range cs {
			if c.KV.Fields().CreateRevision == c.Rev.Main {
				require.Empty(p.t, c.Prev)
			} else if c.Rev.Main-1 >= p.model.compact {
				require.Equal(p.t, p.model.at(c.KV.Key(), c.Rev.Main-1), c.Prev)
			}
			c.Prev = ""
			got = append(got, c)
		}
		next = n
	}
	require.Equal(p.t, len(want), len(got))
	for i := range want {
		require.Equal(p.t, want[i], got[i])
	}
}

// checkArena compares the arena's live records with the index.
func (p *pair) checkArena() {
	p.store.Sweep(math.MaxInt)
	require.Zero(p.t, p.store.index.marked)
	for _, id := range p.store.records.cur {
		require.True(p.t, id == 0 || p.store.records.slabs[id].buf != nil, "slab %d is freed", id)
	}
	want, recent := map[uint32]int{}, 0
	a := &p.store.records
	p.store.index.peek().ascend(wire.Range{}, false, func(it item) bool {
		require.False(p.t, released(it.kv))
		want[it.ref.slab] += it.liveBytes()
		recent += it.ref.recent()
		return true
	})
	require.EqualValues(p.t, recent, a.recent)
	for id := range a.slabs {
		require.Equal(p.t, want[uint32(id)], a.slabs[id].live, "slab %d", id)
		if id > 0 {
			listed := a.dir.directory[id/slabsPerPage].slabs[id%slabsPerPage]
			require.Len(p.t, listed, len(a.slabs[id].buf), "slab %d in the directory", id)
		}
	}
}

func collect(into *[]wire.Change) func(wire.Change) bool {
	return func(c wire.Change) bool {
		*into = append(*into, c)
		return true
	}
}

// TestAgainstModel runs random transactions, compactions, restarts and reads against the model.
func TestAgainstModel(t *testing.T) { againstModel(t, 0, 1) }

func againstModel(t *testing.T, firstSeed, endSeed uint64) {
	for seed := firstSeed; seed < endSeed; seed++ {
		t.Run(fmt.Sprint(seed), func(t *testing.T) {
			p := newPair(t, seed)
			type kept struct {
				v            View
				rev, compact int64
			}
			var old []kept
			for i := range 400 {
				switch p.rng.IntN(12) {
				case 0:
					p.compact()
				case 1, 2, 3:
					p.step()
				case 4:
					p.reopen()
				default:
					p.write()
				}
				p.keep()
				p.store.FreeMemory(p.rng.IntN(40))
				for calls := 0; !p.store.Sweeping() && p.store.OverBudget(); calls++ {
					require.Less(t, calls, len(p.store.records.slabs), "each call evicts a slab")
					p.store.FreeMemory(1)
				}
				v := p.store.View()
				p.check(v, p.model.rev, p.model.compact)
				p.checkHistory(v)
				require.Equal(t, len(p.model.live(wire.Range{}, p.model.rev)), v.Keys())
				for _, r := range []wire.Range{{}, p.randomRange()} {
					bytes := int64(0)
					for _, kv := range p.model.live(r, p.model.rev) {
						bytes += int64(len(kv.Key()) + len(kv.Fields().Value))
					}
					require.Equal(t, bytes, v.Bytes(r))
				}
				if i%50 == 0 {
					old = append(old, kept{v, p.model.rev, p.model.compact})
				}
			}
			p.checkArena()
			// A view that was taken long ago still shows its own state.
			for _, k := range old {
				var got []wire.KV
				k.v.Each(wire.Range{}, func(e Entry) bool {
					kv, err := k.v.Load(e)
					if err != nil { // only an evicted value that is compacted since
						require.Equal(t, wire.ErrCompacted, err)
						require.Less(t, k.rev, p.model.compact)
						kv = p.model.at(e.Key(), k.rev)
					}
					got = append(got, kv)
					return true
				})
				m := model{keys: map[string][]wire.Change{}}
				for key, cs := range p.model.keys {
					for _, c := range cs {
						if c.Rev.Main <= k.rev {
							m.keys[key] = append(m.keys[key], c)
						}
					}
				}
				require.Equal(t, m.live(wire.Range{}, k.rev), got)
				require.Equal(t, k.rev, k.v.Rev())
			}
		})
	}
}

// TestEngineFailureIsPassedOn checks that a read of history returns the error of a broken engine,
// and not missing data.
func TestEngineFailureIsPassedOn(t *testing.T) {
	p := newPair(t, 7)
	for range 50 {
		p.write()
	}
	v := p.store.View()
	require.NoError(t, p.eng.Close())
	_, err := v.Range(&wire.RangeRequest{Key: []byte{0}, End: []byte{0}, Revision: v.Rev() - 20})
	require.True(t, errors.Is(err, engine.ErrClosed), "%v", err)
}

// Wrote reports whether the open transaction has changed something.
func (s *Store) Wrote() bool { return s.sub > 0 }
