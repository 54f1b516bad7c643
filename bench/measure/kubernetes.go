package measure

import (
	"context"
	"errors"
	"fmt"
	"io"
	"sync"

	pb "go.etcd.io/etcd/api/v3/etcdserverpb"

	"github.com/cairn-kv/cairn/bench/report"
)

// The requests of kube-apiserver 1.37. It has one connection and one watch for each resource, and
// answers lists from its cache.
const (
	resources   = 10
	objectSize  = 2048
	nodeLeases  = "/registry/leases/kube-node-lease"
	leaseSize   = 480
	listsToEach = 2 // consistent lists for each update
)

func resource(n int) string { return fmt.Sprint("/registry/resource", n%resources) }

func kubernetesScene(p *Plan) *scene {
	return &scene{
		prepare: func(ctx context.Context, s *subject) error {
			err := s.loadSized(ctx, nodeLeases, p.Nodes, leaseSize)
			for n := 0; n < resources && err == nil; n++ {
				err = s.loadSized(ctx, resource(n), p.Nodes, objectSize)
			}
			return err
		},
		rows: []row{
			{work: fmt.Sprintf("kubernetes: cold start of the cache, %d objects", resources*p.Nodes),
				measure: coldStart},
			{work: fmt.Sprintf("kubernetes: %d nodes renew their leases", p.Nodes),
				measure: mix(1, func(int) string { return nodeLeases }, leaseSize, 0)},
			{work: fmt.Sprintf("kubernetes: an update and %d consistent lists", listsToEach),
				measure: mix(resources, resource, objectSize, listsToEach)},
		},
	}
}

// coldStart reads all resources at the same time, as streams.
func coldStart(ctx context.Context, s *subject) (report.Sample, error) {
	cs, err := s.dial(ctx, resources)
	if err != nil {
		return nil, err
	}
	defer cs.close()
	return s.timed(func() error {
		return each(resources, func(i int) error {
			_, err := list(ctx, cs[i], resource(i), s.plan.Nodes)
			return err
		})
	})
}

// list returns the revisions of the n objects of a resource.
func list(ctx context.Context, c conn, prefix string, n int) (revs []int64, err error) {
	from, to := under(prefix)
	st, err := pb.NewKVClient(c).RangeStream(ctx, &pb.RangeRequest{Key: from, RangeEnd: to})
	for err == nil {
		var chunk *pb.RangeStreamResponse
		chunk, err = st.Recv()
		for _, kv := range chunk.GetRangeResponse().GetKvs() {
			revs = append(revs, kv.ModRevision)
		}
	}
	if err != io.EOF || len(revs) != n {
		return nil, fmt.Errorf("measure: %d of %d objects: %w", len(revs), n, err)
	}
	return revs, nil
}

// watchCache follows one resource.
type watchCache struct {
	kv     pb.KVClient
	prefix string
	revs   []int64 // of each object; one client owns it
	stream pb.Watch_WatchClient
	send   sync.Mutex
	// progress counts the answers to progress requests. A server may join or skip some.
	progress int
}

func newWatchCache(ctx context.Context, c conn, prefix string, n int) (w *watchCache, err error) {
	w = &watchCache{kv: pb.NewKVClient(c), prefix: prefix}
	if w.revs, err = list(ctx, c, prefix, n); err != nil {
		return nil, err
	}
	if w.stream, err = pb.NewWatchClient(c).Watch(ctx); err != nil {
		return nil, err
	}
	from, to := under(prefix)
	return w, w.stream.Send(createWatcher(
		&pb.WatchCreateRequest{Key: from, RangeEnd: to, PrevKv: true, ProgressNotify: true}))
}

// follow reads events until the stream ends. No event may come after the progress that covers it.
func (w *watchCache) follow(ctx context.Context) error {
	for known := int64(0); ; {
		r, err := w.stream.Recv()
		if ctx.Err() != nil {
			return nil
		} else if err != nil {
			return err
		}
		for _, e := range r.Events {
			if e.Kv.ModRevision <= known || e.PrevKv == nil {
				return fmt.Errorf("measure: a wrong event at %d, after %d", e.Kv.ModRevision, known)
			}
			known = e.Kv.ModRevision
		}
		if len(r.Events) == 0 {
			known = r.Header.Revision
		}
		if r.WatchId == -1 {
			w.progress++
		}
	}
}

// update changes an object that nobody else has changed.
func (w *watchCache) update(ctx context.Context, n int, value []byte) error {
	k := key(w.prefix, n)
	r, err := w.kv.Txn(ctx, &pb.TxnRequest{
		Compare: []*pb.Compare{{Key: k, Target: pb.Compare_MOD,
			TargetUnion: &pb.Compare_ModRevision{ModRevision: w.revs[n]}}},
		Success: []*pb.RequestOp{{Request: &pb.RequestOp_RequestPut{
			RequestPut: &pb.PutRequest{Key: k, Value: value}}}},
		Failure: []*pb.RequestOp{{Request: &pb.RequestOp_RequestRange{
			RequestRange: &pb.RangeRequest{Key: k}}}},
	})
	if err == nil && !r.Succeeded {
		err = fmt.Errorf("measure: %s is not at revision %d", k, w.revs[n])
	}
	w.revs[n] = r.GetHeader().GetRevision()
	return err
}

// consistentList reads an absent key for the revision, and asks the watch for its progress.
func (w *watchCache) consistentList(ctx context.Context) error {
	if _, err := w.kv.Range(ctx, &pb.RangeRequest{Key: []byte(w.prefix), Limit: 1}); err != nil {
		return err
	}
	w.send.Lock()
	defer w.send.Unlock()
	return w.stream.Send(&pb.WatchRequest{RequestUnion: &pb.WatchRequest_ProgressRequest{
		ProgressRequest: &pb.WatchProgressRequest{}}})
}

// mix measures updates of objects in n resources. Some consistent lists follow each update.
func mix(n int, prefix func(int) string, size, lists int) measurement {
	return func(ctx context.Context, s *subject) (report.Sample, error) {
		cs, err := s.dial(ctx, n)
		if err != nil {
			return nil, err
		}
		defer cs.close()
		ctx, cancel := context.WithCancel(ctx)
		defer cancel()
		caches := make([]*watchCache, n)
		for i := range caches {
			if caches[i], err = newWatchCache(ctx, cs[i], prefix(i), s.plan.Nodes); err != nil {
				return nil, err
			}
		}
		followed := make(chan error, 1)
		go func() { followed <- each(n, func(i int) error { return caches[i].follow(ctx) }) }()
		clients := s.plan.Conns
		sample, err := s.loop(ctx, clients, func(_ context.Context, i int) (call, error) {
			w, r := caches[i%n], newRand(i)
			value := randomValue(size, r)
			return func(ctx context.Context) error {
				err := w.update(ctx, i+clients*r.IntN(s.plan.Nodes/clients), value)
				for k := 0; k < lists && err == nil; k++ {
					err = w.consistentList(ctx)
				}
				return err
			}, nil
		})
		cancel()
		if err = errors.Join(err, <-followed); err == nil && lists > 0 && caches[0].progress == 0 {
			err = errors.New("measure: the server has answered no progress request")
		}
		return sample, err
	}
}
