package v3

import (
	"context"
	"time"

	"github.com/cairn-kv/cairn/internal/base/clock"
	"github.com/cairn-kv/cairn/internal/wire"
)

const leaderlessLooks = 3

// followLeader ends the calls that require a leader when there was none in leaderlessLooks checks
// in a row. It runs until the server stops.
func (g *interceptor) followLeader(quit <-chan struct{}) {
	for without := 0; ; {
		select {
		case <-quit:
			return
		case <-time.After(clock.UntilNext(g.cfg.ElectionTimeout)):
		}
		if g.Leader() != 0 {
			without = 0
		} else if without++; without >= leaderlessLooks {
			g.leads.end(wire.ErrNoLeader)
		}
	}
}

// leaderPoll is the time between two looks of a call that waits for a leader.
const leaderPoll = 5 * time.Millisecond

// awaitLeader waits until a leader is known, at most for an election timeout. A member that hands
// leadership over and stops sends its clients to the others, which may not know the next leader for
// some milliseconds. An error would end a watch of etcd's client for good.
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
