package plainkv

import (
	"cmp"
	"context"
	"net/http"
	"time"

	pb "go.etcd.io/etcd/api/v3/etcdserverpb"
	"google.golang.org/grpc/status"
	"google.golang.org/protobuf/proto"

	"github.com/cairn-kv/cairn/internal/base/memory"
)

const (
	// waitBytes is the memory of a wait without its URL and its headers: the stacks of its
	// goroutines, the buffers of its connection, and its stream.
	waitBytes = 48 << 10
	// smallRead is the size of a response that waitBytes covers.
	smallRead = 4 << 10
	// readCopies is how often a response is in memory: encoded, decoded, and as the text of a list.
	readCopies = 3
)

var errNoMemory = refusal{http.StatusTooManyRequests,
	"the member has no memory for more waits: ask another one, or raise --memory-limit"}

// sizeOfHead returns the bytes of the URL and the headers, which stay in memory with the request.
func sizeOfHead(r *http.Request) int64 {
	const perLine = 64
	size := 3 * len(r.RequestURI) // as it came, as the key, and in the watch
	for name, lines := range r.Header {
		for _, line := range lines {
			size += len(name) + len(line) + perLine
		}
	}
	return int64(size)
}

// awaitChange waits for a change of the keys of q after a revision, until the timeout.
func (x *exchange) awaitChange(
	q *pb.RangeRequest, after int64, timeout time.Duration,
) (mayHaveChanged bool, _ error) {
	// A quarter of the pool stays for the watches of other clients.
	pool, size := x.handler.Watchers, waitBytes+x.headBytes
	if !pool.TryAdd(size, pool.Size-pool.Size/4) {
		x.w.Header().Set("Retry-After", "1")
		return false, errNoMemory
	}
	x.charged = size

	ctx, cancel := context.WithTimeout(x.ctx, timeout)
	defer cancel()
	for {
		w := x.handler.watches.join(x, q, after)
		ended := false
		select {
		case <-w.done:
			ended = true
		case <-ctx.Done():
		}
		x.handler.watches.leave(w)

		switch {
		case !ended: // the time is over, or the client has left
			return false, status.FromContextError(x.ctx.Err()).Err()
		case w.err != nil:
			// The end of a stream only invites a retry. A read says if the password has changed.
			probe := &pb.RangeRequest{Key: q.Key, RangeEnd: q.RangeEnd, CountOnly: true,
				Serializable: true}
			refused := x.call(pb.KV_Range_FullMethodName, probe, &pb.RangeResponse{}, 0, nil)
			return false, cmp.Or(refused, w.err)
		case w.revision > after:
			x.shared = w.result
			return true, nil
		}
		// The watch has begun earlier, and has ended at a change that this client knows.
	}
}

// read makes the read for the response. maxResponse is 0 for no bound.
//
// One change ends all waits at once, and the member reserves no memory for a response of a medium
// size. So these reads take turns, unless they are small.
func (x *exchange) read(q *pb.RangeRequest, maxResponse int, use func(*pb.RangeResponse)) error {
	if x.shared != nil {
		use(x.shared)
		return nil
	}
	r := &pb.RangeResponse{}
	if x.charged == 0 {
		return x.call(pb.KV_Range_FullMethodName, q, r, maxResponse, func() { use(r) })
	}
	err := x.call(pb.KV_Range_FullMethodName, q, r, smallRead, func() { use(r) })
	if !isTooLarge(err) {
		return err
	}

	turn := x.handler.turns.NewGrant("", nil)
	defer turn.Release()
	size := readCopies * x.handler.Memory.SmallResponse()
	if err := turn.Acquire(x.ctx, size, memory.Ordinary); err != nil {
		return err
	}
	q.Serializable = true // the first read has brought the member up to date
	return x.call(pb.KV_Range_FullMethodName, q, r, maxResponse, func() {
		turn.ShrinkTo(readCopies * int64(proto.Size(r))) // the client may read slowly
		use(r)
	})
}
