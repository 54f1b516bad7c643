package mvcc

import (
	"cmp"
	"errors"
	"hash/crc32"
	"slices"
	"sort"

	"github.com/cairn-kv/cairn/internal/storage/engine"
	"github.com/cairn-kv/cairn/internal/wire"
)

// Removed stands for a record that a compaction has removed. It is enough to compute a hash that
// includes this record.
type Removed struct {
	version version
	size    uint32 // of the key and the value in the engine
	crc     uint32 // of the same bytes
}

// RemovedBytes is the memory of one Removed.
const RemovedBytes = 24

// ErrTooManyRemoved ends ReadRemoved at its limit.
var ErrTooManyRemoved = errors.New("mvcc: the compaction removes too many records for a list")

func removedOf(v version, key, value []byte) Removed {
	return Removed{v, uint32(len(key) + len(value)), addRecord(0, key, value)}
}

func compareVersions(a, b version) int { return a.rev().Compare(b.rev()) }

func (v version) key() []byte { return wire.AppendRevKey(nil, v.rev(), v.tombstone) }

// ReadRemoved lists up to limit records that the compaction at to removes, in their order. It reads
// only the records since the finished compaction at from, and the older ones that these replace.
// survivors has what that compaction has left, and then what this one leaves.
func (v View) ReadRemoved(
	records engine.View, from, to int64, limit int, survivors *engine.Tally,
) ([]Removed, error) {
	var recent []Removed
	var replaced []version // before from
	err := scanVersions(records, from, to, func(ver version, key, value []byte) error {
		it, known := v.root.get(wire.KV(wire.BytesString(value)).Key())
		stays := known && it.survives(ver, to)
		if ver.main > from {
			survivors.Add(key, value, stays)
		}
		if known && !stays {
			recent = append(recent, removedOf(ver, key, value))
		}
		if known && it.isSecond(ver) && it.older(0).main < from {
			replaced = append(replaced, it.older(0))
		}
		if len(recent)+len(replaced) > limit {
			return ErrTooManyRemoved
		}
		return nil
	})
	if err != nil {
		return nil, err
	}

	slices.SortFunc(replaced, compareVersions)
	old, err := v.readVersions(records, replaced)
	all := slices.Concat(old, recent)
	for _, r := range UpTo(all, from) {
		survivors.Remove(r.version.key(), int64(r.size))
	}
	return all, err
}

// survives reports whether a compaction at rev keeps a version that is not above rev.
func (it item) survives(ver version, rev int64) bool {
	last, _ := it.at(rev)
	return ver == last && (!ver.tombstone || ver.main == rev)
}

// isSecond reports whether a version has replaced the oldest one of the key.
func (it item) isSecond(ver version) bool {
	if it.olderCount() > 1 {
		return ver == it.older(1)
	}
	return it.olderCount() == 1 && ver == it.newest()
}

// The engine finds one record in the time in which it scans scansPerGet records.
const scansPerGet = 16

var errMissingRecord = errors.New("mvcc: the database lacks a record of the index")

// readVersions reads the records of sorted versions.
func (v View) readVersions(records engine.View, wanted []version) (found []Removed, _ error) {
	if len(wanted)*scansPerGet > v.Keys() {
		first, last := wanted[0].main, wanted[len(wanted)-1].main
		err := scanVersions(records, first, last, func(ver version, key, value []byte) error {
			if len(found) < len(wanted) && ver == wanted[len(found)] {
				found = append(found, removedOf(ver, key, value))
			}
			return nil
		})
		if err == nil && len(found) < len(wanted) {
			err = errMissingRecord
		}
		return found, err
	}

	for _, ver := range wanted {
		key := ver.key()
		value, ok, err := records.Get(engine.Key, key)
		if err != nil || !ok {
			return nil, cmp.Or(err, errMissingRecord)
		}
		found = append(found, removedOf(ver, key, value))
	}
	return found, nil
}

// scanVersions visits the records of the revisions first to last.
func scanVersions(
	records engine.View, first, last int64, visit func(ver version, key, value []byte) error,
) (failed error) {
	lo, hi := revisionKey(max(first, 0)), revisionKey(last+1)
	err := records.Scan(engine.Key, lo, hi, func(key, value []byte) bool {
		rev, tombstone, err := wire.ParseRevKey(key)
		if err == nil {
			err = visit(version{rev.Main, int32(rev.Sub), tombstone}, key, value)
		}
		failed = err
		return err == nil
	})
	return cmp.Or(err, failed)
}

// UpTo returns the part of a sorted list that is not above a revision.
func UpTo(list []Removed, rev int64) []Removed {
	return list[:sort.Search(len(list), func(i int) bool { return list[i].version.main > rev })]
}

// HashBefore returns what View.Hash returned for rev just before the compaction at rev, if a key
// lived then. That compaction has to be finished. removed has the records of this hash that may
// have gone since, and HashBefore sorts it.
func HashBefore(records engine.View, rev int64, removed []Removed) (uint32, error) {
	slices.SortFunc(removed, func(a, b Removed) int {
		return compareVersions(a.version, b.version)
	})
	h := emptyHash()
	err := scanVersions(records, 0, rev, func(ver version, key, value []byte) error {
		for len(removed) > 0 && compareVersions(removed[0].version, ver) < 0 {
			h.addRemoved(removed[0])
			removed = removed[1:]
		}
		switch {
		case len(removed) > 0 && removed[0].version == ver: // its compaction is under way
		case len(value) == 0: // it replaces the record of an earlier raise
			h.sum = addRecord(h.plain, key, value)
		default:
			h.add(key, value)
		}
		return nil
	})
	for _, r := range removed {
		h.addRemoved(r)
	}
	return h.sum, err
}

func (h *runningHash) addRemoved(r Removed) {
	h.sum, h.plain = r.addTo(h.sum), r.addTo(h.plain)
}

var zeros [4096]byte

// addTo is addRecord without the record. A CRC is linear: the bytes before a record add to its CRC
// what they leave in the register after as many zeros. Update inverts the register twice.
func (r Removed) addTo(sum uint32) uint32 {
	sum = ^sum
	for left := int(r.size); left > 0; left -= len(zeros) {
		sum = crc32.Update(sum, castagnoli, zeros[:min(left, len(zeros))])
	}
	return ^sum ^ r.crc
}
