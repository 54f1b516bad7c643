package v3

import (
	"bytes"
	"context"
	"errors"
	"strconv"

	pb "go.etcd.io/etcd/api/v3/etcdserverpb"
	"google.golang.org/grpc/codes"
	"google.golang.org/grpc/status"
	"google.golang.org/protobuf/encoding/protowire"
	"google.golang.org/protobuf/proto"

	"github.com/cairn-kv/cairn/internal/api/access"
	"github.com/cairn-kv/cairn/internal/state/auth"
	"github.com/cairn-kv/cairn/internal/watch"
	"github.com/cairn-kv/cairn/internal/wire"
)

// concurrency is what the lock service and the election service share. They use only calls that
// any client could make, and store only ordinary keys: the name of the lock, a slash, and the
// lease of the client that holds the lock or waits for it (v3-grpc.md section 18).
type concurrency struct {
	*service
	kv    *kvServer
	lease *leaseServer
}

// chargeWrite charges the limits of operations per second for one write, chargeRead for one read.
// Callers without the permission are not charged: the steps of the call reject them, and they must
// not use up the limits of other users.
func (r *concurrency) chargeWrite(ctx context.Context, key string) error {
	return r.charge(ctx, auth.Write(wire.One(key)))
}

func (r *concurrency) chargeRead(ctx context.Context, name []byte) error {
	return r.charge(ctx, auth.Read(wire.One(string(name)+"/")))
}

func (r *concurrency) charge(ctx context.Context, n auth.Need) error {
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

// chargeRelease charges for a call that deletes a key, unless it releases a lock or a leadership:
// that is free, so that it is never rejected. The key of a lock ends with the ID of its lease. A
// key that does not exist was released before, or this member has not applied it yet.
func (r *concurrency) chargeRelease(ctx context.Context, key []byte) error {
	lease, err := strconv.ParseInt(string(key[bytes.LastIndexByte(key, '/')+1:]), 16, 64)
	if kv := r.View().KV.Get(string(key)); err == nil &&
		(kv == "" || kv.LeaseID() == lease && lease != 0) {
		return nil
	}
	return r.chargeWrite(ctx, string(key))
}

// sessionSeconds is the TTL of the lease that a call without a lease gets. The client has to
// renew it.
const sessionSeconds = 60

func (r *concurrency) session(ctx context.Context, lease int64) (int64, error) {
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

func claim(name []byte, lease int64) []byte {
	return strconv.AppendInt(append(bytes.Clone(name), '/'), lease, 16)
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

func (r *concurrency) get(ctx context.Context, q *pb.RangeRequest) (*pb.RangeResponse, error) {
	a := new(pb.RangeResponse)
	return a, call(ctx, r.kv.rangeKeys, q, a)
}

func (r *concurrency) txn(ctx context.Context, q *pb.TxnRequest) (*pb.TxnResponse, error) {
	a := new(pb.TxnResponse)
	return a, call(ctx, waiting(r.kv.txn), q, a)
}

func (r *concurrency) remove(ctx context.Context, key []byte) (*pb.ResponseHeader, error) {
	a := new(pb.DeleteRangeResponse)
	err := call(ctx, waiting(r.kv.deleteRange), &pb.DeleteRangeRequest{Key: key}, a)
	return a.Header, err
}

// removeClaim removes the key of a call that failed or has ended. If that fails, the key is
// deleted with its lease.
func (r *concurrency) removeClaim(ctx context.Context, key []byte, createRev int64) {
	ctx, cancel := context.WithTimeout(context.WithoutCancel(ctx), r.RequestTimeout())
	defer cancel()
	_, _ = r.txn(
		ctx,
		&pb.TxnRequest{
			Compare: []*pb.Compare{unchanged(key, createRev)},
			Success: []*pb.RequestOp{deleteOp(key)},
		},
	)
}

// first returns the request for the oldest key below name/: its owner holds the lock.
func first(name []byte) *pb.RangeRequest {
	q := below(name)
	q.SortOrder, q.SortTarget, q.Limit = pb.RangeRequest_ASCEND, pb.RangeRequest_CREATE, 1
	return q
}

func below(name []byte) *pb.RangeRequest {
	key := append(bytes.Clone(name), '/')
	end := bytes.Clone(key)
	end[len(end)-1]++
	return &pb.RangeRequest{Key: key, RangeEnd: end}
}

// unchanged compares the revision in which a key was created. 0 stands for a key that does not
// exist.
func unchanged(key []byte, createRev int64) *pb.Compare {
	return &pb.Compare{
		Key:         key,
		Target:      pb.Compare_CREATE,
		Result:      pb.Compare_EQUAL,
		TargetUnion: &pb.Compare_CreateRevision{CreateRevision: createRev},
	}
}

func putOp(key, value []byte, lease int64) *pb.RequestOp {
	return &pb.RequestOp{
		Request: &pb.RequestOp_RequestPut{
			RequestPut: &pb.PutRequest{Key: key, Value: value, Lease: lease},
		},
	}
}

func deleteOp(key []byte) *pb.RequestOp {
	return &pb.RequestOp{
		Request: &pb.RequestOp_RequestDeleteRange{
			RequestDeleteRange: &pb.DeleteRangeRequest{Key: key},
		},
	}
}

func getOp(q *pb.RangeRequest) *pb.RequestOp {
	return &pb.RequestOp{Request: &pb.RequestOp_RequestRange{RequestRange: q}}
}

// awaitTurn waits until all keys below name/ that were created before rev are gone.
func (r *concurrency) awaitTurn(ctx context.Context, name []byte, rev int64) error {
	for {
		q := below(name)
		q.SortOrder, q.SortTarget, q.Limit, q.MaxCreateRevision,
			q.KeysOnly = pb.RangeRequest_DESCEND, pb.RangeRequest_CREATE, 1, rev-1, true
		last, err := r.get(ctx, q)
		if err != nil || len(last.Kvs) == 0 {
			return err
		}
		key := &pb.RangeRequest{Key: last.Kvs[0].Key}
		err = r.watchRange(
			ctx,
			key,
			last.Header.Revision+1,
			func(resp *pb.WatchResponse) (bool, error) {
				for _, ev := range resp.Events {
					if ev.Type == deleted {
						return true, nil
					}
				}
				return false, nil
			},
		)
		if err != nil {
			return err
		}
	}
}

var errSeen = errors.New("seen")

// watchRange watches a range from a revision on until seen returns true or an error. It also
// returns nil if the revision was compacted: the caller then reads the range again. seen runs on
// the goroutine of the caller.
func (r *concurrency) watchRange(ctx context.Context, q *pb.RangeRequest, from int64,
	seen func(*pb.WatchResponse) (bool, error)) error {
	w := r.history.Hub().NewStream(watch.Config{
		ClusterID: uint64(r.ClusterID()), MemberID: uint64(r.MemberID()),
		Term:             func() uint64 { return r.View().Term },
		ProgressInterval: r.cfg.ProgressInterval,
		Send: func(f *wire.Frame) error {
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
	w.Create(watch.Create{Range: wire.ParseRange(q.Key, q.RangeEnd), StartRevision: from})
	if err := w.Run(ctx); err != errSeen {
		return err
	}
	return nil
}

// stripCode returns the error of a step as clients of these services know it. In etcd, a client
// inside the server takes the steps. It turns the errors of the catalogue into errors of its own,
// which have the same text and no code.
func stripCode(err error) error {
	var known *wire.Error
	switch {
	case err == nil:
		return nil
	case errors.Is(err, context.Canceled), errors.Is(err, context.DeadlineExceeded):
		return status.FromContextError(err).Err()
	case errors.As(err, &known), !isStatus(err):
		return status.Error(codes.Unknown, err.Error())
	}
	return err
}

func isStatus(err error) bool {
	_, ok := status.FromError(err)
	return ok
}

// decoder reads the fields of a message by number. As in protobuf, the last of several fields
// with one number counts, and fields of another type than expected are ignored.
type decoder struct {
	bytes map[protowire.Number]*[]byte
	ints  map[protowire.Number]*int64
	// sub decodes fields that are messages. Several messages with one number are merged.
	sub map[protowire.Number]func([]byte) bool
}

func (d *decoder) decode(b []byte) bool {
	for len(b) > 0 {
		num, typ, n := protowire.ConsumeTag(b)
		if n < 0 || num > protowire.MaxValidNumber {
			return false
		}
		b = b[n:]
		n = protowire.ConsumeFieldValue(num, typ, b)
		if n < 0 {
			return false
		}
		switch typ {
		case protowire.BytesType:
			data, _ := protowire.ConsumeBytes(b)
			if p := d.bytes[num]; p != nil {
				*p = data
			}
			if sub := d.sub[num]; sub != nil && !sub(data) {
				return false
			}
		case protowire.VarintType:
			v, _ := protowire.ConsumeVarint(b)
			if p := d.ints[num]; p != nil {
				*p = int64(v)
			}
		}
		b = b[n:]
	}
	return true
}

type (
	byteFields = map[protowire.Number]*[]byte
	intFields  = map[protowire.Number]*int64
)

// reply returns a response with a header as field 1. Field 2 is a message or bytes, and is left
// out if second is nil.
func reply(h *pb.ResponseHeader, second []byte) (*wire.Frame, error) {
	head, err := proto.Marshal(h)
	if err != nil {
		return nil, err
	}
	b := protowire.AppendBytes(protowire.AppendTag(nil, 1, protowire.BytesType), head)
	if second != nil {
		b = protowire.AppendBytes(protowire.AppendTag(b, 2, protowire.BytesType), second)
	}
	f := &wire.Frame{}
	f.Add(b)
	return f, nil
}
