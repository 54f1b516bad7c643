package grpcproxy

import (
	"context"
	"errors"
	"maps"
	"slices"
	"strings"
	"sync"

	"go.etcd.io/etcd/api/v3/mvccpb"
	"go.etcd.io/etcd/api/v3/v3rpc/rpctypes"
	"google.golang.org/grpc/status"
	"google.golang.org/protobuf/proto"

	pb "go.etcd.io/etcd/api/v3/etcdserverpb"

	"github.com/cairn-kv/cairn/client"
	"github.com/cairn-kv/cairn/internal/watch/prompt"
)

// How watches are shared. Each watch of a client begins with a watch of its own in the cluster, its
// source. So it begins at the right revision, and the cluster checks the permission. When the
// source has got as far as the shared source of equal watches, the client's watch moves there, and
// its own source ends. The first source becomes the shared one.
//
// A client that reads too slowly gets a source of its own again. The others do not wait for it.

// watches has the sources of all clients.
type watches struct {
	p       *Proxy
	wg      sync.WaitGroup // the goroutines of the sources
	unasked prompt.Budget
	groups  watchGroups

	mu     sync.Mutex
	shared map[watchKey]*source
	of     map[*watcher]*source
}

func newWatches(p *Proxy) *watches {
	return &watches{p: p, shared: map[watchKey]*source{}, of: map[*watcher]*source{},
		groups: watchGroups{groups: map[string]*watchGroup{}}}
}

// wait returns when all sources have ended. The context of the proxy has ended before.
func (ws *watches) wait() {
	ws.mu.Lock()
	//lint:ignore SA2001 add starts no source after this
	ws.mu.Unlock()
	ws.wg.Wait()
}

// source is one watch of the cluster.
type source struct {
	ws     *watches
	key    watchKey
	cancel context.CancelFunc
	// alone ends with the source, or when it has got a second watcher.
	alone    context.Context
	endAlone context.CancelFunc

	// guarded by watches.mu
	watchers map[*watcher]struct{}
	next     int64 // all events before this revision were handed over. Only run changes it
}

// add gives a watcher a source of its own.
func (ws *watches) add(w *watcher) {
	src := &source{ws: ws, key: w.key, next: w.next, watchers: map[*watcher]struct{}{w: {}}}
	ctx, cancel := context.WithCancel(withMetadata(ws.p.ctx, w.s.upstream(w.key.notifies)))
	src.cancel = cancel
	src.alone, src.endAlone = context.WithCancel(ctx)
	ws.mu.Lock()
	defer ws.mu.Unlock()
	if w.cancelled || ws.p.ctx.Err() != nil {
		cancel()
		return
	}
	ws.of[w] = src
	ws.wg.Go(func() {
		defer cancel()
		src.run(ctx, w.next)
	})
}

// remove ends a watcher, and its source if no other one needs it.
func (ws *watches) remove(w *watcher) {
	ws.mu.Lock()
	defer ws.mu.Unlock()
	w.cancelled = true
	ws.leave(w)
}

// leave removes a watcher from its source. The caller holds ws.mu.
func (ws *watches) leave(w *watcher) {
	src := ws.of[w]
	if src == nil {
		return
	}
	delete(ws.of, w)
	delete(src.watchers, w)
	if len(src.watchers) > 0 {
		ws.p.cfg.Metrics.watchers.Dec()
		return
	}
	src.cancel()
	if ws.shared[src.key] == src {
		delete(ws.shared, src.key)
	}
}

// share moves the watchers of a source to the shared source, if they miss nothing there.
func (ws *watches) share(src *source) {
	ws.mu.Lock()
	defer ws.mu.Unlock()
	to := ws.shared[src.key]
	if len(src.watchers) == 0 || to == src {
		return
	}
	if to == nil {
		ws.shared[src.key] = src
		return
	}
	for w := range maps.Clone(src.watchers) {
		if w.next < to.next {
			continue
		}
		ws.leave(w)
		ws.of[w] = to
		to.watchers[w] = struct{}{}
		ws.p.cfg.Metrics.watchers.Inc()
		to.endAlone()
	}
}

// unshare keeps other watchers away from a source that has to wait for its client.
func (ws *watches) unshare(src *source) {
	ws.mu.Lock()
	defer ws.mu.Unlock()
	if ws.shared[src.key] == src && len(src.watchers) == 1 {
		delete(ws.shared, src.key)
	}
}

func (ws *watches) requestProgress(ctx context.Context) error {
	err := ws.p.client.Load().RequestProgress(ctx)
	if errors.Is(err, client.ErrWatcherClosed) {
		return errStopping
	}
	return err
}

// run hands over the responses of the cluster until the source is cancelled or the cluster ends the
// watch.
func (src *source) run(ctx context.Context, next int64) {
	for resp := range src.ws.p.client.Load().Watch(ctx, src.key.key, src.key.options(next)...) {
		src.handOver(&resp)
		if resp.Created || len(resp.Events) > 0 || resp.IsProgressNotify() {
			src.ws.share(src)
		}
	}
	// The client was closed if there are still watchers.
	for _, w := range src.takeAll() {
		w.s.fail(errStopping)
	}
}

// takeAll removes all watchers from the source.
func (src *source) takeAll() []*watcher {
	src.ws.mu.Lock()
	defer src.ws.mu.Unlock()
	all := slices.Collect(maps.Keys(src.watchers))
	for _, w := range all {
		src.ws.leave(w)
	}
	return all
}

// handOver gives a response to all watchers.
func (src *source) handOver(resp *client.WatchResponse) {
	if resp.Canceled {
		for _, w := range src.takeAll() {
			if isOutdated(resp) {
				w.endOutdated(resp)
			} else if resp.CompactRevision != 0 && w.confirmed && w.next > src.next {
				src.ws.add(w) // the compaction has removed events that this client has
			} else {
				w.end(resp)
			}
		}
		return
	}
	src.ws.mu.Lock()
	switch n := len(resp.Events); {
	case n > 0:
		src.next = max(src.next, resp.Events[n-1].Kv.ModRevision+1)
	case !resp.Created || src.next == 0:
		src.next = max(src.next, resp.Header.Revision+1)
	}
	all := slices.Collect(maps.Keys(src.watchers))
	src.ws.mu.Unlock()
	events := src.ws.p.namespace.events(resp.Events)
	for _, w := range all {
		if !src.give(w, resp, events) {
			src.ws.mu.Lock()
			src.ws.leave(w)
			src.ws.mu.Unlock()
			src.ws.add(w) // reads on from the history
		}
	}
	if len(all) > 1 {
		src.ws.p.cfg.Metrics.events.Add(float64(len(all) - 1))
	}
}

// give hands a response to one watcher. It returns false if the client is too slow, and other
// watchers wait.
func (src *source) give(w *watcher, resp *client.WatchResponse, events []*mvccpb.Event) bool {
	for len(events) > 0 && events[0].Kv.ModRevision < w.next {
		events = events[1:]
	}
	d := delivery{w: w, notice: resp.IsProgressNotify(), periodic: !resp.Broadcast,
		resp: &pb.WatchResponse{Header: resp.Header, Created: resp.Created, Events: events}}
	next := w.next
	switch {
	case resp.Created && w.confirmed, len(events) == 0 && len(resp.Events) > 0:
		return true
	case len(events) > 0:
		next = events[len(events)-1].Kv.ModRevision + 1
	case d.notice && resp.Header.Revision+1 < w.next:
		return true // the client knows more
	case d.notice:
		if d.periodic || w.s.listens.Load() {
			w.s.out.push(d)
		}
		w.next = resp.Header.Revision + 1
		return true
	case w.next == 0:
		next = resp.Header.Revision + 1
	}
	d.slots = slotsFor(resp.Events) // a part of the events keeps all of them in memory
	if !w.s.out.slots.TryAcquire(d.slots) {
		src.ws.unshare(src)
		if w.s.out.slots.Acquire(src.alone, d.slots) != nil {
			return false
		}
	}
	w.s.out.push(d)
	w.next = next
	if resp.Created {
		w.confirm()
	}
	return true
}

// confirm lets the client create its next watch.
func (w *watcher) confirm() {
	if !w.confirmed {
		w.confirmed = true
		close(w.settled)
	}
}

// end tells the client that the cluster has ended or refused a watch.
func (w *watcher) end(resp *client.WatchResponse) {
	defer w.confirm()
	err := resp.Err()
	if resp.CancelReason == "" && resp.CompactRevision == 0 &&
		!errors.Is(err, rpctypes.ErrFutureRev) {
		w.s.fail(statusOf(err)) // the stream to the member has failed for good
		return
	}
	r := &pb.WatchResponse{Header: resp.Header, Canceled: true, CancelReason: resp.CancelReason,
		CompactRevision: resp.CompactRevision}
	if !w.confirmed {
		w.refused = true
		r.Created, r.WatchId = true, client.InvalidWatchID
	}
	w.s.put(delivery{w: w, resp: r})
}

// endOutdated is end for a watch whose token the cluster has refused.
func (w *watcher) endOutdated(resp *client.WatchResponse) {
	if w.confirmed {
		w.s.fail(errTokenLost)
		return
	}
	if w.tryOtherUpstream() {
		return
	}
	w.refused = true
	w.s.put(delivery{w: w, outdated: true, compacted: resp.CompactRevision,
		resp: &pb.WatchResponse{Header: resp.Header, WatchId: client.InvalidWatchID, Created: true,
			Canceled: true, CancelReason: resp.CancelReason}})
	w.confirm()
}

// statusOf returns the gRPC status of an error of package client.
func statusOf(err error) error {
	if e, ok := errors.AsType[rpctypes.EtcdError](err); ok {
		return status.Error(e.Code(), e.Error())
	}
	return err
}

// events returns the events as clients see them.
func (n namespace) events(in []*mvccpb.Event) []*mvccpb.Event {
	if n == "" {
		return in
	}
	out := make([]*mvccpb.Event, len(in))
	for i, ev := range in {
		out[i] = proto.Clone(ev).(*mvccpb.Event)
		for _, kv := range []*mvccpb.KeyValue{out[i].Kv, out[i].PrevKv} {
			if kv != nil {
				kv.Key = []byte(strings.TrimPrefix(string(kv.Key), string(n)))
			}
		}
	}
	return out
}
