package inspect

import (
	"context"

	"google.golang.org/grpc/codes"
	"google.golang.org/grpc/status"

	inspectpb "github.com/cairn-kv/cairn/api/inspect/v1"
	"github.com/cairn-kv/cairn/internal/state/auth"
	"github.com/cairn-kv/cairn/internal/wire"
)

// mostUsers bounds the users in one answer.
const mostUsers = 10_000

// Access implements inspectpb.InspectServer.
func (s *Server) Access(
	ctx context.Context, q *inspectpb.AccessRequest,
) (*inspectpb.AccessAnswer, error) {
	who, root, err := s.caller(ctx)
	v, history := s.member.View().Auth, ""
	var ancestors []string
	if own := s.member.View().History; own.Name() != 0 {
		history = own.ID.String()
		for _, p := range own.Ancestors {
			ancestors = append(ancestors, p.History.String())
		}
	}
	switch {
	case err != nil:
		return nil, err
	case q.V2:
		return &inspectpb.AccessAnswer{InV2: s.cfg.ShowsV2Key(who, string(q.Key))}, nil
	case !v.Enabled:
		return &inspectpb.AccessAnswer{Allowed: true, Readable: intervals([]wire.Range{{}}),
			Writable: intervals([]wire.Range{{}}), History: history, Ancestors: ancestors}, nil
	case who.User == "":
		return nil, wire.ErrUserEmpty
	case !root && (q.Everybody || q.User != "" && q.User != who.User):
		return nil, wire.ErrPermissionDenied
	}
	r := rangeOf(q.Key, q.RangeEnd)
	if r.Empty() {
		return nil, status.Error(codes.InvalidArgument, "cairn: range_end must be above key")
	}
	need := auth.Need{Range: r, Write: q.Write}
	all := v.Users()
	out := &inspectpb.AccessAnswer{UserCount: int64(len(all)), History: history,
		Ancestors: ancestors}
	if !root {
		out.UserCount = 0
	}
	if q.Everybody {
		for _, name := range all[:min(len(all), mostUsers)] {
			if by := grantOf(v, name, need); by != nil {
				out.Users = append(out.Users, &inspectpb.UserGrant{User: name, By: by})
			}
		}
		out.Allowed = len(out.Users) > 0
		return out, nil
	}
	name := q.User
	if name == "" {
		name = who.User
	}
	if _, ok := v.User(name); !ok {
		return nil, wire.ErrUserNotFound
	}
	out.By = grantOf(v, name, need)
	out.Allowed = out.By != nil
	for _, x := range []struct {
		write bool
		to    *[]*inspectpb.Interval
	}{{false, &out.Readable}, {true, &out.Writable}} {
		ranges, err := v.Ranges(auth.Identity{User: name, Revision: v.Revision}, x.write)
		if err != nil {
			return nil, err
		}
		*x.to = intervals(ranges)
	}
	return out, nil
}

// grantOf returns the permission that allows something to a user, nil if there is none.
func grantOf(v *auth.View, user string, need auth.Need) *inspectpb.Grant {
	role, p, ok := v.GrantOf(auth.Identity{User: user, Revision: v.Revision}, need)
	if !ok {
		return nil
	}
	return &inspectpb.Grant{Role: role, Key: p.Key, RangeEnd: p.End, Permission: p.Type.String()}
}

func intervals(ranges []wire.Range) (out []*inspectpb.Interval) {
	for _, r := range ranges {
		i := &inspectpb.Interval{}
		i.Key, i.RangeEnd = bounds(r)
		out = append(out, i)
	}
	return out
}
