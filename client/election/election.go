// Package election makes one of several processes the leader. It uses the same keys as
// concurrency.Election and as etcd's clients in all languages.
package election

import (
	"context"
	"errors"
	"fmt"
	"iter"
	"time"

	"go.etcd.io/etcd/api/v3/v3rpc/rpctypes"

	"github.com/cairn-kv/cairn/client"
	"github.com/cairn-kv/cairn/client/concurrency"
	"github.com/cairn-kv/cairn/client/internal/session"
	"github.com/cairn-kv/cairn/client/lock"
	"github.com/cairn-kv/cairn/internal/base/clock"
)

// Election is an election with a name. It holds nothing; Client, Name and ID are required.
type Election struct {
	Client *client.Client
	Name   string
	// ID is what other processes read about the leader, such as its address.
	ID string
	// TTL is how long a dead leader keeps others from leading: whole seconds, 15 s if it is 0.
	TTL time.Duration
}

// Run calls lead whenever this process becomes the leader. The context of lead ends when the
// leadership may be lost; then Run waits for lead to return, and takes part again. Run ends with
// ctx, or when lead returns while this process still leads. It returns the error of lead or of ctx.
func (e Election) Run(
	ctx context.Context, lead func(ctx context.Context, h *lock.Held) error,
) error {
	if err := session.Validate(e.Name, e.TTL); err != nil {
		return fmt.Errorf("election %q: %w", e.Name, err)
	}
	for {
		h, err := e.win(ctx)
		switch {
		case err == nil:
			if err := h.Run(ctx, lead); !h.Lost() {
				return err
			}
		case ctx.Err() == nil && !session.Transient(e.Client, err):
			return fmt.Errorf("election %q: %w", e.Name, err)
		}
		if err := clock.Sleep(ctx, session.RetryPause); err != nil {
			return err
		}
	}
}

// win waits until this process leads.
func (e Election) win(ctx context.Context) (*lock.Held, error) {
	var candidate *concurrency.Election
	s, err := session.For(ctx, e.Client, e.TTL, func(s *concurrency.Session) error {
		candidate = concurrency.NewElection(s, e.Name)
		return candidate.Campaign(ctx, e.ID)
	})
	if err != nil {
		return nil, err
	}
	return lock.Hold(s, candidate.Rev(), client.Compare(client.CreateRevision(candidate.Key()), "=",
		candidate.Rev())), nil
}

// Leaders gives the ID of the leader, or "" if there is none, now and after each change. A leader
// that leads only for a moment may be left out.
func (e Election) Leaders(ctx context.Context) iter.Seq2[string, error] {
	return func(yield func(string, error) bool) {
		last, first := "", true
		for {
			resp, err := concurrency.Leader(ctx, e.Client, e.Name)
			if err == nil || errors.Is(err, concurrency.ErrElectionNoLeader) {
				leader := ""
				if len(resp.Kvs) > 0 {
					leader = string(resp.Kvs[0].Value)
				}
				if (first || leader != last) && !yield(leader, nil) {
					return
				}
				last, first = leader, false
				err = e.awaitChange(ctx, resp.Header.Revision+1)
			}
			if ctx.Err() != nil || err != nil && !session.Transient(e.Client, err) {
				yield("", errors.Join(ctx.Err(), err))
				return
			}
			if err != nil {
				_ = clock.Sleep(ctx, session.RetryPause)
			}
		}
	}
}

// awaitChange waits until a candidate comes, goes, or changes its ID.
func (e Election) awaitChange(ctx context.Context, rev int64) error {
	ctx, cancel := context.WithCancel(ctx)
	defer cancel()
	resp, ok := <-e.Client.Watch(ctx, e.Name+"/", client.WithPrefix(), client.WithRev(rev))
	if err := resp.Err(); ok && !errors.Is(err, rpctypes.ErrCompacted) {
		return err
	}
	return ctx.Err()
}
