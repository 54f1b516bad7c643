package inspect

import (
	"cmp"
	"context"
	"slices"
	"strings"
	"time"

	"google.golang.org/grpc/codes"
	"google.golang.org/grpc/status"

	inspectpb "github.com/cairn-kv/cairn/api/inspect/v1"
	"github.com/cairn-kv/cairn/internal/wire"
)

// samples is how many evenly spaced bytes are looked at to find the largest children of a prefix.
// They find every child that has more than a thousandth of the bytes.
const samples = 1024

// child is one row of a tree: a key, or all keys that begin with a prefix.
type child struct {
	name  string
	isKey bool
	weight
	use usage
	// before is the size at the begin of the span. If grown is set, it was less than that.
	before int64
	grown  bool
}

// span is the range of the keys that belong to the row.
func (c *child) span() wire.Range {
	if c.isKey {
		return wire.One(c.name)
	}
	return wire.Prefix(c.name)
}

// tree shows a keyspace as a tree, whose levels are divided by a separator.
type tree struct {
	*keyspace
	separator string
}

// child returns the child of a prefix that contains a key.
func (t *tree) child(prefix, key string) child {
	c := child{}
	c.name, c.isKey = childName(prefix, t.separator, key)
	c.weight = t.in(c.span())
	return c
}

// byName returns up to n children of a prefix in order, and the name of the one after them.
func (t *tree) byName(prefix, from string, n int) (out []child, next string) {
	for at := t.before(max(prefix, from)); ; {
		kv := t.at(at.keys)
		if kv == "" || !strings.HasPrefix(kv.Key(), prefix) {
			return out, ""
		}
		c := t.child(prefix, kv.Key())
		if len(out) == n {
			return out, c.name
		}
		out = append(out, c)
		hi := c.span().Hi
		if hi == "" {
			return out, ""
		}
		at = t.before(hi)
	}
}

// largest returns the children of a prefix: all of them if there are few, and otherwise all that
// are large.
func (t *tree) largest(prefix string) []child {
	out, next := t.byName(prefix, "", samples)
	if next == "" {
		return out
	}
	out = out[:0]
	begin := t.before(prefix).bytes
	whole := t.in(wire.Prefix(prefix)).bytes
	step := max(1, whole/samples)
	for at := step / 2; at < whole; {
		c := t.child(prefix, t.atByte(begin+at).Key())
		out = append(out, c)
		end := t.before(c.span().Lo).bytes + c.bytes - begin
		at += (end - at + step - 1) / step * step
	}
	return out
}

// Tree implements inspectpb.InspectServer.
func (s *Server) Tree(ctx context.Context, q *inspectpb.TreeRequest) (*inspectpb.TreePage, error) {
	prefix := string(q.Prefix)
	if _, ok := inspectpb.Order_name[int32(q.Order)]; !ok {
		return nil, status.Errorf(codes.InvalidArgument, "cairn: there is no order %d", q.Order)
	}
	k, err := s.readable(ctx, wire.Prefix(prefix))
	if err != nil {
		return nil, err
	}
	who, root, err := s.caller(ctx)
	if err != nil {
		return nil, err
	}
	t := &tree{k, cmp.Or(string(q.Separator), string(separator))}
	n := atMost(q.Limit, usualRows, mostRows)
	page := &inspectpb.TreePage{Revision: k.kv.Rev()}
	total := child{name: prefix, weight: k.weight}
	past, known := s.growth.before(time.Duration(cmp.Or(q.Span, 3600))*time.Second, time.Now())
	compared := func(rows ...*child) {
		for _, c := range rows {
			if known {
				c.compare(t, &past)
			} else {
				c.before, c.grown = c.bytes, true
			}
		}
	}
	largest := func(prefix string) []child {
		rows := t.largest(prefix)
		compared(pointers(rows)...)
		return rows
	}
	var rows []child
	paged := q.Order == inspectpb.Order_NAME && !q.Split
	more := 0 // children that are not large, and may come first in the order
	switch {
	case paged:
		var next string
		rows, next = t.byName(prefix, string(q.From), n)
		page.Next = []byte(next)
	case isByUse(q.Order):
		rows, more = t.largest(prefix), n
	case q.Split && q.Order == inspectpb.Order_GROWTH:
		rows = split(uncover(largest(prefix), past.shrunkIn(t), largest), q.Order, largest)
	case q.Split:
		rows = split(largest(prefix), q.Order, largest)
	default:
		rows = t.largest(prefix)
	}
	var seconds float64
	rows, seconds, page.Missing = s.use(ctx, t, prefix, rows, &total, more, q.Order)
	// Each further question would wait for a member that does not answer.
	if q.Split && isByUse(q.Order) && len(page.Missing) == 0 {
		rows = split(rows, q.Order, func(prefix string) []child {
			below, _, missing := s.use(ctx, t, prefix, t.largest(prefix), &child{}, n, q.Order)
			if len(missing) > 0 {
				return nil
			}
			return below
		})
	}
	if seconds > 0 {
		page.RatesSince = time.Now().Unix() - int64(seconds)
	}
	if known {
		page.SizesSince = past.at.Unix()
	}
	for _, c := range append(pointers(rows), &total) {
		if !root {
			c.use.keepUser(who.User)
		}
		compared(c)
	}
	if q.Order == inspectpb.Order_NAME {
		slices.SortFunc(rows, func(a, b child) int { return cmp.Compare(a.name, b.name) })
	} else {
		slices.SortFunc(rows, orderOf(q.Order))
	}
	rows = first(rows, n)
	names := 0
	for i := range rows {
		if names += len(rows[i].name); names > maxNames && i > 0 {
			if paged {
				page.Next = []byte(rows[i].name)
			}
			rows = rows[:i]
			break
		}
	}
	page.Total = total.message(seconds)
	rest := total
	rest.name = ""
	for i := range rows {
		page.Children = append(page.Children, rows[i].message(seconds))
		rest.without(&rows[i])
	}
	if rest.grown {
		rest.before = min(rest.before, rest.bytes)
	}
	if !paged && rest.keys > 0 {
		page.Rest = rest.message(seconds)
	}
	return page, nil
}

func pointers(rows []child) []*child {
	out := make([]*child, len(rows))
	for i := range rows {
		out[i] = &rows[i]
	}
	return out
}

// compare finds out how large the row was. Only the sizes of keys and of whole prefixes are known.
func (c *child) compare(t *tree, past *sizes) {
	if (!c.isKey && !isMeasured(c.name)) || !t.covers(c.span()) {
		c.before, c.grown = c.bytes, true
		return
	}
	name := c.name
	if c.isKey {
		if e := t.kv.Get(name); e != "" && e.Meta().ModRevision <= past.revision {
			c.before = c.bytes
			return
		}
		name = nameOfKey(name)
	}
	bytes, exact := past.of(name)
	c.before, c.grown = bytes, !exact && bytes > 0
	if !exact {
		c.before = min(bytes, c.bytes)
	}
}

// without removes a row from the sum of all rows.
func (c *child) without(o *child) {
	c.weight = c.minus(o.weight)
	if !o.grown { // or else the row may have been empty, and the rest as large as before
		c.before = max(0, c.before-o.before)
	}
	c.grown = c.grown || o.grown
	c.use.Reads.Sum = max(0, c.use.Reads.Sum-o.use.Reads.Sum)
	c.use.Reads.Variance = max(0, c.use.Reads.Variance-o.use.Reads.Variance)
	c.use.Writes.Sum = max(0, c.use.Writes.Sum-o.use.Writes.Sum)
	c.use.Writes.Variance = max(0, c.use.Writes.Variance-o.use.Writes.Variance)
	c.use.Reads.Users, c.use.Writes.Users, c.use.Added = nil, nil, nil
	c.use.Watchers = max(0, c.use.Watchers-o.use.Watchers)
}

// message returns the row. seconds is the time in which its use was counted.
func (c *child) message(seconds float64) *inspectpb.Child {
	return &inspectpb.Child{
		Name:          []byte(c.name),
		IsKey:         c.isKey,
		Keys:          int64(c.keys),
		Bytes:         c.bytes,
		BytesBefore:   c.before,
		GrowthAtLeast: c.grown,
		Reads:         c.use.Reads.message(seconds),
		Writes:        c.use.Writes.message(seconds),
		Watchers:      c.use.Watchers,
		TopGrower:     c.use.Added.top(),
	}
}
