package v3

import (
	"context"
	"math"
	"strings"
	"sync"
	"time"

	pb "go.etcd.io/etcd/api/v3/etcdserverpb"
	"google.golang.org/grpc/health/grpc_health_v1"

	"github.com/cairn-kv/cairn/internal/api/rpc"
	"github.com/cairn-kv/cairn/internal/wire"
)

const (
	// A sick member refuses a new stream after firstHold. The time doubles when the client comes
	// back within forgetStream. After holdDoublings, the client has no better endpoint.
	firstHold     = 10 * time.Millisecond
	holdDoublings = 7
	forgetStream  = 2 * time.Second
	// A proxy such as nginx opens a new connection for each attempt.
	newConnection = 10 * time.Millisecond
	// progressWithin is the time that a watch gets to send its revision before it ends.
	progressWithin = 50 * time.Millisecond
)

// movableStream is a watch or a keep-alive stream, which its client can resume on another member.
type movableStream struct {
	keepAlive bool
	resumes   bool // its client opens it again after an error
	end       func(error)
	// movableStreams.mu guards these.
	progress func()    // sends the revision of a watch; may be nil
	until    time.Time // before this time, the stream does not move
}

// movableOf returns nil for other methods.
func movableOf(ctx context.Context, method string) *movableStream {
	keepAlive := method == pb.Lease_LeaseKeepAlive_FullMethodName
	if !keepAlive && method != pb.Watch_Watch_FullMethodName {
		return nil
	}
	asks := len(rpc.Metadata(ctx, strings.ToLower(wire.RetryHeader))) > 0
	return &movableStream{keepAlive: keepAlive, resumes: asks || retries(ctx)}
}

func (s *movableStream) mustMove(h wire.Health) bool {
	switch {
	case s.keepAlive && (h.Cause == wire.CauseLateLog || h.Cause == wire.CauseBehind):
		return false // the leader renews leases
	case s.resumes || h.Cause == wire.CauseCorrupt:
		return h.Stage >= wire.StageLasting
	}
	return false // its client may have no other endpoint, and may lose the stream for good
}

// movableStreams are the open streams that a sick member ends.
type movableStreams struct {
	refused refusedCalls

	mu        sync.Mutex
	open      map[*movableStream]struct{}
	sickSince time.Time // zero while the member is well
}

func newMovableStreams() *movableStreams {
	return &movableStreams{refused: refusedCalls{forget: forgetStream},
		open: map[*movableStream]struct{}{}}
}

func (m *movableStreams) locked(f func()) {
	m.mu.Lock()
	defer m.mu.Unlock()
	f()
}

// sickFor has no limit while the member is well.
func (m *movableStreams) sickFor() (d time.Duration) {
	d = math.MaxInt64
	m.locked(func() {
		if !m.sickSince.IsZero() {
			d = time.Since(m.sickSince)
		}
	})
	return d
}

// move ends the streams that must move. An idle watch first learns its revision. Otherwise it would
// resume at that of its last event, which may be compacted.
func (m *movableStreams) move(h wire.Health) {
	m.mu.Lock()
	defer m.mu.Unlock()
	now := time.Now()
	if !h.Sick() {
		m.sickSince = time.Time{}
		m.refused.clear()
		for s := range m.open {
			s.until = time.Time{}
		}
		return
	}
	if m.sickSince.IsZero() {
		m.sickSince = now
	}
	err := wire.Unavailable(h.Cause.Text())
	for s := range m.open {
		if !s.mustMove(h) || now.Before(s.until) {
			continue
		}
		delete(m.open, s)
		if s.progress == nil || !s.resumes || h.Cause == wire.CauseCorrupt {
			s.end(err)
			continue
		}
		s.progress()
		time.AfterFunc(progressWithin, func() { s.end(err) })
	}
}

// redirectStream returns an error if the client should open a new stream on another member.
func (g *interceptor) redirectStream(ctx context.Context, method string) error {
	if g.cfg.Health == nil {
		return nil
	}
	h, changed := g.cfg.Health.Health()
	if !h.Sick() {
		return nil
	}
	s := movableOf(ctx, method)
	if s == nil || !s.resumes || !s.mustMove(h) {
		return nil
	}
	key := callKey{connection: connectionOf(ctx), method: method}
	if call := rpc.CallOf(ctx); call == nil || call.ConnectionAge() < newConnection {
		key = callKey{host: hostOf(ctx), method: method}
	}
	count := g.movable.refused.get(key).count
	if count >= holdDoublings {
		return nil
	}
	if await(ctx, changed, firstHold<<count) {
		if h, _ = g.cfg.Health.Health(); !s.mustMove(h) {
			return nil
		}
	}
	if count++; s.keepAlive {
		count++ // its client pauses for long between two attempts
	}
	if count >= reconnectAfter {
		g.askToReconnect(ctx)
	}
	g.movable.refused.set(key, count)
	return wire.Unavailable(h.Cause.Text())
}

// progressKey is the key of the function in a context that onMove calls.
type progressKey struct{}

// onMove registers the function that sends the revision of a watch before the watch moves.
func onMove(ctx context.Context, progress func()) {
	if set, ok := ctx.Value(progressKey{}).(func(func())); ok {
		set(progress)
	}
}

// runMovable is runEndable for a stream that a sick member may end. If the member is sick already,
// the stream gets a request timeout: it can still read the history.
func (g *interceptor) runMovable(ctx context.Context, method string,
	run func(context.Context) error) error {
	s, m := movableOf(ctx, method), g.movable
	if s == nil || g.cfg.Health == nil {
		return g.runEndable(ctx, run)
	}
	ctx, s.end = context.WithCancelCause(ctx)
	defer s.end(nil)
	if h, _ := g.cfg.Health.Health(); s.mustMove(h) && h.Cause != wire.CauseCorrupt {
		s.until = time.Now().Add(g.RequestTimeout())
	}
	m.locked(func() { m.open[s] = struct{}{} })
	defer m.locked(func() { delete(m.open, s) })
	err := g.runEndable(context.WithValue(ctx, progressKey{}, func(progress func()) {
		m.locked(func() { s.progress = progress })
	}), run)
	if cause := context.Cause(ctx); err != nil && wire.IsRefusal(cause) {
		if !retries(ctx) {
			g.askToReconnect(ctx)
		}
		return cause
	}
	return err
}

// followHealth moves streams, and updates gRPC's health service, until the server stops.
func (s *Server) followHealth(quit <-chan struct{}) {
	g := s.interceptor
	for {
		h, changed := g.cfg.Health.Health()
		s.publishHealth()
		g.movable.move(h)
		var again <-chan time.Time // for the streams that begin meanwhile
		if h.Sick() {
			again = time.After(g.cfg.ElectionTimeout / 2)
		} else if h.Stage == wire.StageWell {
			g.refused.clear()
		}
		select {
		case <-quit:
			return
		case <-changed:
		case <-again:
		}
	}
}

// publishHealth updates gRPC's health service.
func (s *Server) publishHealth() {
	s.publishing.Lock()
	defer s.publishing.Unlock()
	var h wire.Health
	if member := s.interceptor.cfg.Health; member != nil {
		h, _ = member.Health()
	}
	state := grpc_health_v1.HealthCheckResponse_SERVING
	if h.Stage != wire.StageWell || s.interceptor.checkReady() != nil {
		state = grpc_health_v1.HealthCheckResponse_NOT_SERVING
	}
	s.health.SetServingStatus("", state)
}
