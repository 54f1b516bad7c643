package mvcc

import (
	"cmp"
	"slices"

	"github.com/cairn-kv/cairn/internal/storage/engine"
	"github.com/cairn-kv/cairn/internal/wire"
)

// For a range of up to fewKeys keys, History finds the changes through the index. For a larger one
// it reads all records since the first revision.
const fewKeys = 256

// historyBytes is the size of records from which History reads no further revision.
const historyBytes = 1 << 20

// History calls fn for the changes of the keys in r from revision from to revision to, both
// included, in order. It reads only whole transactions, and stops after maxRevs revisions or
// historyBytes bytes. next is the revision to continue from, or to+1 at the end. If fn returns
// false, next is the revision of that change. One revision can have millions of changes.
//
// A compaction may remove records during the call. So the caller must check afterwards that from is
// still above the compaction revision. If it is not, some changes may be missing.
func (v View) History(
	r wire.Range, from, to int64, maxRevs int, prev bool, fn func(wire.Change) bool,
) (next int64, err error) {
	if from < v.compactRev {
		return 0, wire.ErrCompacted
	}
	to = min(to, v.rev)
	if from > to || r.Empty() {
		return to + 1, nil
	}
	h := historyPage{view: v, prev: prev, revs: maxRevs, next: to + 1, fn: fn}
	if vers, ok := v.versionsOf(r, from, to, maxRevs); ok {
		h.fromIndex(vers)
	} else {
		h.fromRecords(r, wire.Rev{Main: from}, to)
	}
	return h.end()
}

// RestOfRevision is History for the change at from and the later changes of its transaction.
func (v View) RestOfRevision(r wire.Range, from wire.Rev, prev bool,
	fn func(wire.Change) bool) error {
	if err := v.CheckRev(from.Main); err != nil {
		return err
	}
	h := historyPage{view: v, prev: prev, revs: 1, fn: fn}
	h.fromRecords(r, from, from.Main)
	return h.err
}

// ScansHistory reports whether History has to read the changes of all keys to find those in r.
func (v View) ScansHistory(r wire.Range) bool { return v.root.count(r) > fewKeys }

// Select is History for a caller that has all changes from its first revision on, up to revision to
// or further.
func (v View) Select(
	all []wire.Change, r wire.Range, to int64, prev bool, fn func(wire.Change) bool,
) (next int64, err error) {
	h := historyPage{view: v, prev: prev, revs: len(all), next: min(to, v.rev) + 1, fn: fn}
	for i := 0; i < len(all) && all[i].Rev.Main < h.next; i++ {
		if r.Contains(all[i].KV.Key()) && (!h.fits(all[i].Rev.Main) || !h.add(all[i])) {
			break
		}
	}
	return h.end()
}

// Previous returns the record that a key had before a change. It is "" if the change has created
// the key, or if that record is compacted.
func (v View) Previous(c *wire.Change) (wire.KV, error) {
	if c.Rev.Main <= 1 || c.KV.Fields().CreateRevision == c.Rev.Main {
		return "", nil
	}
	kv, err := v.GetAt(c.KV.Key(), c.Rev.Main-1)
	if err == wire.ErrCompacted {
		return "", nil
	}
	return kv, err
}

// historyPage is one call of History.
type historyPage struct {
	view  View
	prev  bool
	revs  int   // how many more revisions may be read
	bytes int   // size of the records so far
	last  int64 // revision of the last record
	next  int64
	fn    func(wire.Change) bool
	err   error
}

func (h *historyPage) end() (next int64, err error) {
	if h.err != nil {
		return 0, h.err
	}
	return h.next, nil
}

// fits reports whether the page takes a record of a revision. If not, the page ends before it.
func (h *historyPage) fits(rev int64) bool {
	if rev != h.last {
		if h.revs == 0 || h.bytes >= historyBytes {
			h.next = rev
			return false
		}
		h.revs, h.last = h.revs-1, rev
	}
	return true
}

// add gives a change to the caller, and reports whether the page goes on.
func (h *historyPage) add(c wire.Change) bool {
	if h.prev {
		if c.Prev, h.err = h.view.Previous(&c); h.err != nil {
			return false
		}
	}
	h.bytes += len(c.KV) + len(c.Prev)
	if !h.fn(c) {
		h.next = c.Rev.Main
		return false
	}
	return true
}

type keyVersion struct {
	version
	of item
}

// versionsOf returns the versions of all keys in a range with few keys. It may leave out those
// behind the first maxRevs+1 revisions.
func (v View) versionsOf(r wire.Range, from, to int64, maxRevs int) (out []keyVersion, ok bool) {
	if v.ScansHistory(r) {
		return nil, false
	}
	seen := 0
	v.root.ascend(r, false, func(it item) bool {
		seen++
		i := it.olderUpTo(from - 1)
		for revs := 0; i < it.olderCount() && it.older(i).main <= to; i++ {
			ver := it.older(i)
			out = append(out, keyVersion{ver, it})
			if i == 0 || it.older(i-1).main != ver.main {
				if revs++; revs > maxRevs {
					to = ver.main
				}
			}
		}
		if n := it.newest(); n.main >= from && n.main <= to {
			out = append(out, keyVersion{n, it})
		}
		return seen <= 4*fewKeys && len(out) <= manyVersions
	})
	if seen > 4*fewKeys || len(out) > manyVersions {
		return nil, false
	}
	slices.SortFunc(out, func(a, b keyVersion) int { return a.rev().Compare(b.rev()) })
	return out, true
}

// manyVersions is the number of changes from which it is cheaper to read all records than to sort
// the changes again for each page.
const manyVersions = 8192

func (h *historyPage) fromIndex(vers []keyVersion) {
	for _, x := range vers {
		if !h.fits(x.main) {
			return
		}
		kv, err := h.view.record(x.of, x.version)
		if err == wire.ErrCompacted && x.main == h.view.compactRev {
			continue // a later change of the key in the same transaction has replaced it
		}
		if h.err = err; err != nil || !h.add(wire.Change{Rev: x.rev(), KV: kv}) {
			return
		}
	}
}

func (h *historyPage) fromRecords(r wire.Range, from wire.Rev, to int64) {
	lo := wire.AppendRevKey(nil, from, false)
	hi := revisionKey(to + 1)
	err := h.view.eng.Scan(engine.Key, lo, hi, func(k, val []byte) bool {
		rev, tomb, err := wire.ParseRevKey(k)
		if h.err = err; err != nil || !h.fits(rev.Main) {
			return false
		}
		if len(val) == 0 || !r.Contains(wire.KV(wire.BytesString(val)).Key()) {
			return true
		}
		kv := wire.KV(val) // a copy, because the engine reuses val
		if tomb {
			kv = wire.Tombstone(kv.Key())
		}
		return h.add(wire.Change{Rev: rev, KV: kv})
	})
	h.err = cmp.Or(err, h.err)
}
