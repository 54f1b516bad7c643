package mvcc

import (
	"cmp"
	"encoding/binary"
	"strings"

	"github.com/cairn-kv/cairn/internal/storage/engine"
	"github.com/cairn-kv/cairn/internal/wire"
)

// section is some chunks of a saved index that follow each other. A start builds one part of the
// index from each section.
type section struct {
	of   *savedIndex
	from uint32 // the first chunk
	to   uint32 // the chunk after the last one
	keys wire.Range
	rev  int64 // the chunks have every version of their keys up to this revision
}

// sections is a list of sections in the order in which they were saved. So their revisions and
// their keys ascend.
type sections []section

// maxSections bounds the number of sections of one save.
const maxSections = 256

// findSections returns the sections of a save. Each has n chunks or more, except the last one.
func findSections(eng engine.Engine, complete savedIndex, n uint32) (sections, error) {
	all, err := complete.divide(eng, n)
	if err != nil {
		return nil, err
	}
	for i, s := range all {
		if s.keys.Empty() || s.rev < 1 || !plausible(s.rev) || i > 0 && s.rev < all[i-1].rev {
			return nil, errSavedIndex
		}
	}
	return all, nil
}

// stamp returns the revision at which a chunk was saved, or 0 if that cannot be read.
func (x *savedIndex) stamp(eng engine.Engine, chunk uint32) int64 {
	if b, _, _ := eng.Get(engine.Index, x.stampKey(chunk)); len(b) == revisionSize {
		return int64(binary.BigEndian.Uint64(b))
	}
	return 0
}

// firstKey returns the first key of a chunk, or "" if that cannot be read.
func (x *savedIndex) firstKey(eng engine.Engine, chunk uint32) string {
	var r chunkReader
	r.chunk, _, _ = eng.Get(engine.Index, x.key(chunk))
	if r.item(); r.bad {
		return ""
	}
	return strings.Clone(r.fields.Key)
}

// divide returns the sections of one save.
func (x *savedIndex) divide(eng engine.Engine, n uint32) (sections, error) {
	n = max(n, x.chunks/maxSections+1)
	all := sections{{of: x, to: x.chunks, rev: x.rev}}
	for at := uint64(n); at+1 < uint64(x.chunks); at += uint64(n) { // the last chunk may be empty
		last := &all[len(all)-1]
		next := *last
		next.from = uint32(at)
		if next.keys.Lo = x.firstKey(eng, next.from); next.keys.Lo <= last.keys.Lo {
			return nil, errSavedIndex
		}
		next.rev = cmp.Or(x.stamp(eng, next.from), last.rev)
		last.to, last.keys.Hi = next.from, next.keys.Lo
		all = append(all, next)
	}
	return all, nil
}

// since returns the sections that were saved at rev or later.
func (all sections) since(rev int64) sections {
	for len(all) > 0 && all[0].rev < rev {
		all = all[1:]
	}
	return all
}

// contain reports whether one of the sections has a key. They must be the last ones of a save.
func (all sections) contain(key string) bool {
	return len(all) > 0 && key >= all[0].keys.Lo
}

// each calls fn for the items of a section in ascending order. fn may change the draft, except for
// its key, and must not keep it.
func (s *section) each(eng engine.Engine, fn func(*draft) bool) error {
	var r chunkReader
	chunks, end := s.from, s.of.key(s.to)
	if s.keys.Hi == "" {
		end = s.of.key(sealChunk) // so that a chunk too many is noticed
	}
	err := eng.Scan(engine.Index, s.of.key(s.from), end, func(key, chunk []byte) bool {
		if len(key) != chunkKeyLen {
			return true // a stamp
		}
		chunks++
		for r.chunk, r.at = chunk, 0; r.left() > 0 && !r.bad; {
			r.item()
			if !r.bad {
				r.bad = !fn(&r.draft)
			}
		}
		r.fields.Key = strings.Clone(r.fields.Key) // the next chunk is compared with it
		return !r.bad
	})
	if err == nil && (r.bad || chunks != s.to || s.keys.Hi != "" && r.fields.Key >= s.keys.Hi) {
		err = errSavedIndex
	}
	return err
}
