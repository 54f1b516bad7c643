package host

import (
	"context"
	"sync"
	"sync/atomic"

	"github.com/cairn-kv/cairn/internal/storage/engine"
)

// lifecycle is how a member begins and ends. It owns all goroutines but the WAL writer, which ends
// last.
type lifecycle struct {
	ready    chan struct{} // closed when clients may come
	departed chan struct{} // closed when this member is no member any more
	leaving  sync.Once
	failure  atomic.Pointer[error]         // why this member cannot write any more
	halt     atomic.Pointer[engine.Damage] // see haltAt

	logFailed chan error // has space for the first error

	ctx     context.Context // ends with Stop
	cancel  context.CancelFunc
	stop    <-chan struct{} // of ctx
	stopped sync.Once
	running sync.WaitGroup
}

func newLifecycle() *lifecycle {
	l := &lifecycle{ready: make(chan struct{}), departed: make(chan struct{}),
		logFailed: make(chan error, 1)}
	l.ctx, l.cancel = context.WithCancel(context.Background())
	l.stop = l.ctx.Done()
	return l
}

// spawn starts a goroutine. It has to end when stop is closed.
func (l *lifecycle) spawn(f func()) { l.running.Go(f) }

// wait returns when all goroutines have ended.
func (l *lifecycle) wait() { l.running.Wait() }

// depart calls first and closes departed. Later calls do nothing.
func (l *lifecycle) depart(first func()) {
	l.leaving.Do(func() {
		first()
		close(l.departed)
	})
}

// fail keeps the first error that it is given.
func (l *lifecycle) fail(err error) { l.failure.CompareAndSwap(nil, &err) }

func (l *lifecycle) failed() error {
	if err := l.failure.Load(); err != nil {
		return *err
	}
	return nil
}
