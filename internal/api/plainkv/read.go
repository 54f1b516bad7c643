package plainkv

import (
	"errors"
	"net/http"
	"strconv"
	"time"

	pb "go.etcd.io/etcd/api/v3/etcdserverpb"

	inspectpb "github.com/cairn-kv/cairn/api/inspect/v1"
)

// deletionPause delays the 404 for a wait that still has the tag of a deleted key. Since 8.7, curl
// saves no tag of a 404, so its loop sends the old one again, and would spin.
const deletionPause = time.Second

func modRevision(r *pb.RangeResponse) int64 {
	if len(r.Kvs) == 0 {
		return 0
	}
	return r.Kvs[0].ModRevision
}

// probe reads the key without its value.
func (x *exchange) probe() (*pb.RangeResponse, error) {
	r, q := &pb.RangeResponse{}, &pb.RangeRequest{Key: []byte(x.key), KeysOnly: true}
	return r, x.call(pb.KV_Range_FullMethodName, q, r, 0, nil)
}

// waitFor returns how long a request may wait if the key has this revision.
func (q *request) waitFor(revision int64) time.Duration {
	switch {
	case !q.ifNoMatch.given, q.ifNoMatch.matches(revision):
		return q.wait
	case revision == 0:
		return min(q.wait, deletionPause)
	}
	return 0 // a client that has missed a change gets it at once
}

func (x *exchange) serveKey() error {
	q := &pb.RangeRequest{Key: []byte(x.key)}
	if x.wait > 0 {
		now, err := x.probe()
		if timeout := x.waitFor(modRevision(now)); err == nil && timeout > 0 {
			_, err = x.awaitChange(q, now.Header.Revision, timeout)
		}
		if err != nil {
			return err
		}
	}

	var refused error
	err := x.read(q, 0, func(r *pb.RangeResponse) {
		refused = x.respondWith(r)
	})
	switch {
	case err != nil:
		return err
	case errors.Is(refused, errNotFound) && x.isInV2():
		return errOnlyInV2
	}
	return refused
}

// isInV2 asks in the name of the sender, so it tells nothing that /v2/keys would hide.
func (x *exchange) isInV2() bool {
	if !x.handler.View().Tree.Used() {
		return false // most clusters have no such keys, and their misses cost no further call
	}
	q, answer := &inspectpb.AccessRequest{Key: []byte(x.key), V2: true}, &inspectpb.AccessAnswer{}
	err := x.call(inspectpb.Inspect_Access_FullMethodName, q, answer, 0, nil)
	return err == nil && answer.InV2
}

func (x *exchange) respondWith(r *pb.RangeResponse) error {
	revision, head := modRevision(r), x.w.Header()
	head.Set("ETag", etag(revision))
	switch {
	case revision == 0:
		return errNotFound
	case x.ifMatch.given && !x.ifMatch.matches(revision):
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
