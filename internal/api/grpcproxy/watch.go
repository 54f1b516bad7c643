package grpcproxy

import (
	"bytes"
	"cmp"
	"context"
	"errors"
	"io"
	"slices"
	"sync"
	"sync/atomic"
	"time"

	pb "go.etcd.io/etcd/api/v3/etcdserverpb"
	"google.golang.org/grpc"
	"google.golang.org/grpc/status"
	"google.golang.org/protobuf/proto"

	"github.com/cairn-kv/cairn/client"
	"github.com/cairn-kv/cairn/internal/watch/prompt"
	"github.com/cairn-kv/cairn/internal/wire"
)

// watchStream is the watch stream of one client. One goroutine reads requests, one sends
// responses, and those of the sources (source.go) fill the queue.
type watchStream struct {
	p      *Proxy
	ctx    context.Context
	st     grpc.ServerStream
	group  string // see watchGroup
	holds  bool   // see holdLogin
	out    *queue
	failed chan error // has space for one error
	// listens is set while the client may wait for a progress response, or polls.
	listens atomic.Bool

	mu       sync.Mutex
	watchers map[int64]*watcher

	// for the goroutine that reads requests
	nextID   int64
	unproven bool // see proveToken

	// for the goroutine that sends
	admitted bool               // the cluster has accepted a watch, or the token
	progress map[*watcher]bool  // watchers that a requested progress response still waits for
	kinds    map[bool]bool      // the streams to the cluster that have got it: see upstream
	answered []*watcher         // those that it no longer waits for
	reached  *pb.ResponseHeader // the lowest revision of these
	header   *pb.ResponseHeader // of the last response

	held     map[*watcher]*pb.ResponseHeader // notices that wait for the turn of the stream
	schedule prompt.Schedule
	turn     *time.Timer
}

// watcher is one watch of a client.
type watcher struct {
	s        *watchStream
	id       int64
	key      watchKey
	progress bool          // the client wants to hear of progress from time to time
	fragment bool          // the client accepts large responses in parts
	settled  chan struct{} // closed by confirm

	// for the goroutine that sends
	over    bool  // its last response was sent
	told    int64 // the revision of the last event or notice
	created bool  // the client has got the ID
	// resumesAt is a revision that the client would ask for on a new stream, or an earlier one.
	resumesAt int64

	// for the goroutine of its source
	confirmed bool  // the client has a response to its request
	refused   bool  // this response is a refusal
	next      int64 // the client has all events before this revision

	cancelled bool // guarded by watches.mu
}

// delivery is what the sending goroutine has to do.
type delivery struct {
	w    *watcher // nil for the whole stream
	resp *pb.WatchResponse
	// asked means that the client has asked for the progress of the stream.
	asked bool
	// notice means that the response has no events, but a revision that the watch has reached.
	notice bool
	// periodic means that the member has sent the notice to this watch, and not after a request.
	periodic bool
	// outdated means that the response refuses a watch because of its token. compacted is what the
	// member has told with it.
	outdated  bool
	compacted int64
	slots     int64 // that it takes in the queue
}

func (ws *watches) serve(ctx context.Context, st grpc.ServerStream) error {
	ctx, cancel := context.WithCancel(ctx)
	s := &watchStream{p: ws.p, ctx: ctx, st: st,
		out: newQueue(), failed: make(chan error, 1),
		watchers: map[int64]*watcher{}, header: &pb.ResponseHeader{},
		held: map[*watcher]*pb.ResponseHeader{}, turn: time.NewTimer(0)}
	defer s.turn.Stop()
	identity, _ := identityOf(ctx)
	s.group, s.unproven = ws.groups.join(identity)
	defer ws.groups.leave(identity)
	defer func() {
		cancel()
		s.mu.Lock()
		defer s.mu.Unlock()
		for _, w := range s.watchers {
			ws.remove(w)
		}
		s.watchers = nil
	}()
	s.holdLogin()
	go s.receive() // ends with the stream
	for {
		select {
		case <-s.out.ready:
			if err := s.send(s.out.pop()); err != nil {
				return err
			}
		case <-s.turn.C:
			if err := s.sendNotices(); err != nil {
				return err
			}
		case err := <-s.failed:
			return err
		case <-ctx.Done():
			return status.FromContextError(ctx.Err()).Err()
		}
	}
}

// fail ends the stream with an error.
func (s *watchStream) fail(err error) {
	select {
	case s.failed <- err:
	default:
	}
}

// put queues a response. It returns false if the stream has ended.
func (s *watchStream) put(d delivery) bool {
	d.slots = 1
	if s.out.slots.Acquire(s.ctx, d.slots) != nil {
		return false
	}
	s.out.push(d)
	return true
}

// receive handles the requests of the client in order. After the last request, the client still
// gets events.
func (s *watchStream) receive() {
	for {
		var q pb.WatchRequest
		if err := s.st.RecvMsg(&q); err != nil {
			if !errors.Is(err, io.EOF) {
				s.fail(err)
			}
			return
		}
		switch r := q.GetRequestUnion().(type) {
		case *pb.WatchRequest_CreateRequest:
			if r.CreateRequest != nil {
				s.create(r.CreateRequest)
			}
		case *pb.WatchRequest_CancelRequest:
			if r.CancelRequest != nil {
				s.cancel(r.CancelRequest.WatchId)
			}
		case *pb.WatchRequest_ProgressRequest:
			if !s.put(delivery{asked: true}) {
				return
			}
		}
	}
}

// create starts a watch and waits until the cluster has confirmed it, because clients expect the
// responses in the order of their requests.
func (s *watchStream) create(q *pb.WatchCreateRequest) {
	if !s.proveToken() {
		return
	}
	w := &watcher{s: s, progress: q.ProgressNotify, fragment: q.Fragment, next: q.StartRevision,
		resumesAt: q.StartRevision, settled: make(chan struct{})}
	w.key = keyOf(s.group, q, s.p.namespace)
	s.mu.Lock()
	refusal := ""
	switch _, taken := s.watchers[q.WatchId]; {
	case s.watchers == nil: // the stream has ended
		s.mu.Unlock()
		return
	case q.StartRevision < 0:
		refusal = wire.ErrCompacted.Error()
	case len(q.RangeEnd) > 0 && string(q.RangeEnd) != "\x00" &&
		bytes.Compare(q.Key, q.RangeEnd) >= 0:
		refusal = "mvcc: watcher range is empty"
	case taken && q.WatchId != client.AutoWatchID:
		refusal = "mvcc: duplicate watch ID provided on the WatchStream"
	default:
		if w.id = q.WatchId; w.id == client.AutoWatchID {
			for s.watchers[s.nextID] != nil {
				s.nextID++
			}
			w.id = s.nextID
		}
		s.watchers[w.id] = w
	}
	s.mu.Unlock()
	if refusal != "" {
		s.refuse(refusal)
		return
	}
	s.p.watches.add(w)
	select {
	case <-w.settled:
		if !w.refused && q.WatchId == client.AutoWatchID {
			s.nextID++
		}
	case <-s.ctx.Done():
	}
}

// refuse answers the request for a watch that the cluster has not seen.
func (s *watchStream) refuse(reason string) {
	s.put(delivery{resp: &pb.WatchResponse{WatchId: client.InvalidWatchID, Created: true,
		Canceled: true, CancelReason: reason}})
}

func (s *watchStream) cancel(id int64) {
	s.mu.Lock()
	w := s.watchers[id]
	delete(s.watchers, id)
	s.mu.Unlock()
	if w != nil {
		s.p.watches.remove(w)
		s.put(delivery{w: w, resp: &pb.WatchResponse{Canceled: true}})
	}
}

// send handles one delivery. Only the goroutine of the stream calls it.
func (s *watchStream) send(d delivery) error {
	switch {
	case d.asked:
		return s.askProgress()
	case d.w == nil:
		d.resp.Header = s.header
		return s.st.SendMsg(d.resp)
	case d.w.over:
		return nil // its source did not know yet that the client has cancelled the watch
	case d.outdated && s.mayLogInAgain(d.compacted):
		return errTokenLost
	}
	_, wasHeld := s.held[d.w]
	delete(s.held, d.w) // after this response, the notice would go back
	if d.resp.Header == nil {
		d.resp.Header = s.header
	}
	s.header = d.resp.Header
	if n := len(d.resp.Events); n > 0 {
		d.w.told = d.resp.Events[n-1].Kv.ModRevision
		d.w.resumesAt = d.w.told + 1
	}
	if d.notice {
		d.w.told = max(d.w.told, d.resp.Header.Revision)
		if s.progress[d.w] {
			return s.noteProgress(d.w, d.resp.Header)
		}
		polls := s.schedule.Open(time.Now())
		s.listens.Store(polls || len(s.progress) > 0)
		if d.w.progress && (d.periodic || polls || wasHeld) {
			s.held[d.w] = d.resp.Header
		}
		return s.sendNotices()
	}
	if d.resp.WatchId != client.InvalidWatchID {
		d.resp.WatchId, d.w.created = d.w.id, true
		d.w.resumesAt, s.admitted = cmp.Or(d.w.resumesAt, d.resp.Header.Revision), true
		if d.resp.Created && len(s.progress) > 0 {
			s.progress[d.w] = true // it may begin in the past, and lag behind the others
			if err := s.askCluster(d.w.key.notifies); err != nil {
				return err
			}
		}
	}
	// A watch that a compaction has ended keeps its ID until the client cancels it.
	if d.resp.Canceled && d.resp.CompactRevision == 0 {
		s.end(d.w)
		if err := s.noteProgress(d.w, d.resp.Header); err != nil {
			return err
		}
	}
	if !d.w.fragment {
		return s.st.SendMsg(d.resp)
	}
	for _, part := range fragments(d.resp, fragmentBytes) {
		if err := s.st.SendMsg(part); err != nil {
			return err
		}
	}
	return nil
}

// end forgets a watcher. Its ID is free again.
func (s *watchStream) end(w *watcher) {
	w.over = true
	s.mu.Lock()
	defer s.mu.Unlock()
	if s.watchers[w.id] == w {
		delete(s.watchers, w.id)
	}
}

// askProgress asks the cluster how far it is. The client gets one response for all of its watches
// when each of them has got there.
func (s *watchStream) askProgress() error {
	s.mu.Lock()
	s.progress, s.answered, s.reached = map[*watcher]bool{}, nil, nil
	s.kinds = map[bool]bool{}
	for _, w := range s.watchers {
		if w.created { // the cluster would ignore a request for the others
			s.progress[w] = true
		}
	}
	s.mu.Unlock()
	s.listens.Store(true)
	s.schedule.Asked(time.Now())
	for w := range s.progress {
		if err := s.askCluster(w.key.notifies); err != nil {
			return err
		}
	}
	return nil
}

// askCluster passes the progress request on to the stream of the watches with or without
// notifications, unless that stream has got it.
func (s *watchStream) askCluster(notify bool) error {
	if s.kinds[notify] {
		return nil
	}
	s.kinds[notify] = true
	return s.p.watches.requestProgress(withMetadata(s.ctx, s.upstream(notify)))
}

func (s *watchStream) noteProgress(w *watcher, h *pb.ResponseHeader) error {
	if !s.progress[w] {
		return nil
	}
	delete(s.progress, w)
	if !w.over {
		s.answered = append(s.answered, w)
	}
	if s.reached == nil || h.GetRevision() < s.reached.GetRevision() {
		s.reached = h
	}
	if len(s.progress) > 0 {
		return nil
	}
	return s.answerProgress()
}

// answerProgress sends one response for all watches, unless one has gone further meanwhile. Its
// client would resume it at too low a revision, and get events twice. So each watch then gets a
// response with its own revision.
func (s *watchStream) answerProgress() error {
	all := slices.DeleteFunc(s.answered, func(w *watcher) bool { return w.over })
	s.answered = nil
	if !slices.ContainsFunc(all, func(w *watcher) bool { return w.told > s.reached.Revision }) {
		return s.st.SendMsg(&pb.WatchResponse{Header: s.reached, WatchId: client.InvalidWatchID})
	}
	for _, w := range all {
		header := proto.CloneOf(s.reached)
		header.Revision = w.told
		if err := s.st.SendMsg(&pb.WatchResponse{Header: header, WatchId: w.id}); err != nil {
			return err
		}
	}
	return nil
}

// fragmentBytes is the size above which a response is sent in parts: what members use by default.
const fragmentBytes = 2 << 20

// fragments divides a response into parts of at most limit bytes, or one event.
func fragments(r *pb.WatchResponse, limit int) (out []*pb.WatchResponse) {
	if len(r.Events) < 2 || proto.Size(r) < limit {
		return []*pb.WatchResponse{r}
	}
	from, size := 0, 0
	for i, ev := range r.Events {
		n := proto.Size(ev)
		if i > from && size+n > limit {
			out = append(out, &pb.WatchResponse{Header: r.Header, WatchId: r.WatchId,
				Events: r.Events[from:i], Fragment: true})
			from, size = i, 0
		}
		size += n
	}
	return append(out, &pb.WatchResponse{Header: r.Header, WatchId: r.WatchId,
		Events: r.Events[from:]})
}

// watchKey is what two watches must have in common to share a watch of the cluster.
type watchKey struct {
	group    string
	key      string // in the cluster
	end      string // in the cluster
	prevKV   bool
	noPut    bool
	noDelete bool
	progress bool
	pieces   bool
	notifies bool // it is on the stream for watches with notifications: see upstream
}

func keyOf(group string, q *pb.WatchCreateRequest, n namespace) watchKey {
	key := string(q.Key)
	if key == "" {
		key = "\x00"
	}
	return watchKey{
		group:    group,
		key:      string(n) + key,
		end:      n.end(string(q.RangeEnd)),
		prevKV:   q.PrevKv,
		noPut:    slices.Contains(q.Filters, pb.WatchCreateRequest_NOPUT),
		noDelete: slices.Contains(q.Filters, pb.WatchCreateRequest_NODELETE),
		progress: q.ProgressNotify,
		pieces:   q.Fragment,
		notifies: q.ProgressNotify,
	}
}

func (k watchKey) options(next int64) []client.OpOption {
	o := []client.OpOption{client.WithRange(k.end), client.WithRev(next),
		client.WithCreatedNotify()}
	for _, x := range []struct {
		set bool
		opt client.OpOption
	}{
		{k.prevKV, client.WithPrevKV()},
		{k.noPut, client.WithFilterPut()},
		{k.noDelete, client.WithFilterDelete()},
		{k.progress, client.WithProgressNotify()},
		{k.pieces, client.WithFragment()},
	} {
		if x.set {
			o = append(o, x.opt)
		}
	}
	return o
}
