package plainkv

import (
	"cmp"
	"context"
	"errors"
	"net/http"
	"strconv"
	"time"

	pb "go.etcd.io/etcd/api/v3/etcdserverpb"
	"go.etcd.io/etcd/api/v3/v3rpc/rpctypes"
	"google.golang.org/grpc/metadata"

	"github.com/cairn-kv/cairn/internal/api/rpc"
)

func modRevision(r *pb.RangeResponse) int64 {
	if len(r.Kvs) == 0 {
		return 0
	}
	return r.Kvs[0].ModRevision
}

func (x *exchange) serveKey() error {
	key := []byte(x.key)
	if x.wait > 0 {
		now := &pb.RangeResponse{}
		probe := &pb.RangeRequest{Key: key, KeysOnly: true}
		err := x.call(pb.KV_Range_FullMethodName, probe, now, 0, nil)
		// A client that has missed a change gets it at once.
		if err == nil && (!x.ifNoMatch.given() || x.ifNoMatch.matches(modRevision(now))) {
			_, err = x.awaitChange(key, nil, now.Header.Revision)
		}
		if err != nil {
			return err
		}
	}

	var refused error
	r := &pb.RangeResponse{}
	err := x.call(pb.KV_Range_FullMethodName, &pb.RangeRequest{Key: key}, r, 0, func() {
		refused = x.respondWith(r)
	})
	if err != nil {
		return err
	}
	return refused
}

func (x *exchange) respondWith(r *pb.RangeResponse) error {
	revision, head := modRevision(r), x.w.Header()
	head.Set("ETag", etag(revision))
	switch {
	case revision == 0:
		return errNotFound
	case x.ifMatch.given() && !x.ifMatch.matches(revision):
		return errChanged
	case x.ifNoMatch.matches(revision):
		x.w.WriteHeader(http.StatusNotModified)
		return nil
	}
	head.Set("Content-Type", "application/octet-stream")
	head.Set("Content-Length", strconv.Itoa(len(r.Kvs[0].Value)))
	x.writeBody(r.Kvs[0].Value)
	return nil
}

var errWaitIsOver = errors.New("the wait is over")

// awaitChange waits for a change after a revision, until the time of the request is over.
func (x *exchange) awaitChange(key, end []byte, after int64) (mayHaveChanged bool, _ error) {
	// With a deadline, the member would count each quiet wait as a call that has failed.
	ctx, cancel := context.WithCancelCause(x.ctx)
	defer cancel(nil)
	defer time.AfterFunc(x.wait, func() { cancel(errWaitIsOver) }).Stop()
	// A member without a leader hears of no change, so it must end the wait.
	ctx = metadata.AppendToOutgoingContext(ctx, rpctypes.MetadataRequireLeaderKey,
		rpctypes.MetadataHasLeader)
	caller := x.sender
	defer caller.End()
	stream, err := pb.NewWatchClient(x.local).Watch(rpc.WithCaller(ctx, &caller))
	if err != nil {
		return false, err
	}
	create := &pb.WatchCreateRequest{Key: key, RangeEnd: end, StartRevision: after + 1}
	// Recv returns the error of Send.
	_ = stream.Send(&pb.WatchRequest{
		RequestUnion: &pb.WatchRequest_CreateRequest{CreateRequest: create}})
	for {
		r, err := stream.Recv()
		switch {
		case err != nil && errors.Is(context.Cause(ctx), errWaitIsOver):
			return false, nil
		case err != nil:
			// The end of a stream only invites a retry. A read says if the password has changed.
			probe := &pb.RangeRequest{Key: key, RangeEnd: end, CountOnly: true, Serializable: true}
			refused := x.call(pb.KV_Range_FullMethodName, probe, &pb.RangeResponse{}, 0, nil)
			return false, cmp.Or(refused, err)
		case len(r.Events) > 0, r.Canceled: // a compaction cancels, too, and may hide a change
			return true, nil
		}
	}
}
