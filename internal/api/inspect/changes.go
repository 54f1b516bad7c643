package inspect

import (
	"cmp"
	"context"
	"errors"
	"time"

	"google.golang.org/grpc/codes"
	"google.golang.org/grpc/status"

	inspectpb "github.com/cairn-kv/cairn/api/inspect/v1"
	"github.com/cairn-kv/cairn/internal/archive"
	"github.com/cairn-kv/cairn/internal/state/auth"
	"github.com/cairn-kv/cairn/internal/state/machine"
	"github.com/cairn-kv/cairn/internal/wire"
)

const (
	pageBytes      = 1 << 20 // a page of changes ends soon after that
	changeOverhead = 128     // bytes of memory

	whyClosed = "only a user who may write all of these keys sees what a compaction has removed"
)

// timeOf returns the Unix milliseconds of a revision, or 0 if they are not known.
func (s *Server) timeOf(revision int64) int64 {
	if s.cfg.Past == nil {
		return 0
	}
	return s.cfg.Past.TimeOf(revision)
}

// current reports whether what the member applies has just happened. It has not while the member
// catches up.
func (s *Server) current() bool { return s.cfg.Past == nil || s.cfg.Past.Current() }

// latestFor returns the latest state, if the caller may read a whole range in it. A part is not
// enough: an undo would take the hidden changes for none.
func (s *Server) latestFor(ctx context.Context, r wire.Range) (*machine.View, error) {
	if _, err := s.readable(ctx, r); err != nil {
		return nil, err
	}
	if s.cfg.Past == nil {
		return nil, status.Error(codes.Unimplemented, "cairn: this member does not know its past")
	}
	v, err := s.cfg.Past.Latest(ctx)
	if err != nil {
		return nil, err
	}
	k, err := s.permitted(ctx, r)
	if err == nil && !r.Empty() && !k.covers(r) {
		err = wire.ErrPermissionDenied
	}
	return v, err
}

// closedUpTo returns the last revision whose changes the caller may not see, or 0. As in etcd, a
// compaction closes old values to a reader. The local history is for those who can undo a change.
func (s *Server) closedUpTo(ctx context.Context, v *machine.View, r wire.Range) (int64, error) {
	if v.KV.CompactRev() <= 0 || r.Empty() || !s.cfg.Access.KeyRules(v).Enabled {
		return 0, nil
	}
	var mayWrite bool
	err := s.cfg.Access.Authorize(ctx, func(v *machine.View, id auth.Identity) error {
		writable, err := v.Auth.Ranges(id, true)
		mayWrite = newKeyspace(v, writable, r).covers(r)
		return err
	})
	if err != nil || mayWrite {
		return 0, err
	}
	return v.KV.CompactRev(), nil
}

// closedPage names the permission as the reason only if the permission would help.
func (s *Server) closedPage(v *machine.View, q archive.Query, closed int64) *inspectpb.ChangesPage {
	_, err := s.cfg.Past.Changes(v, q, func(wire.Change) bool { return false })
	if gone, ok := errors.AsType[*archive.GoneError](err); ok && gone.Oldest >= closed {
		return &inspectpb.ChangesPage{Oldest: gone.Oldest, Why: gone.Why}
	}
	return &inspectpb.ChangesPage{Oldest: closed, Why: whyClosed}
}

// Revision implements inspectpb.PastServer.
func (s *Server) Revision(
	ctx context.Context, q *inspectpb.RevisionRequest,
) (*inspectpb.RevisionAnswer, error) {
	v, err := s.latestFor(ctx, rangeOf(q.Key, q.RangeEnd))
	if err != nil {
		return nil, err
	}
	in, err := s.cfg.Past.IntervalAt(v, time.UnixMilli(q.Time))
	if err != nil && (in.Doubt == "" || !q.AcceptDoubt) {
		return nil, status.Error(codes.OutOfRange, err.Error())
	}
	return &inspectpb.RevisionAnswer{Revision: in.Earliest, Latest: in.Latest, Doubt: in.Doubt,
		Now: s.cfg.Past.Now().UnixMilli()}, nil
}

// Changes implements inspectpb.PastServer.
func (s *Server) Changes(
	ctx context.Context, q *inspectpb.ChangesRequest,
) (*inspectpb.ChangesPage, error) {
	if min(q.From, q.FromSub, q.To, q.ExistedAt) < 0 {
		return nil, status.Error(codes.InvalidArgument, "cairn: a revision must not be negative")
	}
	keys := rangeOf(q.Key, q.RangeEnd)
	v, err := s.latestFor(ctx, keys)
	if err != nil {
		return nil, err
	}
	if q.To > v.KV.Rev() {
		return nil, wire.ErrFutureRev
	}
	query := archive.Query{Keys: keys, From: wire.Rev{Main: max(q.From, 2), Sub: q.FromSub},
		To: cmp.Or(q.To, v.KV.Rev()), Previous: q.Previous || q.ExistedAt > 0}
	closed, err := s.closedUpTo(ctx, v, keys)
	if err != nil {
		return nil, err
	}
	if query.From.Main <= min(closed, query.To) {
		return s.closedPage(v, query, closed), nil
	}
	page, size := &inspectpb.ChangesPage{}, 0
	next, err := s.cfg.Past.Changes(v, query, func(c wire.Change) bool {
		if size >= pageBytes {
			return false
		}
		if one := s.pastChange(q, c); one != nil {
			page.Changes = append(page.Changes, one)
			size += len(one.Kv) + len(one.Previous) + changeOverhead
		}
		return true
	})
	if gone, ok := errors.AsType[*archive.GoneError](err); ok {
		return &inspectpb.ChangesPage{Oldest: gone.Oldest, Why: gone.Why}, nil
	}
	if errors.Is(err, wire.ErrCompacted) && s.member.View().KV.CompactRev() >= query.From.Main {
		page.Changes, next, err = nil, query.From, nil // the next call reads the files
	}
	if next.Main <= query.To {
		page.Next, page.NextSub = next.Main, next.Sub
	}
	if err == nil && q.ExistedAt == 0 {
		err = s.addMarks(ctx, v.Marks, page)
	}
	return page, err
}

// pastChange returns what a request wants of a change, or nil.
func (s *Server) pastChange(q *inspectpb.ChangesRequest, c wire.Change) *inspectpb.PastChange {
	if q.Deletions && !c.Deleted() ||
		q.ExistedAt > 0 && (c.Prev == "" || c.Prev.ModRevision() > q.ExistedAt) {
		return nil
	}
	one := &inspectpb.PastChange{Revision: c.Rev.Main, Time: s.timeOf(c.Rev.Main),
		Deleted: c.Deleted()}
	if q.ExistedAt == 0 {
		one.Kv = []byte(c.KV)
	}
	if q.ExistedAt > 0 || q.Previous {
		one.Previous = []byte(c.Prev)
	}
	return one
}
