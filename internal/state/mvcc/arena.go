package mvcc

import (
	"encoding/binary"
	"unsafe"

	"github.com/cairn-kv/cairn/internal/wire"
)

// arena stores the newest record of each key, many records in one slab of memory. So the garbage
// collector sees a few thousand objects instead of one for each key. A record is a string that
// points into its slab: as long as a watcher uses the record, or a view has the directory, Go keeps
// the slab. When most records of a slab are dead, evacuate moves the others to a new slab.
//
// A record whose value was evicted is a stub: it has all other fields. Stubs, tombstones and
// records with short values have slabs of their own, which are never evicted.
type arena struct {
	dir      directoryWriter
	slabSize int
	slabs    []slab    // number 0 is never used
	free     []uint32  // numbers of unused slabs
	cur      [2]uint32 // for each class, the slab that new records go to
	bytes    [2]int64  // for each class, the size of its slabs
	freed    int64     // size of all slabs that were ever freed
	sparse   []uint32  // slabs whose records evacuate moves
	at       int       // position in the first slab of sparse
	hand     uint32    // the slab that was evicted last
	evicting bool      // evict works on hand, so look must not queue or free it
}

// class tells whether the values in a slab can be evicted.
type class uint8

const (
	fixed class = iota
	evictable
)

type slab struct {
	buf    []byte
	used   int
	live   int // bytes of records that the index refers to
	class  class
	queued bool // the slab is in arena.sparse
}

// header precedes each record in its slab. Only size changes, and only the arena reads it.
type header struct {
	size    int32  // of the record; negative after the record was released
	sub     uint32 // sub-revision, which the record itself does not contain
	evicted uint32 // for a stub the size of the value, else 0
}

const (
	headerSize  = int(unsafe.Sizeof(header{}))
	align       = int(unsafe.Alignof(header{}))
	minSlabSize = 256
	maxSlabSize = 128 << 10
	// spareSlabs is how many sparse slabs wait before their records are moved. Meanwhile most of
	// these records are overwritten, if the keyspace is small.
	spareSlabs = 256
)

// newArena returns an arena for about the given number of bytes.
func newArena(memory int64) arena {
	size := min(max(memory/(8*spareSlabs), minSlabSize), maxSlabSize)
	return arena{slabSize: int(size) &^ 7, slabs: make([]slab, 1)}
}

// classOf returns the class of a record with a value of n bytes. To evict a value of 32 bytes saves
// too little.
func (a *arena) classOf(n int) class {
	if n > 32*a.slabSize/maxSlabSize {
		return evictable
	}
	return fixed
}

// make encodes a record with the sub-revision sub.
func (a *arena) make(f *wire.Fields, sub int64) record {
	r, space := a.alloc(a.classOf(len(f.Value)), wire.SizeKV(f), header{sub: uint32(sub)})
	wire.AppendKV(space[:0], f)
	return r
}

// stub is make without the value, unless that is short.
func (a *arena) stub(f wire.Fields, sub int64) record {
	h := header{sub: uint32(sub), evicted: a.dropValue(&f)}
	r, space := a.alloc(fixed, wire.SizeKV(&f), h)
	wire.AppendKV(space[:0], &f)
	return r
}

// dropValue removes a value that can be evicted, and returns its size.
func (a *arena) dropValue(f *wire.Fields) (evicted uint32) {
	if a.classOf(len(f.Value)) == evictable {
		evicted, f.Value = uint32(len(f.Value)), ""
	}
	return evicted
}

// copy copies an encoded record into the arena.
func (a *arena) copy(kv wire.KV, c class, h header) record {
	r, space := a.alloc(c, len(kv), h)
	copy(space, kv)
	return r
}

// moved returns a copy of a record of the arena.
func (a *arena) moved(r record) record {
	return a.copy(r.kv, a.slabs[r.ref.slab].class, *headerOf(r.kv))
}

func footprint(n int) int { return headerSize + (n+align-1)&^(align-1) }

// alloc returns a record of n bytes, which the caller must write to space. n must not be 0: the
// address of an empty string is undefined, and so its header could not be found.
func (a *arena) alloc(c class, n int, h header) (r record, space []byte) {
	id, need := a.cur[c], footprint(n)
	switch old := id; {
	case a.large(n):
		id = a.open(c, headerSize+n)
	case a.slabs[old].used+need > len(a.slabs[old].buf):
		id = a.open(c, a.slabSize)
		if a.cur[c] = id; old != 0 {
			a.look(old)
		}
	}
	s := &a.slabs[id]
	h.size = int32(n)
	*(*header)(unsafe.Pointer(&s.buf[s.used])) = h
	r = a.recordAt(id, s.used, n)
	s.used += need
	s.live += need
	return r, r.kv.Bytes()
}

// large reports whether a record of n bytes gets a slab of its own.
func (a *arena) large(n int) bool { return footprint(n) >= max(a.slabSize/8, minSlabSize) }

// recordAt returns the record of n bytes whose header is at a position of a slab.
func (a *arena) recordAt(slab uint32, at, n int) record {
	r := ref{slab: slab}
	if !a.large(n) {
		r.at, r.size = uint16(at/align), uint16(n)
	}
	return a.dir.record(r)
}

func (a *arena) open(c class, size int) uint32 {
	id := uint32(len(a.slabs))
	if k := len(a.free); k > 0 {
		id, a.free = a.free[k-1], a.free[:k-1]
	} else {
		a.slabs = append(a.slabs, slab{})
	}
	a.slabs[id] = slab{buf: make([]byte, size), class: c}
	a.bytes[c] += int64(size)
	a.dir.set(id, a.slabs[id].buf)
	return id
}

// release marks a record as dead. The index must no longer refer to it.
func (a *arena) release(r record) {
	headerOf(r.kv).size *= -1
	a.slabs[r.ref.slab].live -= footprint(len(r.kv))
	a.look(r.ref.slab)
}

func released(kv wire.KV) bool { return headerOf(kv).size < 0 }

// headerOf returns the header of a record of the arena.
func headerOf(kv wire.KV) *header {
	return (*header)(unsafe.Add(unsafe.Pointer(unsafe.StringData(string(kv))), -headerSize))
}

// withHeader copies a record from elsewhere, so that it may stand among records of the arena.
func withHeader(kv wire.KV, sub int64) wire.KV {
	b := append(make([]byte, headerSize, footprint(len(kv))), kv...)
	kv = wire.KV(wire.BytesString(b[headerSize:]))
	headerOf(kv).sub = uint32(sub)
	return kv
}

// subOf returns the sub-revision of a record of the arena.
func subOf(kv wire.KV) int64 { return int64(headerOf(kv).sub) }

// evictedOf returns the size of the value if a record of the arena is a stub, else 0.
func evictedOf(kv wire.KV) int { return int(headerOf(kv).evicted) }

// look frees a slab without live records, and queues a slab with mostly dead ones.
func (a *arena) look(id uint32) {
	s := &a.slabs[id]
	switch {
	case id == a.cur[s.class], a.evicting && id == a.hand:
	case s.live == 0:
		a.bytes[s.class] -= int64(len(s.buf))
		a.freed += int64(len(s.buf))
		a.dir.set(id, nil)
		if *s = (slab{queued: s.queued}); !s.queued {
			a.free = append(a.free, id)
		}
	case !s.queued && s.live*2 < s.used:
		s.queued = true
		a.sparse = append(a.sparse, id)
	}
}

// visit calls fn for the record at a position of a slab, if it is live. It returns the position of
// the next record.
func (a *arena) visit(slab uint32, at int, fn func(record)) (next int) {
	size := int(int32(binary.NativeEndian.Uint32(a.slabs[slab].buf[at:])))
	if size > 0 {
		fn(a.recordAt(slab, at, size))
	}
	return at + footprint(max(size, -size))
}

// evacuate examines up to n records in slabs with mostly dead records. It calls move for each live
// one, which must release it.
func (a *arena) evacuate(n int, move func(record)) {
	for ; n > 0 && len(a.sparse) > spareSlabs*a.slabSize/maxSlabSize; n-- {
		id := a.sparse[0]
		if a.slabs[id].live > 0 {
			a.at = a.visit(id, a.at, move)
			continue
		}
		a.sparse, a.at = a.sparse[1:], 0
		a.slabs[id].queued = false
		a.look(id)
	}
}

// evict frees one of the older slabs with values; there must be one. It calls move for each live
// record, which must release it.
//
// The hand goes round all slabs. A new slab takes the number that was freed last, so it lies behind
// the hand and stays for a whole round.
func (a *arena) evict(move func(record)) {
	for {
		if a.hand = (a.hand + 1) % uint32(len(a.slabs)); a.slabs[a.hand].class == evictable {
			break
		}
	}
	a.evicting = true
	for at := 0; at < a.slabs[a.hand].used; {
		at = a.visit(a.hand, at, move)
	}
	if a.evicting = false; a.cur[evictable] == a.hand {
		a.cur[evictable] = 0
	}
	a.look(a.hand)
}

// adopt takes over the slabs of another arena. The caller must add shift to the slab number in each
// ref of that arena.
func (a *arena) adopt(other *arena) (shift uint32) {
	shift = uint32(len(a.slabs) - 1)
	for _, s := range other.slabs[1:] {
		a.dir.set(uint32(len(a.slabs)), s.buf)
		a.slabs = append(a.slabs, s)
	}
	for _, id := range other.free {
		a.free = append(a.free, id+shift)
	}
	for _, id := range other.sparse {
		a.sparse = append(a.sparse, id+shift)
	}
	for c, id := range other.cur {
		if a.bytes[c] += other.bytes[c]; id != 0 {
			a.look(id + shift) // no more records go there
		}
	}
	return shift
}

// sameRecord reports whether two records are the same string in memory.
func sameRecord(a, b wire.KV) bool {
	return len(a) == len(b) && unsafe.StringData(string(a)) == unsafe.StringData(string(b))
}
