package mvcc

import (
	"github.com/cairn-kv/cairn/internal/storage/engine"
	"github.com/cairn-kv/cairn/internal/wire"
)

// Memory tells how many bytes of memory the keyspace takes.
type Memory struct {
	Budget int64 // for Index and Values together
	Index  int64 // cannot be evicted; an estimate
	Values int64 // records whose values can be evicted
	// Versions is the number of versions in the index, with the newest one of each key.
	Versions int64
	freed    int64 // since the store was opened
}

// Estimates of the bytes in nodes and histories.
const (
	indexPerKey    = 24 // for each live key
	indexPerRecord = 40 // for each other record in the engine, unless a preamble has its version
	indexPerList   = 12 // for each key of a leaf that has a list of histories
	keysPerLeaf    = 16 // on average
)

func (s *Store) memory() Memory {
	a, keys := &s.records, int64(s.index.root.live)
	others := s.stored - int64(s.index.marked) - keys - a.recent
	nodes := keys*indexPerKey + others*indexPerRecord + min(others*keysPerLeaf, keys)*indexPerList
	return Memory{Budget: s.opts.Memory, Index: a.bytes[fixed] + nodes,
		Values: a.bytes[evictable], Versions: s.stored, freed: a.freed}
}

// OptionsWithin returns the options for a budget. A start holds the records behind the saved index
// beside the index, with about 100 bytes for each. So a small budget lowers the defaults: the index
// is saved sooner, and a start sorts and merges smaller parts.
func OptionsWithin(budget int64) Options {
	return Options{Memory: budget, SaveAfter: min(budget/3200, 50_000),
		chunk: int(min(budget/16, 8<<20)), unmerged: int(min(budget/4, 384<<20))}
}

// Values get at least 1/leastShare of the budget. The index must not take all: without the newest
// values, each put would have to be read again for its watchers.
const leastShare = 8

// room returns how many more bytes of values fit.
func (m Memory) room() int64 { return max(m.Budget-m.Index, m.Budget/leastShare) - m.Values }

// Memory returns the memory of the keyspace at the moment of the view.
func (v View) Memory() Memory { return v.memory }

// Origin is equal for the views of one database.
func (v View) Origin() any { return v.store }

// Outdated reports whether it is too expensive to keep v, because it holds much memory that the
// newer view has freed. It is also true if another database has replaced that of v.
func (v View) Outdated(newer View) bool { return v.Moment().Outdated(newer) }

// Moment tells when a view was made. It holds none of the memory of the view.
type Moment struct {
	store  *byte
	memory Memory
}

// Moment returns the moment of the view.
func (v View) Moment() Moment { return Moment{v.store, v.memory} }

// Outdated is View.Outdated for a caller that keeps only records of the view.
func (m Moment) Outdated(newer View) bool {
	return m.store != newer.store ||
		newer.memory.freed-m.memory.freed > min(m.memory.Budget/4, 512<<20)
}

// OverBudget reports whether FreeMemory has values to evict.
func (s *Store) OverBudget() bool { return s.memory().room() < 0 }

// Sparse reports whether FreeMemory has much more to move than writes usually leave. That happens
// after a large deletion or a compaction.
func (s *Store) Sparse() bool { return len(s.records.sparse) > 2*s.records.spare() }

// FreeMemory examines up to n records in sparsely used memory, and moves the live ones together.
// While the keyspace is over its budget, it evicts values. It stops when it has evicted n records
// and the values need no more memory than after its last call. So a call is about as long as the
// writes before it.
//
// During a sweep it does less, and the keyspace can stay over its budget. Readers notice nothing.
// All changes must be committed to the engine.
func (s *Store) FreeMemory(n int) {
	a, moves, evictions := &s.records, n, n
	if s.Sweeping() {
		// To replace a record below a mark sweeps its whole leaf, and makes the index larger.
		moves, evictions = n/keysPerLeaf, 0
	}
	a.evacuate(moves, func(kv wire.KV) { s.replace(kv, a.moved) })
	for s.OverBudget() && (evictions > 0 || a.bytes[evictable] > s.valuesKept) {
		a.evict(func(kv wire.KV) {
			s.replace(kv, a.stub)
			evictions--
		})
	}
	s.valuesKept = a.bytes[evictable]
}

// replace lets the index refer to another form of the same record.
func (s *Store) replace(old wire.KV, form func(item) item) {
	s.index.update(old.Key(), func(it item) (item, weight) {
		switch {
		case sameRecord(it.kv, old):
			was := it.record
			it = form(it)
			s.records.release(was)
		case released(old): // it was below a mark, which update has removed
		default:
			panic("mvcc: a record that the index does not refer to was not released")
		}
		return it, weight{}
	})
}

// warming brings the newest values back into memory after a start.
type warming struct {
	next []byte // key of the next record in the engine; nil when all is done
	end  []byte
	held bool
}

// ages adds up the sizes of evicted records by their revisions.
type ages struct {
	shift uint // a bucket has 1<<shift revisions
	bytes [1024]int64
}

func (a *ages) add(rev int64, size int) { a.bytes[rev>>a.shift] += int64(footprint(size)) }

// newest returns the warming for the newest records that fit into room.
func (a *ages) newest(room int64) (w warming) {
	for i := len(a.bytes) - 1; i >= 0 && room > 0; i-- {
		if a.bytes[i] == 0 {
			continue
		}
		room -= a.bytes[i]
		w.next = revisionKey(int64(i) << a.shift)
		if w.end == nil {
			w.end = revisionKey(int64(i+1) << a.shift)
		}
	}
	return w
}

// Warming reports whether Warm has something to do.
func (s *Store) Warming() bool { return s.warming.next != nil && !s.warming.held }

// HoldWarming makes Warming false until resume is called. It returns the range of the engine that
// Warm will read; lo is nil if there is none.
func (s *Store) HoldWarming() (lo, hi []byte, resume func()) {
	s.warming.held = true
	return s.warming.next, s.warming.end, func() { s.warming.held = false }
}

// Warm reads about n records from the engine, and keeps those in memory that are stubs there.
func (s *Store) Warm(n int) error {
	w := s.warming
	s.warming.next = nil
	defer func() { s.valuesKept = s.memory().Values }() // FreeMemory must not count them as new
	return s.eng.Scan(engine.Key, w.next, w.end, func(k, v []byte) bool {
		if n <= 0 {
			s.warming.next = append([]byte(nil), k...)
			return false
		}
		n -= effort(len(v))
		kv := wire.KV(wire.BytesString(v))
		rev, deleted, err := wire.ParseRevKey(k)
		if err != nil || deleted || kv.Check() != nil {
			return true
		}
		it, ok := s.index.peek().get(kv.Key())
		if ok && evictedOf(it.kv) > 0 && it.newest().rev() == rev {
			s.replace(it.kv, func(it item) item {
				return s.records.copy(kv, evictable, header{sub: uint32(rev.Sub)}, new(it.past()))
			})
		}
		return s.memory().room() > 0
	})
}

// effort returns for how many small records a record of n bytes counts when it is read.
func effort(n int) int { return 1 + n>>10 }
