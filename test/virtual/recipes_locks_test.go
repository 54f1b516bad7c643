//go:build long

package virtual_test

import (
	"context"
	"errors"
	"sync/atomic"
	"time"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"github.com/cairn-kv/cairn/client"
	"github.com/cairn-kv/cairn/client/concurrency"
	"github.com/cairn-kv/cairn/client/election"
	recipe "github.com/cairn-kv/cairn/client/experimental/recipes"
	"github.com/cairn-kv/cairn/client/lock"
)

// contender is one party of a lock or an election.
type contender struct {
	acquire func(context.Context) error
	release func(context.Context) error
	// again says that a holder may call acquire again, and then releases once.
	again bool
	// owner returns the guard for the writes of the holder. It may be nil.
	owner func() client.Cmp
	// warned reports whether the holder knows that it may have lost its claim. It may be nil.
	warned func() bool
}

// exclusiveClaim is a recipe in which the victim and its rivals exclude each other.
type exclusiveClaim struct{ victim, rival func(*actor) contender }

const claimName = "claim"

var (
	mutexClaim    = exclusiveClaim{mutexContender, mutexContender}
	tryLockClaim  = exclusiveClaim{tryLockContender, mutexContender}
	campaignClaim = exclusiveClaim{campaignContender, campaignContender}
	writerClaim   = exclusiveClaim{writerContender, writerContender}
	readerClaim   = exclusiveClaim{readerContender, writerContender}
	lockClaim     = exclusiveClaim{lockContender, lockContender}
	runClaim      = exclusiveClaim{runContender, runContender}
)

func mutexContender(a *actor) contender {
	m := concurrency.NewMutex(a.session(), claimName)
	return contender{acquire: m.Lock, release: m.Unlock, again: true, owner: m.IsOwner}
}

func tryLockContender(a *actor) contender {
	m := concurrency.NewMutex(a.session(), claimName)
	return contender{release: m.Unlock, acquire: func(ctx context.Context) error {
		for {
			if err := m.TryLock(ctx); !errors.Is(err, concurrency.ErrLocked) {
				return err
			}
			time.Sleep(time.Second)
		}
	}}
}

func campaignContender(a *actor) contender {
	e := concurrency.NewElection(a.session(), claimName)
	return contender{release: e.Resign, again: true,
		acquire: func(ctx context.Context) error { return e.Campaign(ctx, "value") },
		owner: func() client.Cmp {
			return client.Compare(client.CreateRevision(e.Key()), "=", e.Rev())
		}}
}

func writerContender(a *actor) contender {
	m := recipe.NewRWMutex(a.session(), claimName)
	return contender{acquire: m.LockContext,
		release: func(context.Context) error { return m.Unlock() }}
}

func readerContender(a *actor) contender {
	m := recipe.NewRWMutex(a.session(), claimName)
	return contender{acquire: m.RLockContext,
		release: func(context.Context) error { return m.RUnlock() }}
}

func lockContender(a *actor) contender {
	var held *lock.Held
	return contender{
		acquire: func(ctx context.Context) (err error) {
			held, err = lock.Lock{Client: a.Client, Name: claimName, TTL: a.ttl}.Acquire(ctx)
			return err
		},
		release: func(context.Context) error { return held.Release() },
		owner:   func() client.Cmp { return held.Owner() },
		warned:  func() bool { return held.Lost() },
	}
}

// runContender leads once.
func runContender(a *actor) contender {
	var held *lock.Held
	var stop context.CancelFunc
	var ended chan error
	e := election.Election{Client: a.Client, Name: claimName, ID: "value", TTL: a.ttl}
	return contender{
		acquire: func(ctx context.Context) error {
			running, cancel := context.WithCancel(a.s.ctx)
			defer context.AfterFunc(ctx, cancel)()
			won, result := make(chan *lock.Held, 1), make(chan error, 1)
			stop, ended = cancel, result
			go func() {
				defer close(result)
				result <- e.Run(running, func(ctx context.Context, h *lock.Held) error {
					defer cancel()
					won <- h
					<-ctx.Done()
					return nil
				})
			}()
			select {
			case held = <-won:
				return nil
			case err := <-result:
				return err
			}
		},
		release: func(context.Context) error {
			stop()
			return <-ended
		},
		owner:  func() client.Cmp { return held.Owner() },
		warned: func() bool { return held.Lost() },
	}
}

// checkWaiting lets the victim wait between two rivals. There is one holder at a time, and the
// victim holds up nobody after its call has failed.
func (c exclusiveClaim) checkWaiting(s *story, victim *actor) {
	var holders atomic.Int32
	work := func(who contender) error {
		assert.EqualValues(s.t, 1, holders.Add(1), "two holders")
		time.Sleep(3 * time.Second)
		holders.Add(-1)
		return who.release(s.ctx)
	}
	first, second, third := c.rival(s.bystander()), c.victim(victim), c.rival(s.bystander())
	require.NoError(s.t, first.acquire(s.ctx))
	holders.Add(1)
	victims := s.begin(func() error {
		if err := victim.call(second.acquire); err != nil {
			return err
		}
		assert.NotEmpty(s.t, victim.keys(), "the wait has ended without a key")
		return work(second)
	})
	rivals := s.begin(func() error {
		if err := third.acquire(s.ctx); err != nil {
			return err
		}
		return work(third)
	})
	victim.strike()
	s.settle()
	holders.Add(-1)
	require.NoError(s.t, first.release(s.ctx))

	require.NoError(s.t, rivals.result("the last rival has had its turn"))
	if err := victims.result("the call of the victim ends"); victim.mishap.harmless() {
		require.NoError(s.t, err)
	}
	s.await("no key is left", func() bool { return s.count(claimName) == 0 })
}

// checkHolding lets a rival wait for the victim. It gets its turn only if the victim has lost its
// key. Then the guard of the victim fails, and the victim knows it, where the recipe has that.
func (c exclusiveClaim) checkHolding(s *story, victim *actor) {
	holder, next := c.victim(victim), c.rival(s.bystander())
	require.NoError(s.t, holder.acquire(victim.ctx))
	rivals := s.begin(func() error {
		err := next.acquire(s.ctx)
		if err == nil && holder.warned != nil && victim.mishap.is(leaseExpires, clusterDown) {
			assert.True(s.t, holder.warned(), "the warning has to come before the expiry")
		}
		return err
	})
	if holder.again {
		_ = victim.call(holder.acquire) // with an error, too, the first call still holds
	}
	victim.strike()
	s.settle()

	lost := victim.mishap.takesKey()
	require.Equal(s.t, lost, rivals.succeeded(), "the rival has its turn")
	if holder.warned != nil {
		require.Equal(s.t, lost, holder.warned(), "the holder is warned")
	}
	if holder.owner != nil {
		_, err := client.Guarded(s.bystander(), holder.owner()).Put(s.ctx, "result", "")
		require.Equal(s.t, lost, errors.Is(err, client.ErrGuard), "the guard refuses: %v", err)
	}
	if err := holder.release(s.ctx); !lost {
		require.NoError(s.t, err)
	}
	require.NoError(s.t, rivals.result("the rival has its turn"))
	require.Equal(s.t, 1, s.count(claimName), "a late release leaves the key of the rival")
	require.NoError(s.t, next.release(s.ctx))
}

// checkReleasing lets the victim release until it reports success. Then its key is gone.
func (c exclusiveClaim) checkReleasing(s *story, victim *actor) {
	holder, next := c.victim(victim), c.rival(s.bystander())
	require.NoError(s.t, holder.acquire(s.ctx))
	rivals := s.begin(func() error { return next.acquire(s.ctx) })
	victim.strike()
	err := victim.insist(holder.release)
	if !victim.mishap.takesKey() {
		require.NoError(s.t, err)
		require.Empty(s.t, victim.keys(), "the release has reported success")
	}
	require.NoError(s.t, rivals.result("the rival has its turn"))

	_ = holder.release(s.ctx) // some recipes report that there is nothing to release
	require.Equal(s.t, 1, s.count(claimName), "a second release leaves the key of the rival")
	require.NoError(s.t, next.release(s.ctx))
}
