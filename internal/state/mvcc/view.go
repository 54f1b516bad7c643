package mvcc

import (
	"cmp"
	"slices"

	"github.com/cairn-kv/cairn/internal/storage/engine"
	"github.com/cairn-kv/cairn/internal/wire"
)

// View is the keyspace at one moment. It never changes, and any number of goroutines may use it.
// Older records and evicted values are read from the engine. If a compaction has removed them
// since, the read returns ErrCompacted.
type View struct {
	root       subtree
	rev        int64
	compactRev int64
	eng        engine.Engine
	store      *byte // Store.id
	memory     Memory
	allowance  *Allowance // nil for no limit
}

// Rev returns the revision of the view.
func (v View) Rev() int64 { return v.rev }

// CompactRev returns the revision of the last compaction, or -1.
func (v View) CompactRev() int64 { return v.compactRev }

// Keys returns the number of live keys.
func (v View) Keys() int { return v.root.live }

// Get returns the entry of a key, or "" if the key does not exist.
func (v View) Get(key string) Entry { return live(v.root.get(key)) }

// Has reports whether a key exists.
func (v View) Has(key string) bool { return v.root.has(key) }

// Count returns the number of live keys in r.
func (v View) Count(r wire.Range) int { return v.root.count(r) }

// Bytes returns the size of the live keys in r and their values. Like Count it takes O(log n),
// however large the range is.
func (v View) Bytes(r wire.Range) int64 { return v.root.bytesIn(r) }

// Each calls fn for the entries of r in ascending order, until fn returns false.
func (v View) Each(r wire.Range, fn func(Entry) bool) {
	v.root.ascend(r, true, func(it item) bool { return !it.live() || fn(Entry(it.kv)) })
}

// Strip says which fields are left out of the records in a response.
type Strip uint8

// The values of Strip.
const (
	StripNothing Strip = iota
	StripValueAndLease
	StripValue
)

// Result is the result of a range request, without its header.
type Result struct {
	KVs   []wire.KV // they may lack the fields that Strip names
	Strip Strip
	More  bool
	Count int64
	Rev   int64 // revision of the view
}

// CheckRev returns an error if the view cannot be read at revision rev. 0 and less mean the current
// revision.
func (v View) CheckRev(rev int64) error {
	switch {
	case rev > v.rev:
		return wire.ErrFutureRev
	case rev > 0 && rev < v.compactRev:
		return wire.ErrCompacted
	}
	return nil
}

// Range executes a range request (v3-grpc.md section 7).
func (v View) Range(q *wire.RangeRequest) (Result, error) {
	res := Result{Rev: v.rev}
	if err := v.CheckRev(q.Revision); err != nil {
		return res, err
	}
	r := wire.ParseRange(q.Key, q.End)
	old := q.Revision > 0 && q.Revision < v.rev
	natural := q.Order == wire.SortNone || (q.Target == wire.SortByKey &&
		q.Order == wire.SortAscend)
	limit := int(min(max(q.Limit, 0), 1<<40))
	fetch := 0 // number of records that are needed, 0 for all
	if limit > 0 && !q.Filtered() && (natural || q.Target == wire.SortByKey) {
		fetch = limit + 1
	}
	reverse := q.Target == wire.SortByKey && q.Order == wire.SortDescend
	var err error
	switch {
	case old:
		err = v.fetchOld(r, q, fetch, reverse, &res)
	case q.CountOnly:
		res.Count = int64(v.root.count(r))
	default:
		v.fetch(r, fetch, reverse, &res)
	}
	if err != nil || q.CountOnly {
		return res, err
	}
	if q.Filtered() {
		res.KVs = filter(res.KVs, q)
	}
	byValue := q.Target == wire.SortByValue
	if byValue {
		if err := v.loadAll(res.KVs); err != nil {
			return Result{Rev: v.rev}, err
		}
	}
	order(res.KVs, q)
	if limit > 0 && len(res.KVs) > limit {
		res.KVs, res.More = res.KVs[:limit], true
	}
	switch {
	case q.KeysOnly && byValue:
		res.Strip = StripValue
	case q.KeysOnly:
		res.Strip = StripValueAndLease
	case !byValue:
		if err := v.loadAll(res.KVs); err != nil {
			return Result{Rev: v.rev}, err
		}
	}
	return res, nil
}

// fetch collects up to n live records of r, in the order of keys or in reverse.
func (v View) fetch(r wire.Range, n int, reverse bool, res *Result) {
	if r.Empty() {
		return
	}
	if key, ok := r.Single(); ok {
		if kv := v.Get(key); kv != "" {
			res.KVs, res.Count = []wire.KV{wire.KV(kv)}, 1
		}
		return
	}
	res.Count = int64(v.root.count(r))
	if n == 0 || int64(n) > res.Count {
		n = int(res.Count)
	}
	if n == 0 {
		return
	}
	kvs := make([]wire.KV, 0, n)
	take := func(it item) bool {
		if it.live() {
			kvs = append(kvs, it.kv)
		}
		return len(kvs) < n
	}
	if reverse {
		v.root.descend(r, take)
	} else {
		v.root.ascend(r, true, take)
	}
	res.KVs = kvs
}

// fetchOld collects the records that the keys of r had at an older revision. To count them it must
// look at every key of the range.
func (v View) fetchOld(r wire.Range, q *wire.RangeRequest, n int, reverse bool, res *Result) error {
	if r.Empty() {
		return nil
	}
	var hits []hit
	v.root.ascend(r, false, func(it item) bool {
		ver, ok := it.at(q.Revision)
		if !ok || ver.tombstone {
			return true
		}
		res.Count++
		switch {
		case q.CountOnly || (n > 0 && len(hits) == n && !reverse):
			return true
		case n > 0 && len(hits) == 2*n:
			hits = append(hits[:0], hits[n:]...)
		}
		h := hit{ver: ver}
		if ver == it.newest() {
			h.kv = it.kv
		}
		hits = append(hits, h)
		return true
	})
	if reverse {
		if n > 0 && len(hits) > n {
			hits = hits[len(hits)-n:]
		}
		slices.Reverse(hits)
	}
	if len(hits) > 0 {
		res.KVs = make([]wire.KV, 0, len(hits))
	}
	for _, h := range hits {
		kv := h.kv
		if kv == "" {
			var err error
			if kv, err = v.read(h.ver); err != nil {
				return err
			}
			if q.KeysOnly && q.Target != wire.SortByValue {
				kv = wire.KV(wire.BytesString(kv.AppendStripped(nil)))
			} else if err := v.charge(int64(len(kv))); err != nil {
				return err
			}
			kv = outsideArena(kv, h.ver.rev().Sub, &past{}).kv
		}
		res.KVs = append(res.KVs, kv)
	}
	return nil
}

// hit is a key that existed at the requested revision. kv is "" if the record must be read from the
// engine.
type hit struct {
	ver version
	kv  wire.KV
}

// at returns the version that the key had at a revision.
func (it item) at(rev int64) (version, bool) {
	if n := it.newest(); n.main <= rev {
		return n, true
	}
	i := it.olderUpTo(rev)
	if i == 0 {
		return version{}, false
	}
	return it.older(i - 1), true
}

// GetAt returns the record that a key had at revision rev, or "" if the key did not exist.
func (v View) GetAt(key string, rev int64) (wire.KV, error) {
	if err := v.CheckRev(rev); err != nil {
		return "", err
	}
	it, ok := v.root.get(key)
	if !ok {
		return "", nil
	}
	ver, ok := it.at(rev)
	if !ok || ver.tombstone {
		return "", nil
	}
	return v.record(it, ver)
}

func filter(kvs []wire.KV, q *wire.RangeRequest) []wire.KV {
	out := kvs[:0:0]
	for _, kv := range kvs {
		f := kv.Fields()
		if (q.MaxMod == 0 || f.ModRevision <= q.MaxMod) &&
			(q.MinMod == 0 || f.ModRevision >= q.MinMod) &&
			(q.MaxCreate == 0 || f.CreateRevision <= q.MaxCreate) &&
			(q.MinCreate == 0 || f.CreateRevision >= q.MinCreate) {
			out = append(out, kv)
		}
	}
	return out
}

// order sorts the records as the request asks. A target other than the key is sorted even if no
// order is given.
func order(kvs []wire.KV, q *wire.RangeRequest) {
	if q.Target == wire.SortByKey {
		return // fetch has returned them in this order
	}
	type row struct {
		n  int64
		s  string
		kv wire.KV
	}
	rows := make([]row, len(kvs))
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
