package plainkv

import (
	"context"
	"errors"
	"io"
	"net/http"

	pb "go.etcd.io/etcd/api/v3/etcdserverpb"
	"google.golang.org/grpc/codes"
	"google.golang.org/grpc/status"

	"github.com/cairn-kv/cairn/internal/wire"
)

func (x *exchange) put(body io.Reader) error {
	value, err := io.ReadAll(body)
	if _, tooLarge := errors.AsType[*http.MaxBytesError](err); tooLarge {
		return wire.ErrRequestTooLarge
	}
	if err != nil {
		return refusal{http.StatusBadRequest, "the value has not arrived whole: " + err.Error()}
	}

	put := &pb.PutRequest{Key: []byte(x.key), Value: value}
	if x.ttlSeconds > 0 {
		// A client that leaves between the calls must not leave a lease without a key.
		x.ctx = context.WithoutCancel(x.ctx)
		if put.Lease, err = x.grantLease(); err != nil {
			return err
		}
	}

	revision, err := x.putIfUnchanged(put)
	if err != nil {
		if put.Lease != 0 && hadNoEffect(err) {
			x.revoke(put.Lease)
		}
		return err
	}
	code := http.StatusNoContent
	if created := x.settle(revision); created {
		code = http.StatusCreated
	}
	x.w.Header().Set("ETag", etag(revision))
	x.w.WriteHeader(code)
	return nil
}

// hadNoEffect is false for a timeout. The key may have the lease then, and would go with it.
func hadNoEffect(err error) bool {
	switch status.Code(err) {
	case codes.InvalidArgument, codes.PermissionDenied, codes.ResourceExhausted:
		return true
	}
	return errors.Is(err, errChanged)
}

// putIfUnchanged uses a transaction only for conditions, so the audit log shows a put as a put.
func (x *exchange) putIfUnchanged(put *pb.PutRequest) (revision int64, _ error) {
	if x.compares(0) == nil {
		r := &pb.PutResponse{}
		err := x.call(pb.KV_Put_FullMethodName, put, r, 0, nil)
		return r.GetHeader().GetRevision(), err
	}
	r, err := x.transact(&pb.RequestOp{Request: &pb.RequestOp_RequestPut{RequestPut: put}})
	return r.GetHeader().GetRevision(), err
}

func (x *exchange) transact(op *pb.RequestOp) (*pb.TxnResponse, error) {
	var seen int64
	if len(x.ifMatch.revisions) > 1 {
		now, err := x.probe()
		if err != nil {
			return nil, err
		}
		seen = modRevision(now)
	}
	r := &pb.TxnResponse{}
	txn := &pb.TxnRequest{Compare: x.compares(seen), Success: []*pb.RequestOp{op}}
	err := x.call(pb.KV_Txn_FullMethodName, txn, r, 0, nil)
	if err == nil && !r.Succeeded {
		return nil, errChanged
	}
	return r, err
}

func (x *exchange) remove() error {
	deleted, err := x.removeIfUnchanged(&pb.DeleteRangeRequest{Key: []byte(x.key)})
	switch {
	case err != nil:
		return err
	case deleted == 0:
		return errNotFound
	}
	// The lease of a ttl stays until it expires: an undo can bring the key back only with it.
	x.w.WriteHeader(http.StatusNoContent)
	return nil
}

func (x *exchange) removeIfUnchanged(q *pb.DeleteRangeRequest) (deleted int64, _ error) {
	if x.compares(0) == nil {
		r := &pb.DeleteRangeResponse{}
		err := x.call(pb.KV_DeleteRange_FullMethodName, q, r, 0, nil)
		return r.GetDeleted(), err
	}
	r, err := x.transact(&pb.RequestOp{
		Request: &pb.RequestOp_RequestDeleteRange{RequestDeleteRange: q}})
	if err != nil {
		return 0, err
	}
	return r.Responses[0].GetResponseDeleteRange().GetDeleted(), nil
}
