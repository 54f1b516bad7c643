package mvcc

import (
	"cmp"
	"hash/crc32"

	"github.com/cairn-kv/cairn/internal/storage/engine"
	"github.com/cairn-kv/cairn/internal/wire"
)

var castagnoli = crc32.MakeTable(crc32.Castagnoli)

// Hashes are two hashes of the same records. They differ only if a restore has raised the revision.
type Hashes struct {
	// Etcd is etcd's hash (v3-grpc.md section 16.6). etcd takes the empty record of a raise for a
	// key without a name, so it includes the newest one for ever.
	Etcd uint32
	// WithoutRaise leaves out these records. A member of 0.10.0 tells it in place of etcd's hash
	// while it remembers a peer of 0.9.0, so it can go when no member runs beside 0.10.0.
	WithoutRaise uint32
}

func emptyHashes() Hashes {
	empty := crc32.Update(0, castagnoli, []byte(engine.Key.Bucket()))
	return Hashes{empty, empty}
}

func (h *Hashes) add(key, value []byte) {
	equal := h.Etcd == h.WithoutRaise
	h.WithoutRaise = addRecord(h.WithoutRaise, key, value)
	if equal {
		h.Etcd = h.WithoutRaise
	} else {
		h.Etcd = addRecord(h.Etcd, key, value)
	}
}

func addRecord(sum uint32, key, value []byte) uint32 {
	return crc32.Update(crc32.Update(sum, castagnoli, key), castagnoli, value)
}

// HashKV returns etcd's hash of the records at revision rev. records is a view of the engine at the
// same moment as v. compactRev is v.CompactRev(), or the previous compaction for the hash that
// members keep of a finished compaction.
func (v View) HashKV(records engine.View, rev, compactRev int64) (uint32, error) {
	hashes, err := v.Hash(records, rev, compactRev, nil)
	return hashes.Etcd, err
}

// Hash is HashKV with both hashes. Unless survivors is nil, it also counts the records that a
// compaction at rev leaves. That saves the engine a second read of them.
func (v View) Hash(
	records engine.View, rev, compactRev int64, survivors *engine.Tally,
) (Hashes, error) {
	pass := hashPass{view: v, rev: cmp.Or(rev, v.rev), compactRev: compactRev, survivors: survivors}
	pass.skipsCompacted = compactRev > 0 && v.AnyAt(pass.rev) // AnyAt may read the whole index
	hashes, raised, err := pass.run(records)
	if err != nil || !raised || pass.skipsCompacted {
		return hashes, err
	}
	// No key lives, but etcd sees the key without a name.
	pass.skipsCompacted, pass.survivors = true, nil
	second, _, err := pass.run(records)
	hashes.Etcd = second.Etcd
	return hashes, err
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
func (p hashPass) run(records engine.View) (hashes Hashes, raised bool, err error) {
	hashes = emptyHashes()
	if p.rev < 0 {
		return hashes, false, nil // there were no records before the first revision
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
			raised, hashes.Etcd = true, hashes.WithoutRaise
		}
		switch {
		case onlyIfKept && len(val) == 0:
			hashes.Etcd = addRecord(hashes.Etcd, k, val)
		case onlyIfKept && !kept, tomb && r.Main == p.compactRev:
		default:
			hashes.add(k, val)
		}
		return true
	})
	return hashes, raised, cmp.Or(err, bad)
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
