package mvcc

import (
	"slices"

	"github.com/cairn-kv/cairn/internal/wire"
)

// turn is the place of a slab in the line of its class. It stays there if the slab is freed.
type turn struct {
	slab   uint32
	tick   uint32 // when it joined the line
	serial uint64
}

func (a *arena) gone(t turn) bool { return a.slabs[t.slab].serial != t.serial }

// lineUp puts a slab with values at the end of its line.
func (a *arena) lineUp(id uint32) {
	s := &a.slabs[id]
	if s.class == fixed {
		return
	}
	line := a.lines[s.class]
	if len(line) > 2*len(a.slabs) {
		line = slices.DeleteFunc(line, a.gone)
	}
	a.lines[s.class] = append(line, turn{id, a.usage.now(), s.serial})
}

// oldest returns the first slab in the line of a class.
func (a *arena) oldest(c class) (turn, bool) {
	for len(a.lines[c]) > 0 {
		if first := a.lines[c][0]; !a.gone(first) {
			return first, true
		}
		a.lines[c] = a.lines[c][1:]
	}
	return turn{}, false
}

// visitOldest calls fn for each live record in the oldest slab of a class, which must have one. fn
// may move the record to another class. The slab is freed if it is empty then, and else lines up
// again.
func (a *arena) visitOldest(c class, fn func(wire.KV)) {
	first, _ := a.oldest(c)
	id := first.slab
	a.lines[c], a.visiting = a.lines[c][1:], id
	for at := 0; at < a.slabs[id].used; {
		at = a.visit(id, at, fn)
	}
	a.visiting = 0
	switch {
	case a.slabs[id].live > 0:
		a.lineUp(id)
	case a.cur[c] == id:
		a.cur[c] = 0
	}
	a.look(id)
}

// recentExceeds reports whether the values that are not hot take too much memory.
func (s *Store) recentExceeds() bool {
	a := &s.records
	if a.bytes[evictable] > s.opts.Recent && !s.busy() {
		return true
	}
	// At the end of the budget, hot values go first only if they leave too little for new ones.
	m := s.memory()
	return m.room() < 0 && a.bytes[evictable] > 0 &&
		(a.bytes[hot] == 0 || a.bytes[evictable] > m.forValues()/recentShare)
}

// hotExceeds reports whether hot values have to go for the budget.
func (s *Store) hotExceeds() bool { return s.records.bytes[hot] > 0 && s.memory().room() < 0 }

// coolingDue reports whether a slab of hot values has not been examined for long.
func (s *Store) coolingDue() bool {
	first, ok := s.records.oldest(hot)
	return ok && s.usage.now()-first.tick >= hotTicks/2
}

// OverBudget reports whether FreeMemory has values to evict, or to examine.
func (s *Store) OverBudget() bool { return s.recentExceeds() || s.hotExceeds() || s.coolingDue() }

// Sparse reports whether FreeMemory has much more to move than writes usually leave. That happens
// after a large deletion or a compaction.
func (s *Store) Sparse() bool { return len(s.records.sparse) > 2*s.records.spare() }

// FreeMemory examines up to n records in sparsely used memory, and moves the live ones together.
// While OverBudget is true, it evicts values. It stops when it has evicted n records and the values
// need no more memory than after its last call. So a call is about as long as the writes before it.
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

	evict := func(kv wire.KV) {
		s.replace(kv, a.stub)
		evictions--
	}
	for (evictions > 0 || a.bytes[evictable] > s.kept.recent) && s.recentExceeds() {
		a.visitOldest(evictable, func(kv wire.KV) {
			if !s.usage.isHot(len(kv), stampOf(kv)) {
				evict(kv)
				return
			}
			s.replace(kv, func(it item) item { return a.movedTo(hot, it) })
			evictions--
		})
	}
	for (evictions > 0 || a.valueBytes() > s.kept.all) && s.hotExceeds() {
		a.visitOldest(hot, evict)
	}
	for evictions > 0 && s.coolingDue() {
		a.visitOldest(hot, func(kv wire.KV) {
			if !s.usage.isHot(len(kv), stampOf(kv)) {
				evict(kv)
			}
		})
		evictions -= slabEffort
	}
	s.noteKept()
}

// slabEffort is the number of evictions that take as long as a look at all records of a slab.
const slabEffort = 16

// keptValues has the sizes of the values in memory, without those that were written since the last
// call of FreeMemory.
type keptValues struct {
	recent int64
	all    int64
}

func (s *Store) noteKept() {
	s.kept = keptValues{s.records.bytes[evictable], s.records.valueBytes()}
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
