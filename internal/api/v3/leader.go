package v3

import (
	"context"
	"time"

	"github.com/cairn-kv/cairn/internal/api/access"
	"github.com/cairn-kv/cairn/internal/base/clock"
	"github.com/cairn-kv/cairn/internal/wire"
	"github.com/cairn-kv/cairn/internal/wire/methods"
)

// etcdWaitsUsually is in election timeouts, from the beginning of a fault. An etcd takes one or two
// of them to notice that its leader has gone. Then it looks once in each, and after the third look
// it ends the streams that require a leader.
const etcdWaitsUsually = 4

// followLeader decides when the streams that require a leader end: open ones, and those that their
// clients open again after a move. It runs until the server stops.
func (g *interceptor) followLeader(quit <-chan struct{}) {
	timeout := g.cfg.ElectionTimeout
	var since time.Time // zero while the member reaches a leader
	for {
		_, changed := g.cfg.Health.Health()
		pause := timeout / 10
		if since.IsZero() {
			pause = clock.UntilNext(timeout)
		}
		select {
		case <-quit:
			return
		case <-changed:
		case <-time.After(pause):
		}
		// An etcd that starts accepts no connection, so its clients wait without an error.
		switch cause := g.cfg.Health.Verdict().Cause; {
		case cause == wire.CauseStarting || cause != wire.CauseNoQuorum && g.Leader() != 0:
			since = time.Time{}
		case since.IsZero():
			since = time.Now()
		}
		g.longOutage.Store(!since.IsZero() && time.Since(since) >= etcdWaitsUsually*timeout)
		if g.leaderIsOverdue() {
			g.leads.end(wire.ErrNoLeader)
		}
	}
}

// leaderIsOverdue reports whether an etcd would have ended the streams that require a leader.
func (g *interceptor) leaderIsOverdue() bool { return g.longOutage.Load() && g.Leader() == 0 }

// lacksLeader reports whether a new call that requires a leader fails.
func (g *interceptor) lacksLeader(ctx context.Context, method string) bool {
	if methods.Of(method).Redirect == methods.Moves && access.ClientOf(ctx).ResumesStreams() {
		return g.leaderIsOverdue() // it may be an old stream that this member has moved in vain
	}
	return !g.awaitLeader(ctx)
}

// leaderPoll is the time between two looks of a call that waits for a leader.
const leaderPoll = 5 * time.Millisecond

// awaitLeader waits until a leader is known, at most for an election timeout. A member that hands
// leadership over and stops sends its clients to the others, which may not know the next leader for
// some milliseconds. Many clients do not retry after the error.
func (g *interceptor) awaitLeader(ctx context.Context) bool {
	if g.Leader() != 0 {
		return true
	}
	ctx, cancel := context.WithTimeout(ctx, g.cfg.ElectionTimeout)
	defer cancel()
	ticker := time.NewTicker(leaderPoll)
	defer ticker.Stop()
	for g.Leader() == 0 {
		select {
		case <-ctx.Done():
			return false
		case <-ticker.C:
		}
	}
	return true
}
