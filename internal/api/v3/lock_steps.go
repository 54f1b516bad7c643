package v3

import (
	"bytes"
	"cmp"
	"context"
	"errors"
	"strconv"

	pb "go.etcd.io/etcd/api/v3/etcdserverpb"
	"google.golang.org/grpc"
	"google.golang.org/protobuf/proto"

	"github.com/cairn-kv/cairn/internal/api/access"
	"github.com/cairn-kv/cairn/internal/api/locks"
	"github.com/cairn-kv/cairn/internal/state/auth"
	"github.com/cairn-kv/cairn/internal/watch"
	"github.com/cairn-kv/cairn/internal/wire"
)

// lockSteps implements locks.Client with the handlers of the other services.
type lockSteps struct {
	*service
	kv    *kvServer
	lease *leaseServer
}

func registerLocks(to grpc.ServiceRegistrar, c *service, leases Leases) {
	step := *c
	step.unlimited = true
	s := locks.New(&lockSteps{c, &kvServer{&step}, &leaseServer{service: &step, Leases: leases}})
	method := func(name string, h rawHandler) grpc.MethodDesc {
		return unary(name, func(ctx context.Context, req any) (any, error) {
			c.access.StayLoggedIn(ctx)
			return h.unary(ctx, req)
		})
	}
	to.RegisterService(serviceOf("v3lockpb.Lock",
		method(access.LockMethod, s.Lock), method(access.UnlockMethod, s.Unlock)), s)
	observe := func(st grpc.ServerStream) error {
		req := new(raw)
		if err := st.RecvMsg(req); err != nil {
			return err
		}
		c.access.StayLoggedIn(st.Context())
		return s.Observe(st, req.b)
	}
	election := serviceOf("v3electionpb.Election",
		method(access.CampaignMethod, s.Campaign), method(access.ProclaimMethod, s.Proclaim),
		method(access.LeaderMethod, s.Leader), method(access.ResignMethod, s.Resign))
	to.RegisterService(withStream(election, "Observe", oneRequest, observe), s)
}

// ChargeWrite charges the limits of operations per second for one write, ChargeRead for one read.
// Callers without the permission are not charged: the steps of the call reject them, and they must
// not use up the limits of other users.
func (r *lockSteps) ChargeWrite(ctx context.Context, key string) error {
	return r.charge(ctx, auth.Write(wire.One(key)))
}

func (r *lockSteps) ChargeRead(ctx context.Context, name []byte) error {
	return r.charge(ctx, auth.Read(wire.One(string(name)+"/")))
}

func (r *lockSteps) charge(ctx context.Context, n auth.Need) error {
	if r.View().Limits == nil && r.cfg.Samples == nil {
		return nil
	}
	if id, err := r.access.Identify(ctx); err != nil || r.View().Auth.Allow(id, n) != nil {
		return nil
	}
	of := access.Reads
	if n.Write {
		of = access.Writes
	}
	return r.allow(ctx, of, func(c *access.Cost) {
		if n.Write {
			c.Write(n.Range)
		} else {
			c.Read(n.Range)
		}
	})
}

// ChargeRelease charges for a call that deletes a key, unless it releases a lock or a leadership:
// that is free, so that it is never rejected. The key of a lock ends with the ID of its lease. A
// key that does not exist was released before, or this member has not applied it yet.
func (r *lockSteps) ChargeRelease(ctx context.Context, key []byte) error {
	lease, err := strconv.ParseInt(string(key[bytes.LastIndexByte(key, '/')+1:]), 16, 64)
	if kv := r.View().KV.Get(string(key)); err == nil &&
		(kv == "" || kv.LeaseID() == lease && lease != 0) {
		return nil
	}
	return r.ChargeWrite(ctx, string(key))
}

// sessionSeconds is the TTL of the lease that a call without a lease gets. The client has to
// renew it.
const sessionSeconds = 60

func (r *lockSteps) Session(ctx context.Context, lease int64) (int64, error) {
	if lease != 0 {
		return lease, nil
	}
	if err := r.access.Check(ctx,
		access.Methods[pb.Lease_LeaseGrant_FullMethodName].Permission); err != nil {
		return 0, err
	}
	l, err := r.lease.LeaseGrant(ctx, &pb.LeaseGrantRequest{TTL: sessionSeconds})
	return l.GetID(), err
}

// call passes a request to a handler that takes and returns encoded messages.
func call(ctx context.Context, h rawHandler, q, a proto.Message) error {
	body, err := proto.Marshal(q)
	if err != nil {
		return err
	}
	f, err := h(ctx, body)
	if err != nil {
		return err
	}
	return proto.Unmarshal(f.AppendTo(make([]byte, 0, f.Size)), a)
}

func (r *lockSteps) Get(ctx context.Context, q *pb.RangeRequest) (*pb.RangeResponse, error) {
	a := new(pb.RangeResponse)
	for {
		users := r.View().Auth
		err := call(ctx, r.kv.rangeKeys, q, a)
		// A change of any user outdates an identity, also in the middle of a read.
		if !errors.Is(err, wire.ErrAuthOldRevision) || users == r.View().Auth {
			return a, err
		}
	}
}

func (r *lockSteps) Txn(ctx context.Context, q *pb.TxnRequest) (*pb.TxnResponse, error) {
	a := new(pb.TxnResponse)
	return a, call(ctx, waiting(r.kv.txn), q, a)
}

func (r *lockSteps) Remove(ctx context.Context, key []byte) (*pb.ResponseHeader, error) {
	a := new(pb.DeleteRangeResponse)
	err := call(ctx, waiting(r.kv.deleteRange), &pb.DeleteRangeRequest{Key: key}, a)
	return a.Header, err
}

var errSeen = errors.New("seen")

// WatchRange watches a range from a revision on until seen returns true or an error. It also
// returns nil if the revision was compacted: the caller then reads the range again. seen runs on
// the goroutine of the caller.
func (r *lockSteps) WatchRange(ctx context.Context, q *pb.RangeRequest, from int64,
	seen func(*pb.WatchResponse) (bool, error)) error {
	ctx, cancel := context.WithCancel(ctx)
	defer cancel()
	var permit *access.Permit
	w := r.history.Hub().NewStream(watch.Config{
		ClusterID: uint64(r.ClusterID()), MemberID: uint64(r.MemberID()),
		Term:             func() uint64 { return r.View().Term },
		ProgressInterval: r.cfg.ProgressInterval,
		Memory:           r.cfg.Memory,
		Send: func(f *wire.Frame) error {
			if err := permit.Check(); err != nil {
				return err
			}
			var resp pb.WatchResponse
			if err := proto.Unmarshal(bytes.Join(f.Bufs, nil), &resp); err != nil {
				return err
			}
			done, err := seen(&resp)
			if err == nil && (done || resp.Canceled) {
				return errSeen
			}
			return err
		},
	})
	keys := wire.ParseRange(q.Key, q.RangeEnd)
	permit = r.access.NewPermit(ctx, w.Ranges, cancel)
	refused := permit.Admit(keys)
	if refused == nil {
		w.Create(watch.Create{Range: keys, StartRevision: from})
	} else {
		cancel() // Run only removes the stream
	}
	err := w.Run(ctx)
	if err = cmp.Or(refused, permit.Close(), err); err != errSeen {
		return err
	}
	return nil
}
