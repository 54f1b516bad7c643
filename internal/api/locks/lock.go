package locks

import (
	"context"
	"errors"

	pb "go.etcd.io/etcd/api/v3/etcdserverpb"
	"go.etcd.io/etcd/api/v3/mvccpb"

	"github.com/cairn-kv/cairn/internal/wire"
)

const deleted = mvccpb.DELETE

var errSessionExpired = errors.New("mutex: session is expired")

// Lock answers when the client holds the lock, with the key that stands for it.
func (s *Service) Lock(ctx context.Context, body []byte) (*wire.Frame, error) {
	var name []byte
	var lease int64
	d := wire.Decoder{Bytes: wire.ByteFields{1: &name}, Ints: wire.IntFields{2: &lease}}
	if !d.Decode(body) {
		return nil, wire.Malformed()
	}
	if err := s.ChargeWrite(ctx, string(name)+"/"); err != nil {
		return nil, err
	}
	lease, err := s.Session(ctx, lease)
	if err != nil {
		return nil, stripCode(err)
	}
	key := claim(name, lease)
	h, err := s.acquire(ctx, name, key, lease)
	if err != nil {
		return nil, stripCode(err)
	}
	return reply(h, key)
}

func (s *Service) acquire(ctx context.Context, name, key []byte, lease int64) (
	*pb.ResponseHeader, error) {
	owner := getOp(first(name))
	txn, err := s.Txn(ctx, &pb.TxnRequest{
		Compare: []*pb.Compare{unchanged(key, 0)},
		Success: []*pb.RequestOp{putOp(key, nil, lease), owner},
		Failure: []*pb.RequestOp{getOp(&pb.RangeRequest{Key: key}), owner},
	})
	if err != nil {
		return nil, err
	}
	mine := txn.Header.Revision
	if !txn.Succeeded {
		mine = txn.Responses[0].GetResponseRange().Kvs[0].CreateRevision
	}
	if kvs := txn.Responses[1].GetResponseRange().Kvs; len(kvs) == 0 ||
		kvs[0].CreateRevision == mine {
		// A client that has gone away does not get a new lock. A lock that its lease held before
		// stays.
		if err := ctx.Err(); err != nil && txn.Succeeded {
			s.removeClaim(ctx, key, mine)
			return nil, err
		}
		return txn.Header, nil
	}
	err = s.awaitTurn(ctx, name, mine)
	var own *pb.RangeResponse
	if err == nil {
		own, err = s.Get(ctx, &pb.RangeRequest{Key: key})
	}
	if err == nil {
		err = ctx.Err()
	}
	if err != nil {
		s.removeClaim(ctx, key, mine)
		return nil, err
	}
	if len(own.Kvs) == 0 || own.Kvs[0].CreateRevision != mine {
		return nil, errSessionExpired // the lease ended while it waited
	}
	return own.Header, nil
}

func (s *Service) Unlock(ctx context.Context, body []byte) (*wire.Frame, error) {
	var key []byte
	d := wire.Decoder{Bytes: wire.ByteFields{1: &key}}
	if !d.Decode(body) {
		return nil, wire.Malformed()
	}
	if err := s.ChargeRelease(ctx, key); err != nil {
		return nil, err
	}
	h, err := s.Remove(ctx, key)
	if err != nil {
		return nil, stripCode(err)
	}
	return reply(h, nil)
}
