package mvcc

import (
	"cmp"
	"encoding/binary"

	"github.com/cairn-kv/cairn/internal/storage/engine"
	"github.com/cairn-kv/cairn/internal/wire"
)

// The journal continues the saved index of a large store. It has the stubs of all later records,
// one page for each batch. A start reads it much faster than the records. And compactions remove
// nothing from it, so the saved index stays useful after them. docs/format/db.md has the bytes.
//
// The journal may have gaps: from large deletions, from Raise, from times when the store was small,
// and from builds that wrote none. A start reads the records of a gap.

// journal collects the next page.
type journal struct {
	page  []byte
	first int64 // revision of the first record of page
	skip  bool  // a record of this batch is not in page, so the batch gets no page
	gap   bool  // a batch has got no page since the last save began
}

// pageKeyLen is the length of the key of a page: engine.Journal, its last revision, and its first.
const pageKeyLen = 1 + 2*revisionSize

// pagesFrom returns a key above all pages that end before rev, and below all others.
func pagesFrom(rev int64) []byte {
	key := append(make([]byte, 0, pageKeyLen), engine.Journal)
	return binary.BigEndian.AppendUint64(key, uint64(rev))
}

// needsJournal reports whether a start would need long to read all records.
func (s *Store) needsJournal() bool {
	all := s.index.root.weight
	return s.stored*int64(effort(int(all.bytes/int64(max(all.live, 1))))) >= s.opts.JournalFrom
}

// addToJournal notes a change, and returns the effort that a start has with it.
func (s *Store) addToJournal(c *wire.Change) int {
	j := &s.journal
	if len(j.page) == 0 && !j.skip {
		j.first = c.Rev.Main
		j.skip = s.saved.rev == 0 && s.saving == nil || !s.needsJournal()
	}
	if j.skip {
		return effort(len(c.KV))
	}
	j.page = s.appendStub(j.page, c.KV)
	return effort(len(c.KV.Key()))
}

// EndBatch completes a batch with changes of keys. It must not be called within a transaction.
func (s *Store) EndBatch(b engine.Batch) {
	j := &s.journal
	if len(j.page) > 0 && !j.skip {
		key := binary.BigEndian.AppendUint64(pagesFrom(s.rev), uint64(j.first))
		b.Set(engine.Index, key, j.page)
	}
	if cap(j.page) > maxKeptPage {
		j.page = nil
	}
	*j = journal{page: j.page[:0], gap: j.gap || j.skip}
}

// maxKeptPage is the largest buffer that the next page uses again.
const maxKeptPage = 1 << 20

// readJournal reads the revisions of r: from pages, or else from the records.
func (l *loader) readJournal(eng engine.Engine, r revisions, compactRev int64) error {
	for {
		gap, err := l.readPages(eng, r)
		if err != nil || gap.from >= gap.to {
			return err
		}
		if gap.from <= compactRev {
			return errSavedIndex // the compaction may have removed tombstones that nothing else has
		}
		if err := l.readRecords(eng, revisionKey(gap.from), revisionKey(gap.to)); err != nil {
			return err
		}
		r.from = gap.to
	}
}

// readPages reads the revisions of r up to their first gap, which it returns. It may be empty.
func (l *loader) readPages(eng engine.Engine, r revisions) (gap revisions, err error) {
	var bad error
	err = eng.Scan(engine.Index, pagesFrom(r.from), nil, func(key, page []byte) bool {
		if len(key) != pageKeyLen {
			bad = errSavedIndex
			return false
		}
		has := revisions{from: int64(binary.BigEndian.Uint64(key[1+revisionSize:])),
			to: int64(binary.BigEndian.Uint64(key[1:])) + 1}
		if has.from <= 0 || has.from >= has.to || !plausible(has.to) {
			bad = errSavedIndex
			return false
		}
		if has.from > r.from {
			r.to = min(r.to, has.from)
			return false
		}
		bad = l.readPage(page, has, r)
		r.from = has.to
		return bad == nil && r.from < r.to
	})
	return r, cmp.Or(err, bad)
}

// readPage takes the wanted revisions from a page, and checks that it has the given ones.
func (l *loader) readPage(page []byte, has, wanted revisions) error {
	r, ver := chunkReader{chunk: page}, version{main: has.from - 1, sub: -1}
	for r.left() > 0 {
		r.stub()
		kv, h := r.kv, r.header
		if ver.sub++; h.sub == 0 {
			ver = version{main: ver.main + 1}
		}
		if r.bad || h.sub != uint32(ver.sub) {
			return errSavedIndex
		}
		if ver.tombstone = kv.IsTombstone(); !ver.tombstone && r.fields.ModRevision != ver.main {
			return errSavedIndex
		}
		if wanted.from <= ver.main && ver.main < wanted.to {
			l.keep(kv, loaded{version: ver, evicted: h.evicted}, len(kv))
		}
	}
	if ver.main+1 != has.to {
		return errSavedIndex
	}
	return nil
}
