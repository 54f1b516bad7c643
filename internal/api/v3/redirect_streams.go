package v3

import (
	"context"
	"math"
	"strings"
	"sync"
	"sync/atomic"
	"time"

	pb "go.etcd.io/etcd/api/v3/etcdserverpb"
	"google.golang.org/grpc/health/grpc_health_v1"

	"github.com/cairn-kv/cairn/internal/api/access"
	"github.com/cairn-kv/cairn/internal/api/rpc"
	"github.com/cairn-kv/cairn/internal/watch"
	"github.com/cairn-kv/cairn/internal/wire"
	"github.com/cairn-kv/cairn/internal/wire/methods"
)

// progressWithin is the time that a watch gets to send its revision before it ends.
const progressWithin = 50 * time.Millisecond

// streamKind is what decides whether a watch or a keep-alive stream leaves a sick member.
type streamKind struct {
	keepAlive bool
	resumes   bool // its client opens it again after an error
	logsIn    bool // it has a token, and etcd's client logs in for each new stream
	hurries   bool // its client has asked to leave a member that is sick, or has no leader
	plain     bool // it has a watcher that does not accept progress
	// oneWay is set for a watch that requires a leader, and cannot come back without a login.
	oneWay bool
}

// needsAnother reports whether the stream is of no use on a member with this health, and whether
// its client can take it elsewhere.
func (s streamKind) needsAnother(h wire.Health) bool {
	switch {
	case h.Stage < wire.StageLasting || !h.Redirects():
		return false // a slow election moves no stream, and neither does an outage of all members
	case s.keepAlive && (h.Cause == wire.CauseLateLog || h.Cause == wire.CauseBehind):
		return false // the leader renews leases
	case s.oneWay && h.Cause == wire.CauseNoQuorum:
		return false // a login needs a quorum, so the watch would not learn of the lost leader
	}
	// Another client may have no other endpoint, and may lose the stream for good.
	return s.resumes || h.Cause == wire.CauseCorrupt
}

// patience returns how long after the beginning of a sickness an open stream stays. ttl is that of
// its shortest lease, or 0.
//
// A member without a quorum cannot know whether the next moment ends its outage. A needless move
// costs nothing, unless it costs a login: the logins of all clients at once can take longer than
// their leases last. So these streams wait as long as etcd waits before it tells of a lost leader.
// A client renews after a third of the TTL, and the member notices a fault within an election
// timeout. The last third remains for the client to reach another member.
//
// A plain watch waits as long for a fault that may be short. Its program can notice a move: the
// missed revisions then come in one response.
func (s streamKind) patience(h wire.Health, electionTimeout, ttl time.Duration) time.Duration {
	switch {
	case s.plain && !s.hurries && (h.Cause == wire.CauseNoQuorum || h.Cause == wire.CauseLateLog):
		return etcdWaitsAtLeast * electionTimeout
	case !s.logsIn || h.Cause != wire.CauseNoQuorum:
		return 0
	case ttl > 0:
		return min(etcdWaitsAtLeast*electionTimeout, ttl/3-electionTimeout)
	}
	return etcdWaitsAtLeast * electionTimeout
}

// streamKindOf returns false for a method whose streams never move.
func streamKindOf(ctx context.Context, method string) (_ streamKind, movable bool) {
	keepAlive := method == pb.Lease_LeaseKeepAlive_FullMethodName
	if methods.Of(method).Redirect != methods.Moves {
		return streamKind{}, false
	}
	asks := len(rpc.Metadata(ctx, strings.ToLower(wire.RetryHeader))) > 0
	logsIn := access.HasToken(ctx)
	keepsToken := asks || len(rpc.Metadata(ctx, wire.HidesProgressKey)) > 0
	return streamKind{keepAlive: keepAlive, resumes: asks || retries(ctx) && !viaHTTPProxy(ctx),
		logsIn: logsIn, hurries: asks || needsLeader(ctx),
		oneWay: !keepAlive && needsLeader(ctx) && logsIn && !keepsToken}, true
}

// viaHTTPProxy reports whether a move might silence the watches of a call.
func viaHTTPProxy(ctx context.Context) bool { return access.ViaHTTPProxy(ctx) }

// movableStream is an open stream that a sick member may end.
type movableStream struct {
	streamKind
	end   func(error)
	until time.Time // before this time, the stream does not move

	watch       atomic.Pointer[watch.Stream] // nil for a keep-alive stream
	leaving     atomic.Bool                  // moveWatch runs, or has succeeded
	shortestTTL atomic.Int64                 // of the leases that it has renewed, in seconds
}

type movableKey struct{}

// movableIn returns the stream of a context, or one that nobody looks at.
func movableIn(ctx context.Context) *movableStream {
	if s, ok := ctx.Value(movableKey{}).(*movableStream); ok {
		return s
	}
	return new(movableStream)
}

func (s *movableStream) renewed(ttlSeconds int64) {
	if old := s.shortestTTL.Load(); ttlSeconds > 0 && (old == 0 || ttlSeconds < old) {
		s.shortestTTL.Store(ttlSeconds)
	}
}

// movableStreams are the open streams that a sick member ends.
type movableStreams struct {
	mu        sync.Mutex
	open      map[*movableStream]struct{}
	sickSince time.Time // zero while the member keeps its clients
}

func (m *movableStreams) locked(f func()) {
	m.mu.Lock()
	defer m.mu.Unlock()
	f()
}

// sickFor has no limit while the member keeps its clients.
func (m *movableStreams) sickFor() (d time.Duration) {
	d = math.MaxInt64
	m.locked(func() {
		if !m.sickSince.IsZero() {
			d = time.Since(m.sickSince)
		}
	})
	return d
}

// move ends the streams that must move.
func (m *movableStreams) move(h wire.Health, electionTimeout time.Duration) {
	m.mu.Lock()
	defer m.mu.Unlock()
	now := time.Now()
	if !h.Sick() || !h.Redirects() {
		m.sickSince = time.Time{}
		return
	}
	if m.sickSince.IsZero() {
		m.sickSince = now
	}
	err := wire.Unavailable(h.Cause.Text())
	for s := range m.open {
		if !s.needsAnother(h) || now.Before(s.until) {
			continue
		}
		kind, w := s.streamKind, s.watch.Load()
		kind.plain = w != nil && w.HasPlainWatcher()
		ttl := time.Duration(s.shortestTTL.Load()) * time.Second
		switch {
		case now.Sub(m.sickSince) < kind.patience(h, electionTimeout, ttl):
		case w == nil || h.Cause == wire.CauseCorrupt:
			delete(m.open, s)
			s.end(err)
		case s.leaving.CompareAndSwap(false, true):
			s.until = now.Add(electionTimeout) // the next attempt, if the stream stays
			go s.moveWatch(w, err)
		}
	}
}

// moveWatch ends a watch stream, unless that would harm one of its watchers. The stream then stays,
// as it does with etcd.
func (s *movableStream) moveWatch(w *watch.Stream, err error) {
	if !w.PrepareMove() {
		s.leaving.Store(false)
		return
	}
	time.AfterFunc(progressWithin, func() { s.end(err) })
}

// redirectStream returns an error if the client should open a new stream on another member.
//
// A watch that keeps coming back has no other endpoint. It is admitted, because it can read the
// history here. A keep-alive stream that is of no use here is never admitted: its client loses
// nothing by trying again. Neither rule decides when a stream ends: followLeader does.
func (g *interceptor) redirectStream(ctx context.Context, method string) error {
	h, changed := g.cfg.Health.Health()
	if !h.Sick() || !h.Redirects() {
		return nil
	}
	s, movable := streamKindOf(ctx, method)
	if !movable || !s.resumes || !s.needsAnother(h) && !g.missesLogin(ctx) {
		return nil
	}
	switch {
	case s.keepAlive && s.logsIn && g.hasNewToken(ctx):
		g.keepAway(ctx)
	case s.keepAlive:
		g.shuffleEndpoints(ctx)
	case g.hasComeBack(ctx, callKey{host: hostOf(ctx), method: method}):
		return nil
	}
	await(ctx, changed, clientPause) // some clients retry without a pause of their own
	// A login that this member has missed proves that the client has a better place.
	if needsLeader(ctx) && g.leaderIsOverdue() && !g.missesLogin(ctx) {
		return wire.ErrNoLeader
	}
	return wire.Unavailable(h.Cause.Text())
}

// hasComeBack counts the refusal of a watch, and reports whether it is one too many.
func (g *interceptor) hasComeBack(ctx context.Context, key callKey) bool {
	before := g.refused.get(key)
	switch count := before.next(); {
	case count > stayAfter:
		g.refused.set(key, 0)
		return true
	case count != before.count:
		if g.refused.set(key, count); count%reconnectAfter == 0 {
			g.askToReconnect(ctx)
		}
	}
	return false
}

// shuffleEndpoints asks the client of a refused keep-alive stream to reconnect, unless this is its
// first refusal. etcd's client makes two attempts a second, and takes its endpoints in turn. If it
// makes other calls at a steady rate, each attempt can come here, until the lease is lost. After a
// new connection, it begins at a random endpoint, and a load balancer chooses anew.
func (g *interceptor) shuffleEndpoints(ctx context.Context) {
	call, key := rpc.CallOf(ctx), callKey{connection: connectionOf(ctx)}
	if call == nil {
		return
	}
	if g.reconnected.get(key).count > 0 || call.ConnectionAge() < g.movable.sickFor() {
		call.DrainIfOlder(forgetCall) // KeepAliveOnce comes back sooner, and needs no help
	} else {
		g.reconnected.set(key, 1)
	}
}

// runMovable is runEndable for a stream that a sick member may end. If the member is sick already,
// the stream gets a request timeout to read the history.
func (g *interceptor) runMovable(ctx context.Context, method string,
	run func(context.Context) error) error {
	kind, movable := streamKindOf(ctx, method)
	if !movable {
		return g.runEndable(ctx, needsLeader(ctx), run)
	}
	s, m := &movableStream{streamKind: kind}, g.movable
	ctx, s.end = context.WithCancelCause(ctx)
	defer s.end(nil)
	if h, _ := g.cfg.Health.Health(); s.needsAnother(h) && h.Cause != wire.CauseCorrupt {
		s.until = time.Now().Add(g.RequestTimeout())
	}
	m.locked(func() { m.open[s] = struct{}{} })
	defer m.locked(func() { delete(m.open, s) })
	err := g.runEndable(context.WithValue(ctx, movableKey{}, s), needsLeader(ctx), run)
	if h, _ := g.cfg.Health.Health(); h.Sick() && kind.keepAlive && kind.logsIn {
		// Whatever has ended the stream, its client may come back with this token.
		g.tokens.set(tokenKey(ctx), tokenOld)
	}
	if cause := context.Cause(ctx); err != nil && wire.IsRefusal(cause) {
		if !retries(ctx) {
			g.askToReconnect(ctx)
		}
		return cause
	}
	return err
}

// followHealth moves streams, and updates gRPC's health service, until the server stops.
func (s *Server) followHealth() {
	g := s.interceptor
	for {
		h, changed := g.cfg.Health.Health()
		s.publishHealth()
		g.movable.move(h, g.cfg.ElectionTimeout)
		var again <-chan time.Time // for the streams that have stayed, or begin meanwhile
		if h.Sick() {
			again = time.After(g.cfg.ElectionTimeout / 10)
		} else if h.Stage == wire.StageWell {
			g.refused.clear()
		}
		select {
		case <-s.quit:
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
	v := s.interceptor.cfg.Health.Verdict()
	state := grpc_health_v1.HealthCheckResponse_SERVING
	if v.Stage != wire.StageWell || s.Obstacle() != "" {
		state = grpc_health_v1.HealthCheckResponse_NOT_SERVING
	}
	s.health.SetServingStatus("", state)
}
