package v3

import (
	"cmp"
	"maps"
	"slices"
	"sort"

	"github.com/cairn-kv/cairn/internal/wire"
)

// puts has the keys that a branch writes, also in nested transactions. They are sorted, and
// share the memory of the request.
type puts []string

// deletes has the keys that a branch deletes: single keys, and sorted intervals that do not
// touch. So a request of any shape is checked in little more than linear time.
type deletes struct {
	points map[string]bool
	spans  []span
}

type span struct {
	lo string
	hi string
} // lo <= key < hi

// deletesOf collects the deletes of ops without those of nested transactions. A range is the
// literal interval that the client sent: as in etcd, the open end "\x00" makes it empty.
func deletesOf(ops []wire.Op) deletes {
	var d deletes
	for i := range ops {
		q := ops[i].Delete
		switch {
		case q == nil:
		case len(q.End) == 0:
			if d.points == nil {
				d.points = map[string]bool{}
			}
			d.points[string(q.Key)] = true
		case string(q.Key) < string(q.End):
			d.spans = append(d.spans, span{string(q.Key), string(q.End)})
		}
	}
	slices.SortFunc(d.spans, func(a, b span) int { return cmp.Compare(a.lo, b.lo) })
	d.spans = join(nil, d.spans)
	return d
}

// join appends spans, which are sorted by lo, to out, and merges spans that overlap.
func join(out, spans []span) []span {
	for _, s := range spans {
		if k := len(out); k > 0 && s.lo <= out[k-1].hi {
			out[k-1].hi = max(out[k-1].hi, s.hi)
			continue
		}
		out = append(out, s)
	}
	return out
}

// add adds the deletes of a nested transaction.
func (d *deletes) add(o deletes) {
	if d.points == nil {
		d.points = o.points
	} else {
		maps.Copy(d.points, o.points)
	}
	if len(o.spans) == 0 {
		return
	}
	if len(d.spans) == 0 {
		d.spans = o.spans
		return
	}
	a, b := d.spans, o.spans
	both := make([]span, 0, len(a)+len(b))
	for len(a) > 0 && len(b) > 0 {
		if a[0].lo <= b[0].lo {
			both, a = join(both, a[:1]), a[1:]
		} else {
			both, b = join(both, b[:1]), b[1:]
		}
	}
	d.spans = join(join(both, a), b)
}

func (d *deletes) contains(key string) bool {
	if d.points[key] {
		return true
	}
	i := sort.Search(len(d.spans), func(i int) bool { return d.spans[i].lo > key })
	return i > 0 && key < d.spans[i-1].hi
}

// checkDuplicateKeys rejects a branch that changes a key twice, as far as etcd notices
// (v3-grpc.md section 11.3): it misses two deletes of one key, and the delete of a nested
// transaction after a put of an earlier one.
func checkDuplicateKeys(ops []wire.Op) (puts, deletes, error) {
	dels, seen := deletesOf(ops), make(puts, 0, len(ops))
	for i := range ops {
		if ops[i].Txn == nil {
			continue
		}
		thenPuts, thenDels, err := checkDuplicateKeys(ops[i].Txn.Success)
		if err != nil {
			return nil, deletes{}, err
		}
		elsePuts, elseDels, err := checkDuplicateKeys(ops[i].Txn.Failure)
		if err != nil {
			return nil, deletes{}, err
		}
		// Only one branch runs, so both may have the same key.
		either := append(thenPuts, elsePuts...)
		slices.Sort(either)
		if slices.ContainsFunc(either, dels.contains) {
			return nil, deletes{}, wire.ErrDuplicateKey
		}
		seen = append(seen, slices.Compact(either)...)
		dels.add(thenDels)
		dels.add(elseDels)
	}
	for i := range ops {
		if ops[i].Put == nil {
			continue
		}
		k := wire.BytesString(ops[i].Put.Key)
		if dels.contains(k) {
			return nil, deletes{}, wire.ErrDuplicateKey
		}
		seen = append(seen, k)
	}
	slices.Sort(seen)
	if len(slices.Compact(seen)) < len(seen) {
		return nil, deletes{}, wire.ErrDuplicateKey
	}
	return seen, dels, nil
}
