package v3

import (
	"context"
	"io"
	"slices"
	"time"

	pb "go.etcd.io/etcd/api/v3/etcdserverpb"
	"google.golang.org/grpc"
	"google.golang.org/grpc/status"

	"github.com/cairn-kv/cairn/internal/api/access"
	"github.com/cairn-kv/cairn/internal/api/rpc"
	"github.com/cairn-kv/cairn/internal/state/auth"
	"github.com/cairn-kv/cairn/internal/state/lease"
	"github.com/cairn-kv/cairn/internal/state/machine"
	"github.com/cairn-kv/cairn/internal/wire"
)

type leaseServer struct {
	pb.UnimplementedLeaseServer
	*service
}

func (s *leaseServer) LeaseGrant(
	ctx context.Context,
	q *pb.LeaseGrantRequest,
) (*pb.LeaseGrantResponse, error) {
	if err := s.allow(ctx, access.Writes, (*access.Cost).WriteLease); err != nil {
		return nil, err
	}
	if err := s.CheckSpace(ctx, leaseCost); err != nil {
		return nil, err
	}
	picked := q.ID == 0
	for {
		if picked {
			q.ID = s.NewLeaseID()
		}
		res, err := s.proposeMessage(ctx, wire.KindLeaseGrant, q)
		if err == wire.ErrLeaseExist && picked {
			continue
		}
		if err != nil {
			return nil, err
		}
		if s.cfg.Owners != nil {
			who := s.access.CallerOf(ctx)
			s.cfg.Owners.Note(res.Lease.ID, &who)
		}
		return &pb.LeaseGrantResponse{
			Header: s.message(res.Rev),
			ID:     res.Lease.ID,
			TTL:    res.Lease.TTL,
		}, nil
	}
}

func (s *leaseServer) LeaseRevoke(
	ctx context.Context,
	q *pb.LeaseRevokeRequest,
) (*pb.LeaseRevokeResponse, error) {
	if err := s.access.Authorize(ctx, func(v *machine.View, id auth.Identity) error {
		if err := v.Auth.Known(id); err != nil {
			return err
		}
		return v.Auth.Allow(id, machine.LeaseNeeds(nil, v.Leases, q.ID, true)...)
	}); err != nil {
		return nil, err
	}
	res, err := s.proposeMessage(ctx, wire.KindLeaseRevoke, q)
	if err != nil {
		return nil, err
	}
	return &pb.LeaseRevokeResponse{Header: s.message(res.Rev)}, nil
}

// keepAlive answers the requests in order. It returns when the context of the call ends, also while
// it waits for the next request.
func (s *leaseServer) keepAlive(st grpc.ServerStream) error {
	ctx := st.Context()
	req, from := new(raw), s.access.CallerOf(ctx)
	select {
	case err := <-rpc.EachRequest(st, func() error { return s.renewNext(st, req, &from) }):
		if err == io.EOF {
			return nil
		}
		return err
	case <-ctx.Done():
		return status.FromContextError(ctx.Err()).Err()
	}
}

// renewNext answers one request. The header of the response has the state before the renewal.
func (s *leaseServer) renewNext(st grpc.ServerStream, req *raw, from *access.Caller) error {
	if err := st.RecvMsg(req); err != nil {
		return err
	}
	id, ok := wire.ParseLeaseID(req.b)
	if !ok {
		return wire.Malformed()
	}
	ctx := st.Context()
	who, err := s.access.Identify(ctx)
	if err != nil {
		return err
	}
	v := s.View()
	if v.Auth.Enabled {
		if err := v.Auth.Known(who); err != nil {
			return err
		}
		if err := v.Auth.Allow(who, machine.LeaseNeeds(nil, v.Leases, id, true)...); err != nil {
			return err
		}
	}
	h := s.header(v, v.KV.Rev())
	ttl, err := s.Renew(ctx, id) // it waits no longer than a request may
	if err != nil {
		return err
	}
	if ttl > 0 && s.cfg.Owners != nil {
		s.cfg.Owners.Note(id, from)
	}
	b := wire.NewBuilder(64)
	appendHeader(b, h)
	b.Uint(2, uint64(id))
	b.Uint(3, uint64(ttl))
	return st.SendMsg(b.Frame())
}

func (s *leaseServer) LeaseTimeToLive(
	ctx context.Context,
	q *pb.LeaseTimeToLiveRequest,
) (*pb.LeaseTimeToLiveResponse, error) {
	r, v, err := LeaseTimeToLive(ctx, s.Backend, q)
	if err == nil && v.Auth.Enabled && q.Keys {
		var id auth.Identity
		if id, err = s.access.Identify(ctx); err == nil {
			err = v.Auth.Allow(id, machine.LeaseNeeds(nil, v.Leases, q.ID, false)...)
		}
	}
	if err != nil {
		return nil, err
	}
	return r, nil
}

// LeaseTimeToLive returns the time to live of a lease without a check of permissions. It also
// returns the state that the response comes from, so that the caller can check them.
func LeaseTimeToLive(
	ctx context.Context, b Backend, q *pb.LeaseTimeToLiveRequest,
) (*pb.LeaseTimeToLiveResponse, *machine.View, error) {
	if err := b.Read(ctx); err != nil {
		return nil, nil, err
	}
	left, known, err := b.Remaining(ctx, q.ID)
	if err != nil {
		return nil, nil, err
	}
	v := b.View()
	l, there := v.Leases.Get(q.ID)
	if !known || !there {
		return &pb.LeaseTimeToLiveResponse{Header: message(b, 0), ID: q.ID, TTL: -1}, v, nil
	}
	r := &pb.LeaseTimeToLiveResponse{
		Header:     message(b, 0),
		ID:         q.ID,
		TTL:        int64(left / time.Second),
		GrantedTTL: l.TTL,
	}
	if q.Keys {
		for _, k := range v.Leases.Keys(q.ID) {
			r.Keys = append(r.Keys, []byte(k))
		}
	}
	return r, v, nil
}

func (s *leaseServer) LeaseLeases(
	ctx context.Context,
	_ *pb.LeaseLeasesRequest,
) (*pb.LeaseLeasesResponse, error) {
	v := s.View()
	if err := s.mayListLeases(ctx, v); err != nil {
		return nil, err
	}
	r := &pb.LeaseLeasesResponse{Header: s.message(0)}
	for _, id := range s.byRemaining(ctx, v) {
		r.Leases = append(r.Leases, &pb.LeaseStatus{ID: id})
	}
	return r, nil
}

// mayListLeases returns an error unless the caller may read all keys of all leases.
func (s *leaseServer) mayListLeases(ctx context.Context, v *machine.View) error {
	id, err := s.access.Identify(ctx)
	if err != nil || !v.Auth.Enabled {
		return err
	}
	if err := v.Auth.Known(id); err != nil {
		return err
	}
	var needs []auth.Need
	v.Leases.Each(func(l lease.Lease) bool {
		needs = machine.LeaseNeeds(needs, v.Leases, l.ID, false)
		return true
	})
	return v.Auth.Allow(id, needs...)
}

// byRemaining lists the leases. On the leader, which knows their deadlines, the lease that ends
// first comes first.
func (s *leaseServer) byRemaining(ctx context.Context, v *machine.View) []int64 {
	type row struct {
		id   int64
		left time.Duration
	}
	var rows []row
	v.Leases.Each(func(l lease.Lease) bool {
		r := row{id: l.ID}
		if s.IsLeader() {
			r.left, _, _ = s.Remaining(ctx, l.ID)
		}
		rows = append(rows, r)
		return ctx.Err() == nil
	})
	slices.SortStableFunc(rows, func(a, b row) int { return int(max(-1, min(1, a.left-b.left))) })
	ids := make([]int64, len(rows))
	for i, r := range rows {
		ids[i] = r.id
	}
	return ids
}
