package mvcc

import (
	"cmp"
	"slices"

	"github.com/cairn-kv/cairn/internal/wire"
)

const (
	// Lists of up to shortList records take nothing from the Allowance.
	shortList = 1 << 15
	slotBytes = 16 // for each record in a list
	rowBytes  = 40 // for each record while it is sorted
)

// ListBytes returns the memory of a list of n records, without the records themselves.
func ListBytes(n int) int64 { return int64(n) * slotBytes }

// selection collects the records of one range request. With a limit, it drops records as soon as
// they cannot be in the result.
type selection struct {
	view     View
	q        wire.RangeRequest
	keep     int  // number of records that the result needs, 0 for all
	keepLast bool // records come in the order of keys, and the result needs the last ones
	kvs      []wire.KV
	rows     []row // memory for order
	charged  int   // length of the list for which the allowance has paid
	missing  int   // records that were only counted, because the allowance was used up
}

// row is a record with the number or the text by which it is sorted.
type row struct {
	n  int64
	s  string
	kv wire.KV
}

// fetch collects up to n live records of r, in the order of keys or in reverse. It returns the
// number of all keys in r.
func (s *selection) fetch(r wire.Range, n int, reverse bool) (count int64, err error) {
	if r.Empty() {
		return 0, nil
	}
	if key, ok := r.Single(); ok {
		kv := wire.KV(s.view.Get(key))
		if kv == "" {
			return 0, nil
		}
		if s.passes(kv) {
			s.kvs = []wire.KV{kv}
		}
		return 1, nil
	}
	all := s.view.root.count(r)
	if n == 0 || n > all {
		n = all
	}
	switch {
	case n == 0:
	case s.q.Filtered() || s.keep > 0 && n > s.keep:
		s.walk(r, reverse, func(it item) bool {
			if it.live() {
				err = s.add(it.kv)
			}
			return err == nil && !s.complete()
		})
	default:
		err = s.fetchFirst(r, n, reverse)
	}
	return int64(all), err
}

// walk calls fn at least for the live keys of r.
func (s *selection) walk(r wire.Range, reverse bool, fn func(item) bool) {
	if reverse {
		s.view.root.descend(r, fn)
	} else {
		s.view.root.ascend(r, true, fn)
	}
}

// fetchFirst collects exactly n records.
func (s *selection) fetchFirst(r wire.Range, n int, reverse bool) error {
	if n > shortList && s.tooLarge(r, n, reverse) {
		return ErrTooLarge
	}
	if err := s.chargeList(n); err != nil {
		return err
	}
	kvs := make([]wire.KV, 0, n)
	s.walk(r, reverse, func(it item) bool {
		if it.live() {
			kvs = append(kvs, it.kv)
		}
		return len(kvs) < n
	})
	s.kvs = kvs
	return nil
}

// tooLarge finds out without a list whether no Allowance is enough for the first n values.
func (s *selection) tooLarge(r wire.Range, n int, reverse bool) bool {
	left := s.view.MaxAnswer()
	if s.view.allowance == nil || !s.needsValues() || s.view.Bytes(r) <= left {
		return false
	}
	s.walk(r, reverse, func(it item) bool {
		if it.live() {
			left -= int64(evictedOf(it.kv))
			n--
		}
		return n > 0 && left >= 0
	})
	return left < 0
}

func (s *selection) needsValues() bool { return !s.q.KeysOnly || s.q.Target == wire.SortByValue }

// fetchOld is fetch for an older revision. To count the keys it must look at all of them.
func (s *selection) fetchOld(r wire.Range, n int, reverse bool) (count int64, err error) {
	if r.Empty() {
		return 0, nil
	}
	// scan counts all keys. It collects the keys behind the first from ones, unless from is -1.
	scan := func(from int64) {
		count = 0
		s.view.root.ascend(r, false, func(it item) bool {
			ver, ok := it.at(s.q.Revision)
			if !ok || ver.tombstone {
				return true
			}
			if count++; from >= 0 && count > from && (n == 0 || s.found() < n) && !s.complete() {
				err = s.addOld(it, ver)
			}
			return err == nil
		})
	}
	s.keepLast = reverse
	switch {
	case s.q.CountOnly:
		scan(-1)
	case reverse && n > 0:
		scan(-1)
		scan(max(count-int64(n), 0))
	default:
		scan(0)
	}
	if reverse {
		slices.Reverse(s.kvs)
	}
	return count, err
}

// addOld adds a version of a key.
func (s *selection) addOld(it item, ver version) error {
	if ver == it.newest() {
		return s.add(it.kv)
	}
	if s.missing > 0 {
		s.missing++ // without a read from the disk, so it may not pass the filters
		return nil
	}
	kv, err := s.view.read(it.kv.Key(), ver)
	if err != nil {
		return err
	}
	if !s.needsValues() {
		kv = wire.KV(wire.BytesString(kv.AppendStripped(nil)))
	} else if err := s.view.charge(int64(len(kv))); err != nil {
		return err
	}
	return s.add(outsideArena(kv, ver.rev().Sub, &past{}).kv)
}

// add adds a record if it passes the filters.
func (s *selection) add(kv wire.KV) error {
	if !s.passes(kv) {
		return nil
	}
	if s.missing > 0 {
		s.missing++
		return nil
	}
	if s.keep > 0 && len(s.kvs) == 2*s.keep {
		if s.order(); s.keepLast {
			copy(s.kvs, s.kvs[s.keep:])
		}
		s.kvs = s.kvs[:s.keep]
	}
	err := s.chargeList(len(s.kvs) + 1)
	if err == ErrAllowance {
		s.missing = 1
		return nil // the scan goes on for chargeMissing
	}
	s.kvs = append(s.kvs, kv)
	return err
}

func (s *selection) found() int { return len(s.kvs) + s.missing }

// chargeMissing fails if the list is incomplete. Then the allowance shows the need of the whole
// list, so that one more try is enough.
func (s *selection) chargeMissing() error {
	if s.missing == 0 {
		return nil
	}
	n := s.found()
	if s.keep > 0 {
		n = min(n, 2*s.keep)
	}
	_ = s.chargeList(n) // n may be too high, so only the next try can report ErrTooLarge
	return ErrAllowance
}

// complete reports whether no later record can be in the result.
func (s *selection) complete() bool {
	return s.keep > 0 && s.found() == s.keep && s.q.Target == wire.SortByKey && !s.keepLast
}

// chargeList takes the memory for a list of n records from the allowance.
func (s *selection) chargeList(n int) error {
	if n <= max(shortList, s.charged) {
		return nil
	}
	more := int64(n - s.charged)
	s.charged = n
	return s.view.charge(more * s.perRecord())
}

func (s *selection) perRecord() int64 {
	if s.q.Target == wire.SortByKey {
		return slotBytes
	}
	return slotBytes + rowBytes
}

// refund gives the memory of temporary lists back to the allowance. kvs is the part of the list
// that stays. The caller must keep the result instead of it.
func (s *selection) refund(kvs []wire.KV) []wire.KV {
	a := s.view.allowance
	if a == nil || s.charged == 0 {
		return kvs
	}
	kept := s.charged
	if len(kvs) <= kept/2 {
		kvs, kept = slices.Clone(kvs), len(kvs)
	}
	a.Needed -= int64(s.charged)*s.perRecord() - int64(kept)*slotBytes
	return kvs
}

func (s *selection) passes(kv wire.KV) bool {
	q := &s.q
	if !q.Filtered() {
		return true
	}
	f := kv.Fields()
	return (q.MaxMod == 0 || f.ModRevision <= q.MaxMod) &&
		(q.MinMod == 0 || f.ModRevision >= q.MinMod) &&
		(q.MaxCreate == 0 || f.CreateRevision <= q.MaxCreate) &&
		(q.MinCreate == 0 || f.CreateRevision >= q.MinCreate)
}

// order sorts the records as the request asks. A target other than the key is sorted even if no
// order is given.
func (s *selection) order() {
	kvs, q := s.kvs, &s.q
	if q.Target == wire.SortByKey {
		return // they were collected in this order
	}
	if len(s.rows) < len(kvs) {
		s.rows = make([]row, len(kvs))
	}
	rows := s.rows[:len(kvs)]
	for i, kv := range kvs {
		f := kv.Fields()
		rows[i].kv = kv
		switch q.Target {
		case wire.SortByVersion:
			rows[i].n = f.Version
		case wire.SortByCreate:
			rows[i].n = f.CreateRevision
		case wire.SortByMod:
			rows[i].n = f.ModRevision
		case wire.SortByValue:
			rows[i].s = f.Value
		}
	}
	slices.SortStableFunc(rows, func(a, b row) int {
		c := cmp.Compare(a.n, b.n)
		if c == 0 {
			c = cmp.Compare(a.s, b.s)
		}
		if q.Order == wire.SortDescend {
			c = -c
		}
		return c
	})
	for i := range rows {
		kvs[i] = rows[i].kv
	}
}
