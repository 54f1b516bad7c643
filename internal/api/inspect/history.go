package inspect

import (
	"context"
	"math"

	inspectpb "github.com/cairn-kv/cairn/api/inspect/v1"
	"github.com/cairn-kv/cairn/internal/wire"
)

const (
	usualVersions = 20
	mostVersions  = 100
	// maxValues bounds the values in one answer, in bytes. Later versions have none.
	maxValues = 4 << 20
	// versionsAtOnce bounds the values that are read together.
	versionsAtOnce = 4
)

// History implements inspectpb.InspectServer.
func (s *Server) History(
	ctx context.Context, q *inspectpb.HistoryRequest,
) (*inspectpb.HistoryPage, error) {
	if len(q.Key) == 0 {
		return nil, wire.ErrEmptyKey
	}
	k, err := s.readable(ctx, wire.One(string(q.Key)))
	if err != nil {
		return nil, err
	}
	before := q.Before
	if before <= 0 {
		before = math.MaxInt64
	}
	page := &inspectpb.HistoryPage{Compacted: max(0, k.kv.CompactRev()), More: len(q.Of) == 0}
	ask := &authorsOf{Key: q.Key, Deleted: map[int64]bool{}, Trusted: len(q.Of) == 0}
	for _, v := range first(q.Of, mostVersions) {
		if v.Revision > 0 && v.Revision <= k.kv.Rev() {
			ask.Deleted[v.Revision] = v.Deleted
			page.Versions = append(page.Versions, &inspectpb.Version{Revision: v.Revision,
				Deleted: v.Deleted, Time: s.timeOf(v.Revision)})
		}
	}
	size := 0
	for left := atMost(q.Limit, usualVersions, mostVersions); left > 0 && page.More; {
		some, more, err := k.kv.Versions(string(q.Key), before, min(left, versionsAtOnce))
		if err != nil {
			return nil, err
		}
		page.More, left = more, left-len(some)
		for _, v := range some {
			f := v.KV.Fields()
			one := &inspectpb.Version{Revision: v.Rev.Main, Time: s.timeOf(v.Rev.Main),
				Deleted: v.KV.IsTombstone(), Size: int64(len(f.Value)), Lease: f.LeaseID,
				Version: f.Version}
			if size += len(f.Value); q.Values && size <= maxValues {
				one.Value = []byte(f.Value)
			}
			if mark, found := s.member.View().Marks.At(one.Revision); found {
				one.Command = mark.Command
			}
			ask.Deleted[one.Revision], before = one.Deleted, one.Revision
			page.Versions = append(page.Versions, one)
		}
	}
	return page, s.addAuthors(ctx, page.Versions, ask)
}
