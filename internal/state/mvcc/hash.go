package mvcc

import (
	"cmp"
	"hash/crc32"

	"github.com/cairn-kv/cairn/internal/storage/engine"
	"github.com/cairn-kv/cairn/internal/wire"
)

var castagnoli = crc32.MakeTable(crc32.Castagnoli)

// runningHash computes etcd's hash (v3-grpc.md section 16.6). etcd takes the empty record of a
// raise for a key without a name, so it includes the newest one for ever.
type runningHash struct {
	sum uint32
	// plain leaves out these records. The sum goes on from it when a raise replaces an earlier one.
	plain uint32
}

func emptyHash() runningHash {
	empty := crc32.Update(0, castagnoli, []byte(engine.Key.Bucket()))
	return runningHash{empty, empty}
}

func (h *runningHash) add(key, value []byte) {
	equal := h.sum == h.plain
	h.plain = addRecord(h.plain, key, value)
	if equal {
		h.sum = h.plain
	} else {
		h.sum = addRecord(h.sum, key, value)
	}
}

func addRecord(sum uint32, key, value []byte) uint32 {
	return crc32.Update(crc32.Update(sum, castagnoli, key), castagnoli, value)
}

// HashKV returns etcd's hash of the records at revision rev. records is a view of the engine at the
// same moment as v. compactRev is v.CompactRev(), or the previous compaction for the hash that
// members keep of a finished compaction.
func (v View) HashKV(records engine.View, rev, compactRev int64) (uint32, error) {
	return v.Hash(records, rev, compactRev, nil)
}

// Hash is HashKV. Unless survivors is nil, it also counts the records that a compaction at rev
// leaves. That saves the engine a second read of them.
func (v View) Hash(
	records engine.View, rev, compactRev int64, survivors *engine.Tally,
) (uint32, error) {
	pass := hashPass{view: v, rev: cmp.Or(rev, v.rev), compactRev: compactRev, survivors: survivors}
	pass.skipsCompacted = compactRev > 0 && v.AnyAt(pass.rev) // AnyAt may read the whole index
	sum, raised, err := pass.run(records)
	if err != nil || !raised || pass.skipsCompacted {
		return sum, err
	}
	// No key lives, but etcd sees the key without a name.
	pass.skipsCompacted, pass.survivors = true, nil
	sum, _, err = pass.run(records)
	return sum, err
}

// hashPass is one read of the records up to rev.
type hashPass struct {
	view       View
	rev        int64
	compactRev int64
	// skipsCompacted leaves out the records up to compactRev that no key has at rev.
	skipsCompacted bool
	survivors      *engine.Tally // may be nil
}

// run also reports whether it has seen the record of a raise.
func (p hashPass) run(records engine.View) (sum uint32, raised bool, err error) {
	h := emptyHash()
	if p.rev < 0 {
		return h.sum, false, nil // there were no records before the first revision
	}
	var bad error
	err = records.Scan(engine.Key, nil, revisionKey(p.rev+1), func(k, val []byte) bool {
		r, tomb, err := wire.ParseRevKey(k)
		if err != nil {
			bad = err
			return false
		}
		onlyIfKept := r.Main <= p.compactRev && p.skipsCompacted
		kept := (onlyIfKept || p.survivors != nil) &&
			p.view.keeps(wire.KV(wire.BytesString(val)).Key(), r, p.rev)
		if p.survivors != nil {
			p.survivors.Add(k, val, kept || tomb && r.Main == p.rev)
		}
		if len(val) == 0 { // it replaces the record of an earlier raise
			raised, h.sum = true, h.plain
		}
		switch {
		case onlyIfKept && len(val) == 0:
			h.sum = addRecord(h.sum, k, val)
		case onlyIfKept && !kept, tomb && r.Main == p.compactRev:
		default:
			h.add(k, val)
		}
		return true
	})
	return h.sum, raised, cmp.Or(err, bad)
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
