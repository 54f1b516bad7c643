package mvcc

import (
	"sort"

	"github.com/cairn-kv/cairn/internal/wire"
)

// item is one key in the index, with its newest record and the versions of its older ones. A
// deleted key stays in the index until its tombstone is compacted.
//
// Up to maxRecent older versions are in the preamble of the record. So most keys need no history,
// and the garbage collector has no work for them. Shorter histories come only from compactions,
// and from a start that reads all records: see join.
type item struct {
	record
	hist *history // the versions before those of the preamble; nil if there are none
}

// history has versions in ascending order. Views may share it, so only one change is allowed:
// appending, beyond the length that existing views know.
type history []version

func (h *history) versions() history {
	if h == nil {
		return nil
	}
	return *h
}

// orNil returns the versions as the field of an item.
func (h history) orNil() *history {
	if len(h) == 0 {
		return nil
	}
	return new(h)
}

// version identifies a record of a key. The record itself is in the engine.
type version struct {
	main      int64
	sub       int32
	tombstone bool
}

func (v version) rev() wire.Rev { return wire.Rev{Main: v.main, Sub: int64(v.sub)} }

func (it item) live() bool { return !it.kv.IsTombstone() }

func (it item) newest() version {
	if it.live() {
		return versionOf(it.kv)
	}
	return version{deletedAt(it.kv), int32(subOf(it.kv)), true}
}

// olderCount returns the number of older versions.
func (it item) olderCount() int { return len(it.hist.versions()) + it.ref.recent() }

// older returns an older version. The oldest one has the number 0.
func (it item) older(i int) version {
	h := it.hist.versions()
	if i < len(h) {
		return h[i]
	}
	return it.recent()[i-len(h)].unpack()
}

// olderUpTo returns the number of older versions with a revision of at most rev.
func (it item) olderUpTo(rev int64) int {
	return sort.Search(it.olderCount(), func(i int) bool { return it.older(i).main > rev })
}

// firstChangeIn returns the first change of the key in rev, the revision of its newest record.
func (it item) firstChangeIn(rev int64) wire.Rev {
	if i := it.olderUpTo(rev - 1); i < it.olderCount() {
		return it.older(i).rev()
	}
	return it.newest().rev()
}

// without returns the item without its n oldest versions.
func (it item) without(n int) item {
	h := it.hist.versions()
	it.hist = h[min(n, len(h)):].orNil()
	it.ref = it.ref.withRecent(it.ref.recent() - max(n-len(h), 0))
	return it
}

// past has what an item needs besides its record. The zero value is right for a new key.
type past struct {
	hist    *history
	recent  [maxRecent]packedVersion
	used    int   // elements of recent
	deleted bool  // the record is a tombstone
	main    int64 // revision of that tombstone
}

// noPast belongs to a live key with one version. It never changes.
var noPast past

// add appends a version. If the preamble is full, all its versions move to the history.
func (p *past) add(v version) {
	if p.used < maxRecent {
		p.recent[p.used] = pack(v)
		p.used++
		return
	}
	moved := [maxRecent + 1]version{maxRecent: v}
	for i, r := range p.recent {
		moved[i] = r.unpack()
	}
	p.hist, p.used = new(append(p.hist.versions(), moved[:]...)), 0
}

// fill gives n versions to a past that has none. It calls get with 0 to n-1, in this order.
func (p *past) fill(n int, get func(i int) version) {
	if n <= maxRecent {
		for i := range n {
			p.add(get(i))
		}
		return
	}
	h := make(history, n)
	for i := range h {
		h[i] = get(i)
	}
	p.hist = &h
}

// past returns the past for another form of the same record.
func (it item) past() past {
	p := past{hist: it.hist, deleted: !it.live()}
	p.used = copy(p.recent[:], it.recent())
	if p.deleted {
		p.main = deletedAt(it.kv)
	}
	return p
}

// pastOfPut returns the past for the next record of the key. The item is zero for a new key.
func (it item) pastOfPut() (p past) {
	if it.kv != "" {
		p.hist, p.used = it.hist, copy(p.recent[:], it.recent())
		p.add(it.newest())
	}
	return p
}

// pastOfDeletion is pastOfPut for a tombstone at a revision.
func (it item) pastOfDeletion(main int64) past {
	p := it.pastOfPut()
	p.deleted, p.main = true, main
	return p
}
