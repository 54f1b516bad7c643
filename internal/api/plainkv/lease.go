package plainkv

import (
	"context"

	pb "go.etcd.io/etcd/api/v3/etcdserverpb"

	"github.com/cairn-kv/cairn/internal/wire"
	"github.com/cairn-kv/cairn/internal/wire/keylease"
)

// grantLease creates the lease of a PUT with a ttl.
func (x *exchange) grantLease() (int64, error) {
	lease, err := keylease.Grant(x.key, x.ttlSeconds,
		func(q *pb.LeaseGrantRequest) (*pb.LeaseGrantResponse, error) {
			r := &pb.LeaseGrantResponse{}
			return r, x.call(pb.Lease_LeaseGrant_FullMethodName, q, r, 0, nil)
		})
	return lease.GetID(), err
}

// revoke ends a lease without keys, also if the client has left. If that fails, it still expires.
func (x *exchange) revoke(lease int64) {
	x.ctx = context.WithoutCancel(x.ctx)
	_ = x.call(pb.Lease_LeaseRevoke_FullMethodName, &pb.LeaseRevokeRequest{ID: lease},
		&pb.LeaseRevokeResponse{}, 0, nil)
}

// settle follows a put of the key at a revision. It revokes the lease that an earlier PUT has
// made for the key, and reports whether the put has created the key.
//
// It reads the state, because a call would need the permission to read, which a sender of
// heartbeats may lack. That sender learns only what a DELETE tells, too.
func (x *exchange) settle(revision int64) (created bool) {
	view := x.handler.View()
	before, err := view.KV.WithUnremoved().Range(&wire.RangeRequest{Key: []byte(x.key),
		Revision: revision - 1, KeysOnly: true})
	switch {
	case err != nil: // a compaction was faster
		return false
	case len(before.KVs) == 0:
		return true
	}
	lease := before.KVs[0].LeaseID()
	_, exists := view.Leases.Get(lease)
	_, hasKeys := view.Leases.FirstKey(lease, "")
	if exists && !hasKeys && keylease.IsOf(lease, x.key) {
		x.revoke(lease)
	}
	return false
}
