package locks

import (
	"bytes"
	"context"
	"errors"
	"strconv"
	"sync/atomic"

	pb "go.etcd.io/etcd/api/v3/etcdserverpb"
	"go.etcd.io/etcd/api/v3/mvccpb"

	"github.com/cairn-kv/cairn/internal/api/access"
)

// All calls with the same name and lease share one key, and they may run on different members. A
// call that fails must not delete the key after another call has succeeded. Two rules ensure that:
//
//   - A call deletes the key only if the last write is its own.
//   - A call succeeds only if no other call can delete the key. In doubt, it writes the key again.

var errKeyLost = errors.New("the key was deleted while the call waited")

// claim is the state of one call of Lock or Campaign.
type claim struct {
	name      []byte
	key       []byte
	lease     int64
	value     []byte
	setsValue bool // the value replaces that of an existing key

	created int64 // create revision of the key, which is its place in the queue
	written int64 // mod revision of the key on which the call relies
	first   bool  // the key was the oldest one at the last write
	removes bool  // a failure deletes the key. A lock that the lease held before stays
}

func claimKey(name []byte, lease int64) []byte {
	return strconv.AppendInt(append(bytes.Clone(name), '/'), lease, 16)
}

// finalWrites has the revisions of recent writes whose calls have succeeded on this member. No call
// deletes such a key, so a holder that calls again needs no write, as in etcd.
type finalWrites [4096]atomic.Int64

func (f *finalWrites) add(rev int64) { f[rev%int64(len(f))].Store(rev) }

func (f *finalWrites) has(rev int64) bool { return f[rev%int64(len(f))].Load() == rev }

// acquire returns when the key of the claim is the oldest one. It returns the headers of its first
// and of its last step.
func (s *Service) acquire(ctx context.Context, c *claim) (began, ended *pb.ResponseHeader,
	err error) {
	began, err = s.enqueue(ctx, c)
	for err == errKeyLost { // an earlier call has just deleted it
		began, err = s.enqueue(ctx, c)
	}
	ended = began
	if err == nil && !c.first {
		ended, err = s.awaitFirst(ctx, c)
	}
	if err == nil && c.removes {
		err = ctx.Err() // a client that has gone away does not get a new lock
	}
	switch {
	case err == nil:
		s.final.add(c.written)
	case c.removes && err != errKeyLost:
		s.removeClaim(ctx, c)
	}
	return began, ended, err
}

// enqueue creates the key, or takes it over from an earlier call.
func (s *Service) enqueue(ctx context.Context, c *claim) (*pb.ResponseHeader, error) {
	txn, err := s.Txn(ctx, &pb.TxnRequest{
		Compare: []*pb.Compare{unchanged(c.key, 0)},
		Success: []*pb.RequestOp{putOp(c.key, c.value, c.lease), c.getOldest()},
		Failure: []*pb.RequestOp{getOp(&pb.RangeRequest{Key: c.key}), c.getOldest()},
	})
	if err != nil {
		return nil, err
	}
	if txn.Succeeded {
		c.created, c.written, c.removes = txn.Header.Revision, txn.Header.Revision, true
		c.first = c.isOldest(txn.Responses[1])
		return txn.Header, nil
	}
	kv := txn.Responses[0].GetResponseRange().Kvs[0]
	c.created = kv.CreateRevision
	c.first = c.isOldest(txn.Responses[1])
	if c.setsValue && !bytes.Equal(kv.Value, c.value) {
		return txn.Header, s.rewrite(ctx, c, putOp(c.key, c.value, c.lease))
	}
	return txn.Header, s.takeOver(ctx, c, kv)
}

// awaitFirst waits until all older keys are gone.
func (s *Service) awaitFirst(ctx context.Context, c *claim) (*pb.ResponseHeader, error) {
	if err := s.awaitTurn(ctx, c.name, c.created); err != nil {
		return nil, err
	}
	own, err := s.getPatiently(ctx, &pb.RangeRequest{Key: c.key, KeysOnly: true})
	if err != nil {
		return nil, err
	}
	if len(own.Kvs) == 0 || own.Kvs[0].CreateRevision != c.created {
		return nil, errKeyLost
	}
	return own.Header, s.takeOver(ctx, c, own.Kvs[0])
}

// takeOver makes sure that no other call can delete the key, whose present state is kv.
func (s *Service) takeOver(ctx context.Context, c *claim, kv *mvccpb.KeyValue) error {
	switch {
	case kv.ModRevision == c.written:
		return nil
	case s.final.has(kv.ModRevision):
		c.written, c.removes = kv.ModRevision, false
		return nil
	}
	touch := &pb.PutRequest{Key: c.key, IgnoreValue: true, IgnoreLease: true}
	return s.rewrite(ctx, c, &pb.RequestOp{Request: &pb.RequestOp_RequestPut{RequestPut: touch}})
}

// rewrite writes the existing key, which keeps its place in the queue.
func (s *Service) rewrite(ctx context.Context, c *claim, put *pb.RequestOp) error {
	if err := ctx.Err(); err != nil {
		return err // this is the old call, and it has arrived after its retry
	}
	txn, err := s.Txn(ctx, &pb.TxnRequest{
		Compare: []*pb.Compare{unchanged(c.key, c.created)},
		Success: []*pb.RequestOp{put, c.getOldest()},
	})
	if err != nil {
		return err
	}
	if !txn.Succeeded {
		return errKeyLost
	}
	c.written, c.first = txn.Header.Revision, c.isOldest(txn.Responses[1])
	c.removes = !c.first
	return nil
}

func (c *claim) getOldest() *pb.RequestOp {
	q := first(c.name)
	q.KeysOnly = true
	return getOp(q)
}

// isOldest reads the response to getOldest.
func (c *claim) isOldest(r *pb.ResponseOp) bool {
	kvs := r.GetResponseRange().Kvs
	return len(kvs) == 0 || kvs[0].CreateRevision == c.created
}

// removeClaim removes the key of a call that failed or has ended. If that fails, the key is
// deleted with its lease.
func (s *Service) removeClaim(ctx context.Context, c *claim) {
	ctx, cancel := context.WithTimeout(context.WithoutCancel(ctx), s.RequestTimeout())
	defer cancel()
	q := &pb.TxnRequest{
		Compare: []*pb.Compare{{Key: c.key, Target: pb.Compare_MOD, Result: pb.Compare_EQUAL,
			TargetUnion: &pb.Compare_ModRevision{ModRevision: c.written}}},
		Success: []*pb.RequestOp{deleteOp(c.key)},
	}
	if _, err := s.Txn(ctx, q); err != nil {
		// The caller may have lost its access, and still renew the lease after a new login.
		_, _ = s.Txn(access.AsMember(ctx), q)
	}
}
