package recipe

import (
	"context"
	"sync"

	"github.com/cairn-kv/cairn/client"
	"github.com/cairn-kv/cairn/client/concurrency"
)

// RWMutex is held by any number of readers or by one writer. Who asks first gets it first. It is
// not for concurrent use; give each goroutine one of its own.
//
// A wait fails with concurrency.ErrSessionExpired if the session or its key is lost meanwhile.
type RWMutex struct {
	s      *concurrency.Session
	prefix string

	mu   sync.Mutex
	held *heldKey // the newest one
}

// heldKey is the key of a call that has succeeded, and has no Unlock yet. The keys form a list,
// because a slice would keep programs from comparing an RWMutex.
type heldKey struct {
	key     *RemoteKV
	earlier *heldKey
}

// NewRWMutex returns the lock whose keys are below prefix.
func NewRWMutex(s *concurrency.Session, prefix string) *RWMutex {
	return &RWMutex{s: s, prefix: prefix + "/"}
}

// RLock waits until there is no writer before this reader.
func (rwm *RWMutex) RLock() error { return rwm.RLockContext(rwm.s.Ctx()) }

// RLockContext is RLock, and ends with ctx.
func (rwm *RWMutex) RLockContext(ctx context.Context) error {
	return rwm.lock(ctx, "read", rwm.prefix+"write/")
}

// Lock waits until there is nobody before this writer.
func (rwm *RWMutex) Lock() error { return rwm.LockContext(rwm.s.Ctx()) }

// LockContext is Lock, and ends with ctx.
func (rwm *RWMutex) LockContext(ctx context.Context) error {
	return rwm.lock(ctx, "write", rwm.prefix)
}

// RUnlock releases the lock of a reader. After an error, call it again.
func (rwm *RWMutex) RUnlock() error { return rwm.Unlock() }

// Unlock releases the lock of a writer. After an error, call it again.
func (rwm *RWMutex) Unlock() error {
	mine := rwm.takeHeld()
	if mine == nil {
		return nil
	}
	err := mine.Delete()
	if err != nil {
		rwm.addHeld(mine)
	}
	return err
}

func (rwm *RWMutex) addHeld(mine *RemoteKV) {
	rwm.mu.Lock()
	defer rwm.mu.Unlock()
	rwm.held = &heldKey{mine, rwm.held}
}

// takeHeld removes the newest key from held. It returns nil if there is none.
func (rwm *RWMutex) takeHeld() *RemoteKV {
	rwm.mu.Lock()
	defer rwm.mu.Unlock()
	newest := rwm.held
	if newest == nil {
		return nil
	}
	rwm.held = newest.earlier
	return newest.key
}

// lock adds a key and waits until there is no older one among the others.
func (rwm *RWMutex) lock(ctx context.Context, kind, others string) error {
	turn := func(ctx context.Context, mine *RemoteKV) error {
		for {
			resp, err := mine.c.Get(ctx, others, append(client.WithLastRev(),
				client.WithMaxModRev(mine.rev-1))...)
			if err != nil || len(resp.Kvs) == 0 {
				return err
			}
			if err := waitGone(ctx, mine.c, string(resp.Kvs[0].Key)); err != nil {
				return err
			}
		}
	}
	mine, err := waitWithKey(ctx, rwm.s, rwm.prefix+kind, turn)
	if err == nil {
		rwm.addHeld(mine)
	}
	return err
}
