package inspect

import (
	"context"
	"math"

	inspectpb "github.com/cairn-kv/cairn/api/inspect/v1"
	"github.com/cairn-kv/cairn/internal/api/access/audit"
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

// authorsQuestion asks a member who has made changes of a key through it.
var authorsQuestion = question[authorsOf, []audit.Author]{
	name: "authors",
	answer: func(s *Server, _ context.Context, q *authorsOf) (*[]audit.Author, error) {
		var out []audit.Author
		if s.cfg.Audit != nil {
			out = s.cfg.Audit.Authors(string(q.Key), q.Deleted)
		}
		return &out, nil
	},
}

// authorsOf names the versions of a key.
type authorsOf struct {
	Key     []byte         `json:"key"`
	Deleted map[int64]bool `json:"deleted"` // by revision: whether the version is a deletion
}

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
	ask := &authorsOf{Key: q.Key, Deleted: map[int64]bool{}}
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
			ask.Deleted[one.Revision], before = one.Deleted, one.Revision
			page.Versions = append(page.Versions, one)
		}
	}
	who, root, err := s.caller(ctx)
	if err != nil || len(page.Versions) == 0 || !root && who.User == "" {
		return page, err
	}
	authors := map[int64]audit.Author{}
	for _, r := range authorsQuestion.askAll(ctx, s, ask) {
		if r.answer == nil {
			continue
		}
		for _, a := range *r.answer {
			// A deletion of a key that is already deleted has the same revision, but comes later.
			if old, ok := authors[a.Revision]; !ok || a.Time.Before(old.Time) {
				authors[a.Revision] = a
			}
		}
	}
	for _, v := range page.Versions {
		a, ok := authors[v.Revision]
		if !ok {
			continue
		}
		v.Time = a.Time.UnixMilli()
		if root || a.User == who.User {
			v.User, v.Address, v.Reason = a.User, a.From, a.Reason
		}
	}
	return page, nil
}
