package v3

import (
	"context"
	"time"

	"github.com/cairn-kv/cairn/internal/base/clock"
	"github.com/cairn-kv/cairn/internal/wire"
)

// leaderWatch ends the streams that require a leader when there was none in three checks in a
// row. It owns one goroutine, which stop ends.
type leaderWatch struct {
	*calls
	quit chan struct{}
	done chan struct{}
}

const leaderlessLooks = 3

func newLeaderWatch(b Member, every time.Duration) *leaderWatch {
	l := &leaderWatch{calls: newCalls(), quit: make(chan struct{}), done: make(chan struct{})}
	go func() {
		defer close(l.done)
		without := 0
		for {
			select {
			case <-l.quit:
				return
			case <-time.After(clock.UntilNext(every)):
			}
			if b.Leader() != 0 {
				without = 0
				continue
			}
			if without++; without >= leaderlessLooks {
				l.end(wire.ErrNoLeader)
			}
		}
	}()
	return l
}

func (l *leaderWatch) stop() {
	close(l.quit)
	<-l.done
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
