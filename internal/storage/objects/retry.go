package objects

import (
	"context"
	"errors"
	"fmt"
	"sync/atomic"
	"time"

	"github.com/cairn-kv/cairn/internal/base/clock"
)

const (
	retryFor = 5 * time.Minute
	// retryAtFirstFor applies until the store has responded once. Its address may be wrong.
	retryAtFirstFor = time.Second
	firstPause      = 100 * time.Millisecond
	longestPause    = 10 * time.Second
	warnEvery       = 30 * time.Second
)

// Retrying repeats each Get and List that fails, for some minutes. Any goroutine may call warn.
func Retrying(s Store, warn func(error)) Store { return &retrying{Store: s, warn: warn} }

type retrying struct {
	Store
	warn      func(error)
	responded atomic.Bool
	warned    atomic.Pointer[time.Time]
}

func (r *retrying) repeat(ctx context.Context, name string, call func() error) error {
	began := time.Now()
	for failures := 0; ; failures++ {
		err := call()
		if err == nil || errors.Is(err, ErrNotFound) || errors.Is(err, ErrRefused) {
			r.responded.Store(true)
			return err
		}
		limit := retryAtFirstFor
		if r.responded.Load() || errors.Is(err, ErrSilent) { // Timed gives the next try more time
			limit = retryFor
			if failures == 0 { // a slow download may have worked for long before it failed
				began = time.Now()
			}
		}
		pause := clock.Backoff(firstPause, longestPause, failures)
		if ctx.Err() != nil || time.Since(began)+pause > limit {
			return err
		}
		if limit == retryFor && r.takeTurnToWarn() {
			r.warn(fmt.Errorf("cannot read %q, and retries for %v: %w", name, limit, err))
		}
		if err := clock.Sleep(ctx, pause); err != nil {
			return err
		}
	}
}

func (r *retrying) takeTurnToWarn() bool {
	last := r.warned.Load()
	return (last == nil || time.Since(*last) >= warnEvery) &&
		r.warned.CompareAndSwap(last, new(time.Now()))
}

func (r *retrying) Get(ctx context.Context, name string) (data []byte, err error) {
	err = r.repeat(ctx, name, func() error {
		data, err = r.Store.Get(ctx, name)
		return err
	})
	return data, err
}

func (r *retrying) List(ctx context.Context, folder, after string) (items []Item, err error) {
	err = r.repeat(ctx, folder+"/", func() error {
		items, err = r.Store.List(ctx, folder, after)
		return err
	})
	return items, err
}
