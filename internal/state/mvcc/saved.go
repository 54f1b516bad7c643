package mvcc

import (
	"encoding/binary"
	"errors"
	"math"
	"strings"

	"github.com/cairn-kv/cairn/internal/storage/engine"
	"github.com/cairn-kv/cairn/internal/wire"
)

// The saved index is a copy of the index in the engine, without values. With it, a start reads only
// the records that were written later. It is never needed: without it, a start reads all records.
// docs/format/db.md has the bytes.
//
// The index changes while it is saved. A saved index of revision r has every version up to r, and
// may have later ones, which a start ignores. It may also have versions that a compaction has
// removed since. A start leaves those of finished compactions out, and a pending one removes the
// rest. But a compaction beyond r removes tombstones that the saved index does not know. Then it is
// useless, unless the journal has them.
//
// A save of a large index takes long. So each chunk has a stamp with its own revision, and a start
// skips the records that the chunks have.

// savedIndex describes a saved index.
type savedIndex struct {
	generation uint64 // 0 if there is no saved index
	rev        int64
	chunks     uint32
}

// sealChunk is the number of the last pair of a generation, which says that it is complete.
const sealChunk = math.MaxUint32

// savedFormat is the first byte of the seal. A start ignores a saved index of another format.
const savedFormat = 1

// chunkKeyLen is the length of the key of a chunk: its generation and its number.
const chunkKeyLen = 8 + 4

func (x *savedIndex) key(chunk uint32) []byte {
	return binary.BigEndian.AppendUint32(binary.BigEndian.AppendUint64(nil, x.generation), chunk)
}

func (x *savedIndex) stampKey(chunk uint32) []byte { return append(x.key(chunk), 0) }

// saving is a save that is under way.
type saving struct {
	savedIndex
	next string // the first key of the next chunk
	buf  []byte
}

// SaveDue reports whether Save has something to do: a start would have to read many records.
func (s *Store) SaveDue() bool {
	if s.leftovers {
		return false // the next start would drop these records from the index, but not the disk
	}
	return s.saving != nil || s.unsaved >= max(s.opts.SaveAfter, s.stored/64) ||
		s.saved.generation != 0 && s.saved.rev < s.compactRev || s.journal.gap && s.needsJournal()
}

// SaveOverdue reports whether a start would need more time for the new records than for the saved
// index, or might have to read all records of a large store.
func (s *Store) SaveOverdue() bool {
	return s.unsaved >= max(20*s.opts.SaveAfter, s.stored/16) ||
		s.journal.gap && s.saved.rev < s.compactRev && s.needsJournal()
}

// Save writes about n more keys of the index to b. done reports that these were the last ones. It
// must not be called while a batch with changes of keys is open.
func (s *Store) Save(b engine.Batch, n int) (done bool) {
	if s.saving == nil {
		s.saving = &saving{savedIndex: savedIndex{generation: s.saved.generation + 1, rev: s.rev}}
		s.unsaved, s.journal.gap = 0, false
		b.DeleteRange(engine.Index, s.saving.key(0), pagesFrom(0)) // of an interrupted save
	}
	w := s.saving
	w.buf = w.buf[:0]
	done = s.index.peek().ascend(wire.Range{Lo: w.next}, false, func(it item) bool {
		if len(w.buf) >= n*savedPerKey {
			w.next = strings.Clone(it.kv.Key())
			return false
		}
		w.buf = s.appendItem(w.buf, it)
		return true
	})
	b.Set(engine.Index, w.key(w.chunks), w.buf)
	b.Set(engine.Index, w.stampKey(w.chunks), revisionKey(s.rev))
	w.chunks++
	if done {
		seal := binary.BigEndian.AppendUint64([]byte{savedFormat}, uint64(w.rev))
		b.Set(engine.Index, w.key(sealChunk), binary.BigEndian.AppendUint32(seal, w.chunks))
		b.DeleteRange(engine.Index, nil, w.key(0))
		b.DeleteRange(engine.Index, pagesFrom(0), pagesFrom(w.rev+1))
		s.saved, s.saving = w.savedIndex, nil
	}
	return done
}

// ForgetSaved tells that the space Index was emptied. It makes a save due.
func (s *Store) ForgetSaved() {
	s.saved, s.saving, s.unsaved = savedIndex{}, nil, max(s.opts.SaveAfter, s.stored)
}

// savedPerKey is the size of a short key in a chunk.
const savedPerKey = 32

// appendStub appends a record of the arena without its value, and its header.
func (s *Store) appendStub(b []byte, kv wire.KV) []byte {
	evicted := uint32(evictedOf(kv))
	if evicted > 0 {
		b = append(binary.AppendUvarint(b, uint64(len(kv))), kv...)
	} else {
		f := kv.Fields()
		evicted = s.records.dropValue(&f)
		b = wire.AppendKV(binary.AppendUvarint(b, uint64(wire.SizeKV(&f))), &f)
	}
	return binary.AppendUvarint(binary.AppendUvarint(b, uint64(evicted)), uint64(subOf(kv)))
}

func (s *Store) appendItem(b []byte, it item) []byte {
	b = s.appendStub(b, it.kv)
	older := it.olderCount()
	if older == 0 && it.live() {
		return append(b, 0)
	}
	b = binary.AppendUvarint(b, uint64(older+1))
	last := int64(0)
	for i := range older {
		v := it.older(i)
		b = binary.AppendUvarint(b, uint64(v.main-last))
		b, last = binary.AppendUvarint(b, uint64(v.subAndKind())), v.main
	}
	return binary.AppendUvarint(b, uint64(it.newest().main-last))
}

// findSaved returns the complete saved index of an engine. That is always the first generation. If
// it is of no use, the result has the revision 0.
func findSaved(eng engine.Engine) (x savedIndex) {
	// An error only means that the start takes longer.
	_ = eng.Scan(engine.Index, nil, nil, func(k, _ []byte) bool {
		if len(k) == chunkKeyLen {
			x.generation = binary.BigEndian.Uint64(k)
		}
		return false
	})
	if x.generation == 0 {
		return x
	}
	seal, _, _ := eng.Get(engine.Index, x.key(sealChunk))
	if len(seal) == 13 && seal[0] == savedFormat {
		x.rev = int64(binary.BigEndian.Uint64(seal[1:]))
		x.chunks = binary.BigEndian.Uint32(seal[9:])
	}
	return x
}

var errSavedIndex = errors.New("mvcc: the saved index is damaged or too old")

// chunkReader is the inverse of appendItem.
type chunkReader struct {
	draft // the last item
	chunk []byte
	at    int // position in chunk
	bad   bool
}

func (r *chunkReader) left() int { return len(r.chunk) - r.at }

// number reads a number that may be up to most.
func (r *chunkReader) number(most int64) int64 {
	v := uint64(0)
	for i, c := range r.chunk[r.at:] {
		if v |= uint64(c&0x7f) << (7 * i & 63); c < 0x80 && i < 9 && v <= uint64(most) {
			r.at += i + 1
			return int64(v)
		}
	}
	r.bad, r.at = true, len(r.chunk)
	return 0
}

// stub is the inverse of appendStub. It sets kv, fields and header. They refer to the chunk.
func (r *chunkReader) stub() {
	size := min(int(r.number(math.MaxInt32)), r.left()) // if it is cut, the next number is missing
	r.kv = wire.KV(wire.BytesString(r.chunk[r.at : r.at+size]))
	r.at += size
	r.header.evicted = uint32(r.number(math.MaxInt32))
	r.header.sub = uint32(r.number(math.MaxInt32))
	r.bad = r.bad || r.kv.Parse(&r.fields) != nil
}

// item reads the next draft.
func (r *chunkReader) item() {
	previous := r.fields.Key
	r.stub()
	r.rev, r.older = r.fields.ModRevision, r.older[:0]
	if versions := r.number(int64(r.left())); versions > 0 {
		r.rev = 0
		for range versions - 1 {
			r.rev += r.number(math.MaxInt64 - r.rev)
			r.older = append(r.older, makeVersion(r.rev, uint32(r.number(math.MaxUint32))))
		}
		r.rev += r.number(math.MaxInt64 - r.rev)
	}
	r.bad = r.bad || r.fields.Key <= previous || r.rev <= 0 ||
		r.rev != r.fields.ModRevision && !r.fields.IsTombstone()
}
