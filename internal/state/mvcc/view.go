package mvcc

import (
	"sync/atomic"

	"github.com/cairn-kv/cairn/internal/storage/engine"
	"github.com/cairn-kv/cairn/internal/wire"
)

// View is the keyspace at one moment. It never changes, and any number of goroutines may use it.
// Older records and evicted values are read from the engine. If a compaction has removed them
// since, the read may return ErrCompacted.
type View struct {
	root       subtree
	rev        int64
	compactRev int64
	removing   *atomic.Int64 // Store.removing
	eng        source
	store      *byte // Store.id
	memory     Memory
	usage      *usage     // Store.usage
	allowance  *Allowance // nil for no limit
}

// source is the part of the engine that a view uses.
type source interface {
	Record(key []byte) (value []byte, ok bool, err error)
	Records(n int, key func(int) []byte, fn func(value []byte) bool) error
	Scan(s engine.Space, lo, hi []byte, fn func(key, value []byte) bool) error
	Monitor() *engine.Monitor
}

// viewSource is a view of the engine as a source.
type viewSource struct {
	engine.View
	monitor *engine.Monitor
}

func (s viewSource) Monitor() *engine.Monitor { return s.monitor }

func (s viewSource) Record(key []byte) ([]byte, bool, error) { return s.Get(engine.Key, key) }

// From returns the view with its older records and evicted values from a view of the engine. A
// later compaction cannot remove them.
func (v View) From(records engine.View) View {
	v.eng = viewSource{records, v.eng.Monitor()}
	return v
}

// Rev returns the revision of the view.
func (v View) Rev() int64 { return v.rev }

// CompactRev returns the revision of the last compaction, or -1.
func (v View) CompactRev() int64 { return v.compactRev }

// WithUnremoved returns the view without the compactions that have not begun to remove records.
// That differs between members, so the state must not depend on it.
func (v View) WithUnremoved() View {
	v.compactRev = v.removing.Load()
	return v
}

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

// Records returns r.KVs, or nil if r is nil.
func (r *Result) Records() []wire.KV {
	if r == nil {
		return nil
	}
	return r.KVs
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

// limitsOf returns how many records a request wants, and how many are needed to find them. 0
// means all.
func limitsOf(q *wire.RangeRequest) (limit, fetch int) {
	limit = int(min(max(q.Limit, 0), 1<<40))
	if limit > 0 && !q.Filtered() && (q.Order == wire.SortNone || q.Target == wire.SortByKey) {
		fetch = limit + 1
	}
	return limit, fetch
}

// Visits returns the number of keys that Range visits for a request without a revision.
func (v View) Visits(q *wire.RangeRequest) int {
	if q.CountOnly {
		return 0
	}
	n := v.Count(wire.ParseRange(q.Key, q.End))
	if _, fetch := limitsOf(q); fetch > 0 {
		return min(n, fetch)
	}
	return n
}

// Range executes a range request (v3-grpc.md section 7).
func (v View) Range(q *wire.RangeRequest) (Result, error) {
	res := Result{Rev: v.rev}
	if err := v.CheckRev(q.Revision); err != nil {
		return res, err
	}
	r := wire.ParseRange(q.Key, q.End)
	old := q.Revision > 0 && q.Revision < v.rev
	limit, fetch := limitsOf(q)
	reverse := q.Target == wire.SortByKey && q.Order == wire.SortDescend
	byValue := q.Target == wire.SortByValue
	sel := selection{view: v, q: *q}
	if limit > 0 && !byValue {
		sel.keep = limit + 1
	}
	var err error
	switch {
	case old:
		res.Count, err = sel.fetchOld(r, fetch, reverse)
	case q.CountOnly:
		res.Count = int64(v.root.count(r))
	default:
		res.Count, err = sel.fetch(r, fetch, reverse)
	}
	if err == nil {
		err = sel.chargeMissing()
	}
	if err != nil || q.CountOnly {
		return res, err
	}
	res.KVs = sel.kvs
	if byValue {
		if err := v.loadAll(res.KVs); err != nil {
			return Result{Rev: v.rev}, err
		}
	}
	sel.order()
	if limit > 0 && len(res.KVs) > limit {
		clear(res.KVs[limit:]) // they may have values from the disk
		res.KVs, res.More = res.KVs[:limit], true
	}
	res.KVs = sel.refund(res.KVs)
	switch {
	case q.KeysOnly:
		res.Strip = StripValue
	case !byValue:
		if err := v.loadAll(res.KVs); err != nil {
			return Result{Rev: v.rev}, err
		}
	}
	return res, nil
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
	switch {
	case !ok || ver.tombstone:
		return "", nil
	case ver == it.newest():
		return v.Load(Entry(it.kv))
	}
	return v.read(key, ver)
}
