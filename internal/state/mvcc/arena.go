package mvcc

import (
	"encoding/binary"
	"unsafe"

	"github.com/cairn-kv/cairn/internal/wire"
)

// arena stores the newest record of each key, many records in one slab of memory. So the garbage
// collector sees a few thousand objects instead of one for each key. A record is a string that
// points into its slab: as long as a view or a watcher uses the record, Go keeps the slab. When
// most records of a slab are dead, evacuate moves the others to a new slab.
//
// A record whose value was evicted is a stub: it has all other fields. Stubs, tombstones and
// records with short values have slabs of their own, which are never evicted.
type arena struct {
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

// header precedes each record in its slab. Only slab changes, and only the arena reads it.
type header struct {
	slab    uint32 // 0 after the record was released
	size    uint32 // of the record
	sub     uint32 // sub-revision, which the record itself does not contain
	evicted uint32 // for a stub the size of the value, else 0
}

const (
	headerSize  = int(unsafe.Sizeof(header{}))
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
func (a *arena) make(f *wire.Fields, sub int64) wire.KV {
	h := header{size: uint32(wire.SizeKV(f)), sub: uint32(sub)}
	return wire.KV(wire.BytesString(wire.AppendKV(a.alloc(a.classOf(len(f.Value)), h), f)))
}

// stub is make without the value, unless that is short.
func (a *arena) stub(f wire.Fields, sub int64) wire.KV {
	evicted := a.dropValue(&f)
	h := header{size: uint32(wire.SizeKV(&f)), sub: uint32(sub), evicted: evicted}
	return wire.KV(wire.BytesString(wire.AppendKV(a.alloc(fixed, h), &f)))
}

// dropValue removes a value that can be evicted, and returns its size.
func (a *arena) dropValue(f *wire.Fields) (evicted uint32) {
	if a.classOf(len(f.Value)) == evictable {
		evicted, f.Value = uint32(len(f.Value)), ""
	}
	return evicted
}

// copy copies an encoded record into the arena.
func (a *arena) copy(kv wire.KV, c class, h header) wire.KV {
	h.size = uint32(len(kv))
	return wire.KV(wire.BytesString(append(a.alloc(c, h), kv...)))
}

// moved returns a copy of a record of the arena.
func (a *arena) moved(kv wire.KV) wire.KV {
	h := headerOf(kv)
	return a.copy(kv, a.slabs[h.slab].class, *h)
}

func footprint(n int) int { return headerSize + (n+3)&^3 }

// alloc returns an empty slice with space for h.size bytes. That must not be 0: the address of a
// slice without capacity is undefined, and so its header could not be found.
func (a *arena) alloc(c class, h header) []byte {
	n := int(h.size)
	need := footprint(n)
	h.slab = a.cur[c]
	switch old := h.slab; {
	case need >= max(a.slabSize/8, minSlabSize): // a large record gets a slab of its own
		h.slab = a.open(c, need)
	case a.slabs[old].used+need > len(a.slabs[old].buf):
		h.slab = a.open(c, a.slabSize)
		if a.cur[c] = h.slab; old != 0 {
			a.look(old)
		}
	}
	s := &a.slabs[h.slab]
	*(*header)(unsafe.Pointer(&s.buf[s.used])) = h
	at := s.used + headerSize
	s.used += need
	s.live += need
	return s.buf[at : at : at+n]
}

func (a *arena) open(c class, size int) uint32 {
	s := slab{buf: make([]byte, size), class: c}
	a.bytes[c] += int64(size)
	if k := len(a.free); k > 0 {
		id := a.free[k-1]
		a.free, a.slabs[id] = a.free[:k-1], s
		return id
	}
	a.slabs = append(a.slabs, s)
	return uint32(len(a.slabs) - 1)
}

// release marks a record as dead. The index must no longer refer to it.
func (a *arena) release(kv wire.KV) {
	h := headerOf(kv)
	id := h.slab
	h.slab = 0
	a.slabs[id].live -= footprint(len(kv))
	a.look(id)
}

func released(kv wire.KV) bool { return headerOf(kv).slab == 0 }

// headerOf returns the header of a record of the arena.
func headerOf(kv wire.KV) *header {
	return (*header)(unsafe.Add(unsafe.Pointer(unsafe.StringData(string(kv))), -headerSize))
}

// withHeader copies a record from elsewhere, so that it may stand among records of the arena.
func withHeader(kv wire.KV) wire.KV {
	b := append(make([]byte, headerSize, footprint(len(kv))), kv...)
	return wire.KV(wire.BytesString(b[headerSize:]))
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
func visit(buf []byte, at int, fn func(wire.KV)) (next int) {
	size := int(binary.NativeEndian.Uint32(buf[at+4:]))
	if kv := wire.KV(wire.BytesString(buf[at+headerSize:][:size])); !released(kv) {
		fn(kv)
	}
	return at + footprint(size)
}

// evacuate examines up to n records in slabs with mostly dead records. It calls move for each live
// one, which must release it.
func (a *arena) evacuate(n int, move func(wire.KV)) {
	for ; n > 0 && len(a.sparse) > spareSlabs*a.slabSize/maxSlabSize; n-- {
		id := a.sparse[0]
		if a.slabs[id].live > 0 {
			a.at = visit(a.slabs[id].buf, a.at, move)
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
func (a *arena) evict(move func(wire.KV)) {
	for {
		if a.hand = (a.hand + 1) % uint32(len(a.slabs)); a.slabs[a.hand].class == evictable {
			break
		}
	}
	s := a.slabs[a.hand]
	a.evicting = true
	for at := 0; at < s.used; {
		at = visit(s.buf, at, move)
	}
	if a.evicting = false; a.cur[evictable] == a.hand {
		a.cur[evictable] = 0
	}
	a.look(a.hand)
}

// adopt takes over the slabs of another arena. Their records are of no use until the caller has
// called other.renumber with the result.
func (a *arena) adopt(other *arena) (shift uint32) {
	shift = uint32(len(a.slabs) - 1)
	a.slabs = append(a.slabs, other.slabs[1:]...)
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

// renumber adds shift to the slab number in each header.
func (a *arena) renumber(shift uint32) {
	for _, s := range a.slabs {
		for at := 0; at < s.used && shift > 0; {
			at = visit(s.buf, at, func(kv wire.KV) { headerOf(kv).slab += shift })
		}
	}
}

// sameRecord reports whether two records are the same string in memory.
func sameRecord(a, b wire.KV) bool {
	return len(a) == len(b) && unsafe.StringData(string(a)) == unsafe.StringData(string(b))
}
