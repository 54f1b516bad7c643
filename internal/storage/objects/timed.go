package objects

import (
	"context"
	"errors"
	"fmt"
	"io"
	"sync/atomic"
	"time"
)

const (
	callLimit = 15 * time.Second
	getLimit  = 3 * time.Minute // without a new byte, once the response has begun
	slowest   = 128 << 10       // bytes a second, for the limit of Create
	maxCalls  = 128             // that run at once, with those that were given up
)

// Timed gives each call a time limit. A call also returns in time if the store ignores its context,
// as a network file system does whose server is gone. The limit grows while the store is slow.
func Timed(s Store) Store { return &timed{store: s, calls: make(chan struct{}, maxCalls)} }

type timed struct {
	store Store
	calls chan struct{}

	creates callPatience
	gets    callPatience
	lists   callPatience
	deletes callPatience
}

// ErrSilent means that a call has reached its limit.
var ErrSilent = errors.New("the store has not answered")

type limitKey struct{}

// WithCallLimit shortens the limit of Timed for each call with this context. Unlike a deadline, it
// tells a store that is down from one that needs long for many calls.
func WithCallLimit(ctx context.Context, limit time.Duration) context.Context {
	return context.WithValue(ctx, limitKey{}, limit)
}

type progressKey struct{}

// WithProgress returns the reader from which a store takes an object, or a page of a listing. Each
// byte restarts the limit of Timed, so a slow store can deliver objects and listings of any size.
func WithProgress(ctx context.Context, r io.Reader) io.Reader {
	if progress, ok := ctx.Value(progressKey{}).(func()); ok {
		progress() // the store has begun its response
		return progressReader{r, progress}
	}
	return r
}

// noteProgress restarts the limit of Timed for the call with this context.
func noteProgress(ctx context.Context) {
	if progress, ok := ctx.Value(progressKey{}).(func()); ok {
		progress()
	}
}

type progressReader struct {
	io.Reader
	progress func()
}

func (r progressReader) Read(p []byte) (int, error) {
	n, err := r.Reader.Read(p[:min(len(p), slowest)]) // a file returns only when p is full
	if n > 0 {
		r.progress()
	}
	return n, err
}

// callTimes are the limits of one call.
type callTimes struct {
	patience *callPatience
	upload   time.Duration // comes on top of the patience
	stall    time.Duration // the least limit once the response has begun
}

func within[T any](
	ctx context.Context, t *timed, times callTimes, call func(context.Context) (T, error),
) (none T, _ error) {
	if err := ctx.Err(); err != nil {
		return none, err
	}

	first := times.patience.limit() + times.upload
	later := max(first, times.stall)
	if shorter, ok := ctx.Value(limitKey{}).(time.Duration); ok {
		first, later = min(first, shorter), min(later, shorter)
	}

	ctx, cancel := context.WithCancelCause(ctx)
	defer cancel(nil)
	var lastByte atomic.Pointer[time.Time]
	lastByte.Store(new(time.Now()))
	silence := func() time.Duration { return time.Since(*lastByte.Load()) }
	noteWait := func() { times.patience.noteWait(silence() - times.upload) }
	defer noteWait()
	timer := time.AfterFunc(first, func() {
		cancel(fmt.Errorf("%w in %v", ErrSilent, silence().Round(time.Second)))
	})
	defer timer.Stop()
	ctx = context.WithValue(ctx, progressKey{}, func() {
		noteWait()
		lastByte.Store(new(time.Now()))
		timer.Reset(later)
	})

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
		if err != nil && ctx.Err() != nil {
			err = context.Cause(ctx)
		}
		return result, err
	case <-ctx.Done():
		return none, context.Cause(ctx)
	}
}

func (t *timed) Create(ctx context.Context, name string, data []byte) error {
	times := callTimes{patience: &t.creates, upload: time.Duration(len(data)/slowest) * time.Second}
	_, err := within(ctx, t, times, func(ctx context.Context) (any, error) {
		return nil, t.store.Create(ctx, name, data)
	})
	return err
}

func (t *timed) Get(ctx context.Context, name string) ([]byte, error) {
	times := callTimes{patience: &t.gets, stall: getLimit}
	return within(ctx, t, times, func(ctx context.Context) ([]byte, error) {
		return t.store.Get(ctx, name)
	})
}

func (t *timed) List(ctx context.Context, folder, after string) ([]Item, error) {
	times := callTimes{patience: &t.lists}
	return within(ctx, t, times, func(ctx context.Context) ([]Item, error) {
		return t.store.List(ctx, folder, after)
	})
}

func (t *timed) Delete(ctx context.Context, name string) error {
	times := callTimes{patience: &t.deletes}
	_, err := within(ctx, t, times, func(ctx context.Context) (any, error) {
		return nil, t.store.Delete(ctx, name)
	})
	return err
}
