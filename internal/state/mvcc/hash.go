package mvcc

import (
	"hash/crc32"

	"github.com/cairn-kv/cairn/internal/storage/engine"
	"github.com/cairn-kv/cairn/internal/wire"
)

var castagnoli = crc32.MakeTable(crc32.Castagnoli)

// HashKV returns etcd's hash of the records at revision rev (v3-grpc.md section 16.6). records is a
// view of the engine at the same moment as v. compactRev is v.CompactRev(), or the previous
// compaction for the hash that members keep of a finished compaction.
func (v View) HashKV(records engine.View, rev, compactRev int64) (uint32, error) {
	return v.hashKV(records, rev, compactRev, nil)
}

// HashCompaction is HashKV for the compaction at rev, before it removes records. It also counts the
// records that the compaction leaves, which saves the engine a second read of them.
func (v View) HashCompaction(
	records engine.View, rev, previous int64,
) (uint32, *engine.Tally, error) {
	tally := new(engine.Tally)
	sum, err := v.hashKV(records, rev, previous, tally)
	if err != nil {
		return sum, nil, err
	}
	return sum, tally, nil
}

// hashKV also fills tally, unless that is nil.
func (v View) hashKV(
	records engine.View, rev, compactRev int64, tally *engine.Tally,
) (uint32, error) {
	if rev == 0 {
		rev = v.rev
	}
	h := crc32.Update(0, castagnoli, []byte(engine.Key.Bucket()))
	keep := compactRev > 0 && v.AnyAt(rev) // AnyAt may read the whole index
	if rev < 0 {
		return h, nil // there were no records before the first revision
	}
	hi := revisionKey(rev + 1)
	var bad error
	err := records.Scan(engine.Key, nil, hi, func(k, val []byte) bool {
		r, tomb, err := wire.ParseRevKey(k)
		if err != nil {
			bad = err
			return false
		}
		onlyIfKept := r.Main <= compactRev && keep
		kept := (onlyIfKept || tally != nil) &&
			v.keeps(wire.KV(wire.BytesString(val)).Key(), r, rev)
		if tally != nil {
			tally.Add(k, val, kept || tomb && r.Main == rev)
		}
		if onlyIfKept && !kept {
			return true
		}
		if tomb && r.Main == compactRev {
			return true
		}
		h = crc32.Update(crc32.Update(h, castagnoli, k), castagnoli, val)
		return true
	})
	if err == nil {
		err = bad
	}
	return h, err
}

// keeps reports whether r is the record that key had at revision rev, and no tombstone.
func (v View) keeps(key string, r wire.Rev, rev int64) bool {
	it, ok := v.root.get(key)
	if !ok {
		return false
	}
	ver, ok := it.at(rev)
	return ok && !ver.tombstone && ver.rev() == r
}

// AnyAt reports whether any key existed at revision rev. If none did, HashKV also depends on how
// many compacted records are already removed, as in etcd. Members with the same data may have
// different hashes then.
func (v View) AnyAt(rev int64) bool {
	found := false
	v.root.ascend(wire.Range{}, false, func(it item) bool {
		ver, ok := it.at(rev)
		found = ok && !ver.tombstone
		return !found
	})
	return found
}
