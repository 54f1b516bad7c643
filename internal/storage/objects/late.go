package objects

import (
	"context"
	"sync"
	"time"
)

// Late returns a store in time, although open may hang: it looks at a directory, or runs the
// program that has the credentials. Each call waits for open, within the limits of Timed. Late
// returns an error only if open fails within patience. After a later failure, the next call opens
// the store again.
func Late(
	open func() (_ Store, release func(), _ error), patience time.Duration,
) (_ Store, release func(), _ error) {
	ctx, cancel := context.WithCancel(context.Background())
	l := &lateStore{open: open, life: ctx}
	waiting, stop := context.WithTimeout(ctx, patience)
	defer stop()
	_, err := l.await(waiting)
	if err != nil && waiting.Err() == nil {
		cancel()
		return nil, nil, err
	}
	return Timed(l), cancel, nil
}

type lateStore struct {
	open func() (Store, func(), error)
	life context.Context // the store is released at its end

	mu      sync.Mutex
	attempt *openAttempt // nil after a failure
}

type openAttempt struct {
	done  chan struct{}
	store Store
	err   error
}

func (l *lateStore) await(ctx context.Context) (Store, error) {
	l.mu.Lock()
	if l.attempt == nil {
		l.attempt = &openAttempt{done: make(chan struct{})}
		go l.runAttempt(l.attempt) // nothing can stop a system call that hangs
	}
	a := l.attempt
	l.mu.Unlock()
	select {
	case <-a.done:
		return a.store, a.err
	case <-ctx.Done():
		return nil, ctx.Err()
	}
}

func (l *lateStore) runAttempt(a *openAttempt) {
	defer close(a.done)
	var release func()
	a.store, release, a.err = l.open()
	if a.err == nil {
		context.AfterFunc(l.life, release)
		return
	}
	l.mu.Lock()
	defer l.mu.Unlock()
	l.attempt = nil
}

func (l *lateStore) Create(ctx context.Context, name string, data []byte) error {
	store, err := l.await(ctx)
	if err != nil {
		return err
	}
	return store.Create(ctx, name, data)
}

func (l *lateStore) Get(ctx context.Context, name string) ([]byte, error) {
	store, err := l.await(ctx)
	if err != nil {
		return nil, err
	}
	return store.Get(ctx, name)
}

func (l *lateStore) List(ctx context.Context, folder, after string) ([]Item, error) {
	store, err := l.await(ctx)
	if err != nil {
		return nil, err
	}
	return store.List(ctx, folder, after)
}

func (l *lateStore) Delete(ctx context.Context, name string) error {
	store, err := l.await(ctx)
	if err != nil {
		return err
	}
	return store.Delete(ctx, name)
}
