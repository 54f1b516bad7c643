package inspect

import (
	"cmp"
	"context"
	"slices"
	"time"

	"google.golang.org/grpc/status"

	inspectpb "github.com/cairn-kv/cairn/api/inspect/v1"
	"github.com/cairn-kv/cairn/internal/api/access"
	"github.com/cairn-kv/cairn/internal/state/cluster"
	"github.com/cairn-kv/cairn/internal/state/lease"
	"github.com/cairn-kv/cairn/internal/wire"
)

const (
	usualLeases = 100
	mostLeases  = 500
	mostKeys    = 100 // of one lease
)

// leasesQuestion asks the leader, who alone knows the deadlines of leases.
var leasesQuestion = question[leasesOf, leases]{
	name: "leases",
	answer: func(s *Server, ctx context.Context, q *leasesOf) (*leases, error) {
		return s.leases(ctx, q), ctx.Err() // the list is incomplete if ctx has ended
	},
}

// leftQuestion asks the leader how long some leases have left.
var leftQuestion = question[[]int64, []time.Duration]{
	name: "left",
	answer: func(s *Server, _ context.Context, ids *[]int64) (*[]time.Duration, error) {
		return new(s.cfg.Left(*ids)), nil
	},
}

// ownersQuestion asks a member who has renewed leases through it.
var ownersQuestion = question[[]int64, map[int64]*access.Caller]{
	name: "owners",
	answer: func(s *Server, _ context.Context, ids *[]int64) (*map[int64]*access.Caller, error) {
		out := map[int64]*access.Caller{}
		for _, id := range *ids {
			if c := s.cfg.Owners.Of(id); c != nil {
				out[id] = c
			}
		}
		return &out, nil
	},
}

type leasesOf struct {
	ID       int64  `json:"id"`       // 0 for all
	Range    span   `json:"range"`    // a key of the lease is in it
	Keyless  bool   `json:"keyless"`  // leases without keys count as well
	Readable []span `json:"readable"` // all keys of the lease are in these ranges
	Limit    int    `json:"limit"`
}

type leases struct {
	Count int64      `json:"count"`
	First []oneLease `json:"first"`
}

type oneLease struct {
	ID   int64         `json:"id"`
	TTL  int64         `json:"ttl"`
	Left time.Duration `json:"left"`
}

// leases returns the leases that end first.
func (s *Server) leases(ctx context.Context, q *leasesOf) *leases {
	v := s.member.View()
	readable, r := parted(q.Readable), q.Range.keys()
	readsAll := readable.covers(wire.Range{})
	wanted := func(id int64) bool {
		if readsAll && q.Keyless && r == (wire.Range{}) {
			return true
		}
		if k, ok := v.Leases.FirstKey(id, r.Lo); !ok || !r.Contains(k) {
			_, hasKeys := v.Leases.FirstKey(id, "")
			return q.Keyless && !hasKeys
		}
		if readsAll {
			return true
		}
		for k := range v.Leases.AllKeys(id) {
			if !readable.has(k) || ctx.Err() != nil {
				return false
			}
		}
		return true
	}
	var all []oneLease
	var ids []int64
	add := func(l lease.Lease) bool {
		if wanted(l.ID) {
			all, ids = append(all, oneLease{ID: l.ID, TTL: l.TTL}), append(ids, l.ID)
		}
		return ctx.Err() == nil
	}
	if q.ID == 0 {
		v.Leases.Each(add)
	} else if l, ok := v.Leases.Get(q.ID); ok {
		add(l)
	}
	for i, left := range s.cfg.Left(ids) {
		all[i].Left = left
	}
	slices.SortFunc(all, func(a, b oneLease) int {
		return cmp.Or(cmp.Compare(a.Left, b.Left), cmp.Compare(a.ID, b.ID))
	})
	return &leases{int64(len(all)), first(all, q.Limit)}
}

// Leases implements inspectpb.InspectServer.
func (s *Server) Leases(
	ctx context.Context, q *inspectpb.LeasesRequest,
) (*inspectpb.LeasesPage, error) {
	_, root, err := s.caller(ctx)
	if err != nil {
		return nil, err
	}
	r := rangeOf(q.Key, q.RangeEnd)
	ask := &leasesOf{ID: q.Id, Range: spanOf(r), Limit: atMost(q.Limit, usualLeases, mostLeases)}
	// A lease without keys says nothing about keys, so only administrators may see it.
	ask.Keyless = root && r == (wire.Range{})
	if ask.Readable, err = s.readableSpans(ctx, wire.Range{}); err == wire.ErrPermissionDenied {
		return &inspectpb.LeasesPage{}, nil
	} else if err != nil {
		return nil, err
	}
	found, err := leasesQuestion.askLeader(ctx, s, ask)
	if err != nil {
		return nil, err
	}
	page := &inspectpb.LeasesPage{Count: found.Count}
	v := s.member.View()
	var ids []int64
	names, readable := 0, parted(ask.Readable)
	for _, l := range found.First {
		one := &inspectpb.Lease{Id: l.ID, Ttl: l.TTL, Left: l.Left.Milliseconds()}
		for k := range v.Leases.AllKeys(l.ID) {
			if err := ctx.Err(); err != nil {
				return nil, status.FromContextError(err).Err()
			}
			if !readable.has(k) {
				continue // the leader has checked the keys of the lease at another moment
			}
			if one.KeyCount++; one.KeyCount > mostKeys {
				continue
			}
			if names += len(k); names <= maxNames {
				one.Keys = append(one.Keys, []byte(k))
			}
		}
		ids = append(ids, l.ID)
		page.Leases = append(page.Leases, one)
	}
	if !root || len(ids) == 0 {
		return page, nil
	}
	owners := s.ownersOf(ctx, ids)
	for _, l := range page.Leases {
		l.Owner = owners[l.Id]
	}
	return page, nil
}

// ownersOf asks all members who has renewed leases.
func (s *Server) ownersOf(ctx context.Context, ids []int64) map[int64]string {
	owners := map[int64]string{}
	for _, a := range ownersQuestion.askAll(ctx, s, &ids) {
		if a.answer == nil {
			continue
		}
		for id, c := range *a.answer {
			switch {
			case c == nil:
			case c.User == "":
				owners[id] = c.Address
			default:
				owners[id] = c.User + ", " + c.Address
			}
		}
	}
	return owners
}

// askLeader asks the leader for leases. Without a leader this member answers: then no lease ends.
func (x question[Q, A]) askLeader(ctx context.Context, s *Server, q *Q) (*A, error) {
	leader, ok := s.member.View().Cluster.Member(s.member.Leader())
	if !ok {
		leader = cluster.Member{ID: s.member.MemberID()}
	}
	ctx, cancel := context.WithTimeout(ctx, askWithin)
	defer cancel()
	return x.ask(ctx, s, leader, q)
}
