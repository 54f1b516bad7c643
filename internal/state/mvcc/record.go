package mvcc

import (
	"encoding/binary"
	"math"
	"unsafe"

	"github.com/cairn-kv/cairn/internal/wire"
)

// In its slab, a record has these parts. The first three are its preamble, which a live key with
// one version does not have.
//
//	4 bytes    preambleMark plus the size of the preamble
//	12 bytes   for each recent version, the oldest first
//	8 bytes    the revision, only for a tombstone
//	16 bytes   header
//	n bytes    wire.KV, and padding
//
// The ref tells how many recent versions count. So a compaction changes no memory that views read.

// record is a record of an arena, with its place.
type record struct {
	kv  wire.KV
	ref ref
}

// header precedes each record. Only size and use change, and views do not read size.
type header struct {
	size    int32  // of the record; negative after the record was released
	sub     uint32 // sub-revision, which the record itself does not contain
	evicted uint32 // for a stub the size of the value, else 0
	use     stamp  // views write it, so each access is atomic
}

const (
	headerSize = int(unsafe.Sizeof(header{}))
	align      = int(unsafe.Alignof(header{}))

	preambleMark = math.MinInt32 // no record has such a size
	markSize     = 4
	packedSize   = len(packedVersion{})
	revisionSize = 8
	maxPreamble  = markSize + maxRecent*packedSize + revisionSize
)

// packedVersion is a version in a preamble.
type packedVersion [12]byte

func pack(v version) (p packedVersion) {
	binary.NativeEndian.PutUint64(p[:], uint64(v.main))
	binary.NativeEndian.PutUint32(p[revisionSize:], v.subAndKind())
	return p
}

func (p *packedVersion) unpack() version {
	return makeVersion(int64(binary.NativeEndian.Uint64(p[:])),
		binary.NativeEndian.Uint32(p[revisionSize:]))
}

// subAndKind returns twice the sub-revision, plus 1 for a tombstone.
func (v version) subAndKind() uint32 {
	if v.tombstone {
		return uint32(v.sub)<<1 | 1
	}
	return uint32(v.sub) << 1
}

func makeVersion(main int64, subAndKind uint32) version {
	return version{main, int32(subAndKind >> 1), subAndKind&1 == 1}
}

func preambleSize(recent int, tombstone bool) int {
	switch {
	case tombstone:
		return markSize + recent*packedSize + revisionSize
	case recent > 0:
		return markSize + recent*packedSize
	}
	return 0
}

func (p *past) preambleSize() int { return preambleSize(p.used, p.deleted) }

// footprint returns the bytes that a record of n bytes takes without its preamble.
func footprint(n int) int { return headerSize + (n+align-1)&^(align-1) }

// liveBytes returns the bytes of a record that are still needed.
func (r record) liveBytes() int {
	return preambleSize(r.ref.recent(), r.kv.IsTombstone()) + footprint(len(r.kv))
}

// writePreamble fills b, which has the size of the preamble. That must not be 0.
func (p *past) writePreamble(b []byte) {
	binary.NativeEndian.PutUint32(b, uint32(preambleMark+len(b)))
	for i := range p.used {
		*(*packedVersion)(b[markSize+i*packedSize:]) = p.recent[i]
	}
	if p.deleted {
		binary.NativeEndian.PutUint64(b[len(b)-revisionSize:], uint64(p.main))
	}
}

// writeHeader writes h to the start of b, and returns the rest of b as a record.
func writeHeader(b []byte, h header) wire.KV {
	*(*header)(unsafe.Pointer(&b[0])) = h
	return wire.KV(wire.BytesString(b[headerSize:]))
}

// readFront reads the start of b. It returns the size of the preamble, and header.size.
func readFront(b []byte) (preamble, size int) {
	number := func(at int) int { return int(int32(binary.NativeEndian.Uint32(b[at:]))) }
	if first := number(0); first <= preambleMark+maxPreamble {
		preamble = first - preambleMark
	}
	return preamble, number(preamble)
}

// outsideArena copies a record, so that it may stand among the records of an arena.
func outsideArena(kv wire.KV, sub int64, p *past) item {
	preamble := p.preambleSize()
	b := append(make([]byte, preamble+headerSize, preamble+footprint(len(kv))), kv...)
	if preamble > 0 {
		p.writePreamble(b[:preamble])
	}
	kv = writeHeader(b[preamble:], header{sub: uint32(sub)})
	return item{record{kv, ref{}.withRecent(p.used)}, p.hist}
}

// before returns the address that lies n bytes before a record of the arena.
func before(kv wire.KV, n int) unsafe.Pointer {
	return unsafe.Add(unsafe.Pointer(unsafe.StringData(string(kv))), -n)
}

// recent returns the versions of the preamble that count.
func (r record) recent() []packedVersion {
	n := r.ref.recent()
	if n == 0 {
		return nil
	}
	first := before(r.kv, headerSize+preambleSize(n, r.kv.IsTombstone())-markSize)
	return unsafe.Slice((*packedVersion)(first), n)
}

// deletedAt returns the revision of a tombstone of the arena.
func deletedAt(kv wire.KV) int64 {
	b := (*[revisionSize]byte)(before(kv, headerSize+revisionSize))
	return int64(binary.NativeEndian.Uint64(b[:]))
}

// headerOf returns the header of a record of the arena.
func headerOf(kv wire.KV) *header { return (*header)(before(kv, headerSize)) }

// copyHeader returns the header for another form of the same record.
func copyHeader(kv wire.KV) header {
	h := headerOf(kv)
	return header{sub: h.sub, evicted: h.evicted, use: stampOf(kv)}
}

func released(kv wire.KV) bool { return headerOf(kv).size < 0 }

// subOf returns the sub-revision of a record of the arena.
func subOf(kv wire.KV) int64 { return int64(headerOf(kv).sub) }

// evictedOf returns the size of the value if a record of the arena is a stub, else 0.
func evictedOf(kv wire.KV) int { return int(headerOf(kv).evicted) }

// sameRecord reports whether two records are the same string in memory.
func sameRecord(a, b wire.KV) bool {
	return len(a) == len(b) && unsafe.StringData(string(a)) == unsafe.StringData(string(b))
}
