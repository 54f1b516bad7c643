package objects

import (
	"context"
	"fmt"
	"time"
)

const (
	callLimit = 15 * time.Second
	getLimit  = 3 * time.Minute // the size is not known
	slowest   = 128 << 10       // bytes a second, for the limit of Create
	maxCalls  = 128             // that run at once, with those that were given up
)

// Timed gives each call a time limit. A call also returns in time if the store ignores its context,
// as a network file system does whose server is gone.
func Timed(s Store) Store { return timed{s, make(chan struct{}, maxCalls)} }

type timed struct {
	store Store
	calls chan struct{}
}

func within[T any](
	ctx context.Context, t timed, limit time.Duration, call func(context.Context) (T, error),
) (none T, _ error) {
	if err := ctx.Err(); err != nil {
		return none, err
	}
	ctx, cancel := context.WithTimeoutCause(ctx, limit,
		fmt.Errorf("the store has not answered in %v", limit))
	defer cancel()
	select {
	case t.calls <- struct{}{}:
	case <-ctx.Done():
		return none, context.Cause(ctx)
	}
	var result T
	done := make(chan error, 1)
	go func() {
		var err error
		result, err = call(ctx)
		<-t.calls
		done <- err
	}()
	select {
	case err := <-done:
		return result, err
	case <-ctx.Done():
		return none, context.Cause(ctx)
	}
}

func (t timed) Create(ctx context.Context, name string, data []byte) error {
	limit := callLimit + time.Duration(len(data)/slowest)*time.Second
	_, err := within(ctx, t, limit, func(ctx context.Context) (any, error) {
		return nil, t.store.Create(ctx, name, data)
	})
	return err
}

func (t timed) Get(ctx context.Context, name string) ([]byte, error) {
	return within(ctx, t, getLimit, func(ctx context.Context) ([]byte, error) {
		return t.store.Get(ctx, name)
	})
}

func (t timed) List(ctx context.Context, folder string) ([]Item, error) {
	return within(ctx, t, callLimit, func(ctx context.Context) ([]Item, error) {
		return t.store.List(ctx, folder)
	})
}

func (t timed) Delete(ctx context.Context, name string) error {
	_, err := within(ctx, t, callLimit, func(ctx context.Context) (any, error) {
		return nil, t.store.Delete(ctx, name)
	})
	return err
}
