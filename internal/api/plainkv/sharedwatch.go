package plainkv

import (
	"context"
	"math"
	"strings"
	"sync"

	pb "go.etcd.io/etcd/api/v3/etcdserverpb"
	"go.etcd.io/etcd/api/v3/v3rpc/rpctypes"
	"google.golang.org/grpc/metadata"

	"github.com/cairn-kv/cairn/internal/api/rpc"
	"github.com/cairn-kv/cairn/internal/wire"
)

// watchID names the waits that can share a watch, and the read that follows it. Both calls are made
// with the credentials, so a wait learns nothing that its own calls would not have shown.
type watchID struct {
	credentials string
	key         string
	end         string
	limit       int64
}

// unknownRevision stands for a change that may be news to each wait.
const unknownRevision = math.MaxInt64

// sharedWatch waits for the first change after a revision.
type sharedWatch struct {
	id     watchID
	after  int64
	cancel context.CancelFunc
	waits  int // guarded by the mutex of sharedWatches

	done     chan struct{} // closed when the next fields are set
	revision int64
	result   *pb.RangeResponse // nil if each wait has to read for itself
	err      error
}

// sharedWatches has the watches that a wait can join. Config.Watchers bounds their waits.
type sharedWatches struct {
	mu   sync.Mutex
	byID map[watchID]*sharedWatch
}

// join returns a watch that sees each change of q after a revision. The caller must call leave.
func (all *sharedWatches) join(x *exchange, q *pb.RangeRequest, after int64) *sharedWatch {
	id := watchID{x.credentials(), string(q.Key), string(q.RangeEnd), q.Limit}
	all.mu.Lock()
	defer all.mu.Unlock()
	w := all.byID[id]
	if w == nil || w.after > after { // the watch that begins earlier can serve more waits
		// The watch outlives the request that has begun it, so it keeps only the credentials.
		md, _ := metadata.FromOutgoingContext(x.ctx)
		ctx, cancel := context.WithCancel(metadata.NewOutgoingContext(context.Background(), md))
		w = &sharedWatch{id: id, after: after, cancel: cancel, done: make(chan struct{})}
		all.byID[id] = w
		from := sender{ctx: ctx, local: x.local, caller: x.caller}
		from.caller.Interrupt = cancel
		go all.run(w, from)
	}
	w.waits++
	return w
}

func (all *sharedWatches) leave(w *sharedWatch) {
	all.mu.Lock()
	defer all.mu.Unlock()
	w.waits--
	if w.waits == 0 {
		w.cancel()
		all.remove(w)
	}
}

func (all *sharedWatches) remove(w *sharedWatch) {
	if all.byID[w.id] == w {
		delete(all.byID, w.id)
	}
}

// run ends at the first change, or when the last wait has left.
func (all *sharedWatches) run(w *sharedWatch, from sender) {
	defer close(w.done)
	q := &pb.RangeRequest{Key: []byte(w.id.key), RangeEnd: []byte(w.id.end), Limit: w.id.limit}
	w.revision, w.err = from.firstChange(q, w.after)

	// No wait joins from here on. So the read begins after each request, and is linearizable.
	all.mu.Lock()
	all.remove(w)
	all.mu.Unlock()
	if w.err != nil {
		return
	}
	// A larger response would stay in memory for the slowest client, without a reservation.
	result := &pb.RangeResponse{}
	if from.call(pb.KV_Range_FullMethodName, q, result, smallRead, nil) == nil {
		w.result = result
	}
}

// credentials returns all that the member knows of the sender, but for its address.
func (s *sender) credentials() string {
	md, _ := metadata.FromOutgoingContext(s.ctx)
	parts := append([]string{s.caller.Login.String()}, md.Get("token")...)
	// No header and no escaped login has a line break.
	return strings.Join(parts, "\n") + "\n\n" + strings.Join(md.Get(wire.RetryHeader), "\n")
}

// firstChange returns the newest revision of the first events that follow a revision.
func (s *sender) firstChange(q *pb.RangeRequest, after int64) (revision int64, _ error) {
	// A member without a leader hears of no change, so it must end the wait.
	ctx := metadata.AppendToOutgoingContext(s.ctx, rpctypes.MetadataRequireLeaderKey,
		rpctypes.MetadataHasLeader)
	caller := s.caller
	caller.MaxResponse = smallRead // a large event wakes each wait without a copy of its value
	defer caller.End()
	stream, err := pb.NewWatchClient(s.local).Watch(rpc.WithCaller(ctx, &caller))
	if err != nil {
		return 0, err
	}
	create := &pb.WatchCreateRequest{Key: q.Key, RangeEnd: q.RangeEnd, StartRevision: after + 1}
	// Recv returns the error of Send.
	_ = stream.Send(&pb.WatchRequest{
		RequestUnion: &pb.WatchRequest_CreateRequest{CreateRequest: create}})
	for {
		r, err := stream.Recv()
		switch {
		case isTooLarge(err):
			return unknownRevision, nil
		case err != nil:
			return 0, err
		case r.Canceled: // a compaction cancels, and may hide a change
			return unknownRevision, nil
		case len(r.Events) > 0:
			return r.Events[len(r.Events)-1].Kv.ModRevision, nil
		}
	}
}
