package concurrency

import (
	"context"
	"errors"
	"sync"

	"github.com/cairn-kv/cairn/client"

	pb "go.etcd.io/etcd/api/v3/etcdserverpb"
)

var (
	// ErrLocked is returned by TryLock when another session holds the lock.
	ErrLocked = errors.New("mutex: Locked by another session")
	// ErrLockReleased is returned by Unlock without a lock.
	ErrLockReleased = errors.New("mutex: lock has already been released")
)

// Mutex is a lock shared by sessions. A session has only one key for it: a
// second Lock of the same session on the same name succeeds at once, and either
// Unlock releases both. It is not for concurrent use; give each goroutine a
// session.
type Mutex struct {
	place place
	key   string // what Key returns
	hdr   *pb.ResponseHeader
}

// releasedKey is the Key of a Mutex that has left the queue, as in etcd's client.
const releasedKey = "\x00"

// NewMutex names a lock; its key is pfx/leaseHex.
func NewMutex(s *Session, pfx string) *Mutex { return &Mutex{place: newPlace(s, pfx+"/")} }

// Lock waits until the session holds the lock. If the session ends first, it returns
// ErrSessionExpired, and if ctx ends first, the error of ctx. The session then no longer waits for
// the lock.
func (m *Mutex) Lock(ctx context.Context) error { return m.lock(ctx, m.place.await) }

// TryLock takes the lock if it is free, and fails with ErrLocked otherwise.
func (m *Mutex) TryLock(ctx context.Context) error { return m.lock(ctx, m.confirmFirst) }

// lock enters the queue. If there are older keys, turn decides whether the session gets the lock.
func (m *Mutex) lock(
	ctx context.Context, turn func(context.Context) (*pb.ResponseHeader, error),
) error {
	m.key = m.place.key
	hdr, first, _, err := m.place.enter(ctx, "")
	if err != nil {
		return err
	}
	if !first {
		hdr, err = turn(ctx)
	}
	if err != nil {
		m.place.abandon()
		if !errors.Is(err, ErrSessionExpired) { // etcd's client keeps the name of a lost key
			m.key = releasedKey
		}
		return err
	}
	m.hdr = hdr
	return nil
}

// confirmFirst succeeds if the older keys are gone, or are not part of the queue.
func (m *Mutex) confirmFirst(ctx context.Context) (*pb.ResponseHeader, error) {
	before, _, err := m.place.predecessor(ctx)
	if err != nil {
		return nil, err
	}
	if before != "" {
		return nil, ErrLocked
	}
	return m.place.confirm(ctx)
}

// Unlock gives the lock back. After an error, call it again.
func (m *Mutex) Unlock(ctx context.Context) error {
	if m.place.rev <= 0 {
		return ErrLockReleased
	}
	if _, err := m.place.give(ctx); err != nil {
		return err
	}
	m.key = releasedKey
	return nil
}

// IsOwner returns a comparison for transactions: it holds while the session holds the lock.
func (m *Mutex) IsOwner() client.Cmp { return m.place.isMine() }

// Key is the session's key in the lock. As in etcd's client, it is "" before the first Lock, and
// "\x00" after Unlock, or after a Lock or TryLock that has given up.
func (m *Mutex) Key() string { return m.key }

// Rev is the create revision of Key while the lock is held: it grows with every
// owner and so serves as a fencing token.
func (m *Mutex) Rev() int64 { return m.place.rev }

// AwaitedLease is the lease of the last key that Lock has waited for, or client.NoLease.
func (m *Mutex) AwaitedLease() client.LeaseID { return m.place.awaited }

// Header is that of the response with which the session got the lock.
func (m *Mutex) Header() *pb.ResponseHeader { return m.hdr }

// NewLocker wraps a Mutex as a sync.Locker, whose methods panic on failure.
func NewLocker(s *Session, pfx string) sync.Locker { return locker{NewMutex(s, pfx)} }

type locker struct{ m *Mutex }

func (l locker) Lock() {
	if err := l.m.Lock(l.m.place.s.Client().Ctx()); err != nil {
		panic(err)
	}
}

func (l locker) Unlock() {
	if err := l.m.Unlock(l.m.place.s.Client().Ctx()); err != nil {
		panic(err)
	}
}
