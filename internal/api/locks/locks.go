// Package locks has etcd's lock service and election service. They use only calls that any client
// could make, and store only ordinary keys: the name of the lock, a slash, and the lease of the
// client that holds the lock or waits for it (v3-grpc.md section 18).
package locks

import (
	"bytes"
	"context"
	"errors"
	"time"

	pb "go.etcd.io/etcd/api/v3/etcdserverpb"
	"google.golang.org/grpc/codes"
	"google.golang.org/grpc/status"
	"google.golang.org/protobuf/encoding/protowire"
	"google.golang.org/protobuf/proto"

	"github.com/cairn-kv/cairn/internal/base/clock"
	"github.com/cairn-kv/cairn/internal/wire"
)

// Client makes the steps of a call, with the permissions of its caller.
type Client interface {
	Get(context.Context, *pb.RangeRequest) (*pb.RangeResponse, error)
	Txn(context.Context, *pb.TxnRequest) (*pb.TxnResponse, error)
	Remove(ctx context.Context, key []byte) (*pb.ResponseHeader, error)
	// WatchRange watches until seen returns true or an error, or the revision is compacted.
	WatchRange(ctx context.Context, q *pb.RangeRequest, from int64,
		seen func(*pb.WatchResponse) (bool, error)) error
	// Session returns the lease, or a new one if that is 0.
	Session(ctx context.Context, lease int64) (int64, error)
	RequestTimeout() time.Duration

	// The limits of operations per second count a whole call, and not its steps.
	ChargeRead(ctx context.Context, name []byte) error
	ChargeWrite(ctx context.Context, key string) error
	ChargeRelease(ctx context.Context, key []byte) error
}

// Service has the methods of both services. They take encoded requests.
type Service struct {
	Client
	final finalWrites
}

// New returns the services.
func New(c Client) *Service { return &Service{Client: c} }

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

// retryPause is the time between two attempts of getPatiently.
const retryPause = 100 * time.Millisecond

// getPatiently is Get for a call that waits. It outlasts an outage, because a call that failed then
// could not delete its key, and would block all others.
func (r *Service) getPatiently(ctx context.Context, q *pb.RangeRequest) (*pb.RangeResponse, error) {
	for {
		got, err := r.Get(ctx, q)
		code := status.Code(err)
		if code != codes.Unavailable && code != codes.DeadlineExceeded || err == wire.ErrStopped {
			return got, err
		}
		if err := clock.Sleep(ctx, retryPause); err != nil {
			return nil, err
		}
	}
}

// awaitTurn waits until all keys below name/ that were created before rev are gone.
func (r *Service) awaitTurn(ctx context.Context, name []byte, rev int64) error {
	for {
		q := below(name)
		q.SortOrder, q.SortTarget, q.Limit, q.MaxCreateRevision,
			q.KeysOnly = pb.RangeRequest_DESCEND, pb.RangeRequest_CREATE, 1, rev-1, true
		last, err := r.getPatiently(ctx, q)
		if err != nil || len(last.Kvs) == 0 {
			return err
		}
		key := &pb.RangeRequest{Key: last.Kvs[0].Key}
		err = r.WatchRange(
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

// stripCode returns the error of a step as clients of these services know it. In etcd, a client
// inside the server takes the steps. It turns the errors of the catalogue into errors of its own,
// which have the same text and no code.
func stripCode(err error) error {
	var known *wire.Error
	switch {
	case err == nil:
		return nil
	case errors.Is(err, wire.ErrTooManyRequests):
		return err // it has no code, and its gate is counted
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
