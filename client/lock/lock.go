// Package lock has locks that several processes share. A Lock uses the same keys as
// concurrency.Mutex and as etcd's clients in all languages, so all of them exclude each other.
//
// A lock is held as long as its lease lives. A process that was paused, or cut off, may still work
// when others have the lock. Held has three answers to that: Context ends before the lease does,
// Guarded makes the server refuse late writes, and Token lets other systems refuse them.
package lock

import (
	"context"
	"errors"
	"fmt"
	"time"

	"github.com/cairn-kv/cairn/client"
	"github.com/cairn-kv/cairn/client/concurrency"
	"github.com/cairn-kv/cairn/client/internal/session"
)

var (
	// ErrHeld is returned by TryAcquire if somebody else has the lock.
	ErrHeld = errors.New("somebody else has the lock")
	// ErrLost is the cause of a Held.Context that ended because the lock may be lost.
	ErrLost = errors.New("the lock may be lost")
	// ErrReleased is the cause of a Held.Context that ended with Release.
	ErrReleased = errors.New("the lock was released")
)

const (
	// askWithin is how long Held.Run waits for the answer whether the lock is lost.
	askWithin = 5 * time.Second
	// reserve is the share of the TTL that remains when Held.Context ends.
	reserve = 10
)

// Lock is a lock with a name. It holds nothing; only Client and Name are required.
type Lock struct {
	Client *client.Client
	Name   string
	// TTL is how long a dead holder keeps the lock from others: whole seconds, 15 s if it is 0.
	TTL time.Duration
}

// Do holds the lock while f runs. The context of f ends if the lock may be lost: see
// Held.Context. Then Do returns ErrLost, unless f has failed for another reason.
func (l Lock) Do(ctx context.Context, f func(ctx context.Context, h *Held) error) error {
	h, err := l.Acquire(ctx)
	if err != nil {
		return err
	}
	return h.Run(ctx, f)
}

// Acquire waits for the lock. ctx limits only the waiting. If no server can be reached at its end,
// Acquire returns up to 5 s later, because it tries to leave the queue.
func (l Lock) Acquire(ctx context.Context) (*Held, error) {
	return l.acquire(ctx, (*concurrency.Mutex).Lock)
}

// TryAcquire takes the lock if it is free, and returns ErrHeld otherwise.
func (l Lock) TryAcquire(ctx context.Context) (*Held, error) {
	return l.acquire(ctx, (*concurrency.Mutex).TryLock)
}

func (l Lock) acquire(
	ctx context.Context, lock func(*concurrency.Mutex, context.Context) error,
) (*Held, error) {
	if err := session.Validate(l.Name, l.TTL); err != nil {
		return nil, fmt.Errorf("lock %q: %w", l.Name, err)
	}
	var m *concurrency.Mutex
	s, err := session.For(ctx, l.Client, l.TTL, func(s *concurrency.Session) error {
		m = concurrency.NewMutex(s, l.Name)
		return lock(m, ctx)
	})
	if errors.Is(err, concurrency.ErrLocked) {
		err = ErrHeld
	}
	if err != nil {
		return nil, fmt.Errorf("lock %q: %w", l.Name, err)
	}
	return Hold(s, m.Rev(), m.IsOwner()), nil
}
