package inspect

import (
	"context"

	inspectpb "github.com/cairn-kv/cairn/api/inspect/v1"
	"github.com/cairn-kv/cairn/internal/state/mvcc"
)

const (
	usualRows = 100
	mostRows  = 500
	// maxNames bounds the names in one answer, in bytes. An answer has at least one.
	maxNames = 4 << 20
)

// Keys implements inspectpb.InspectServer.
func (s *Server) Keys(ctx context.Context, q *inspectpb.KeysRequest) (*inspectpb.KeysPage, error) {
	r := rangeOf(q.Key, q.RangeEnd)
	k, err := s.readable(ctx, r)
	if err != nil {
		return nil, err
	}
	n := atMost(q.Limit, usualRows, mostRows)
	begin := int(min(max(q.Position, 0), int64(k.keys)))
	switch {
	case len(q.From) > 0:
		begin = k.before(max(string(q.From), r.Lo)).keys
	case q.Back && q.Position == 0:
		begin = k.keys
	}
	if q.Back {
		n = min(n, begin)
		begin -= n
	}
	page := &inspectpb.KeysPage{Position: int64(begin), Count: int64(k.keys), Bytes: k.bytes,
		Revision: k.kv.Rev()}
	first := k.at(begin)
	if first == "" || n == 0 {
		return page, nil
	}
	names := 0
	k.each(first.Key(), func(kv mvcc.Entry) bool {
		page.Rows = append(page.Rows, rowOf(kv))
		names += len(kv.Key())
		return len(page.Rows) < n && (q.Back || names < maxNames)
	})
	// The rows nearest to from are the ones to keep.
	for ; q.Back && names > maxNames && len(page.Rows) > 1; page.Position++ {
		names -= len(page.Rows[0].Key)
		page.Rows = page.Rows[1:]
	}
	return page, nil
}

func rowOf(kv mvcc.Entry) *inspectpb.Row {
	f := kv.Meta()
	return &inspectpb.Row{Key: []byte(kv.Key()), Size: int64(f.ValueSize),
		CreateRevision: f.CreateRevision, ModRevision: f.ModRevision, Version: f.Version,
		Lease: f.LeaseID}
}
