// Package mem is an engine in memory, for tests, the simulator and the checks of a take-over.
//
// It must never be more forgiving than an engine on disk: what was committed
// and not flushed is lost by Crash, and a view that was released is dead.
package mem

import (
	"context"
	"errors"
	"strings"
	"sync"

	"github.com/tidwall/btree"

	"github.com/cairn-kv/cairn/internal/storage/engine"
)

// state is the content: the space's byte and the key, to the value. Values and
// keys are never written after they are stored, so that copies share them.
type state = btree.Map[string, []byte]

// maxUnflushed bounds the commits that are remembered for CrashKeeping. When
// there are more, the oldest become durable, as a full memtable would.
const maxUnflushed = 256

// Engine is an engine.Engine in memory. Any goroutine may use it.
type Engine struct {
	mu       sync.Mutex
	now      *state   // the latest content
	durable  *state   // the content that a crash leaves
	commits  []*state // the content after each commit since durable
	bytes    int64    // keys and values in now
	closed   bool
	flushErr error
	readErr  error
	monitor  engine.Monitor
	stored   *stored // where Flush writes the content; nil if it is in memory alone
}

var _ engine.Engine = (*Engine)(nil)

// ErrDamaged is returned by Open if the content is not what a flush has written.
var ErrDamaged = errors.New("the content is damaged")

// New returns an empty engine.
func New() *Engine { return &Engine{now: new(state), durable: new(state)} }

// NewBatch implements engine.Engine.
func (e *Engine) NewBatch() engine.Batch { return &batch{owner: e} }

// Commit implements engine.Engine.
func (e *Engine) Commit(b engine.Batch) error {
	own, ok := b.(*batch)
	if !ok || own == nil || own.owner != e {
		return engine.ErrBatch
	}
	own.owner = nil
	e.mu.Lock()
	defer e.mu.Unlock()
	if e.closed {
		return engine.ErrClosed
	}
	if own.err != nil {
		return own.err
	}
	for _, c := range own.changes {
		e.apply(c)
	}
	if len(e.commits) == maxUnflushed {
		if e.stored == nil {
			e.durable = e.commits[0]
		}
		e.commits = append(e.commits[:0], e.commits[1:]...)
	}
	e.commits = append(e.commits, e.now.Copy())
	return nil
}

func (e *Engine) apply(c change) {
	switch c.kind {
	case set:
		old, replaced := e.now.Set(c.key, c.value)
		e.bytes += int64(len(c.value))
		if replaced {
			e.bytes -= int64(len(old))
		} else {
			e.bytes += int64(len(c.key))
		}
	case del:
		if old, deleted := e.now.Delete(c.key); deleted {
			e.bytes -= int64(len(c.key) + len(old))
		}
	case delRange:
		var keys []string
		e.now.Ascend(c.key, func(k string, _ []byte) bool {
			if k >= c.end {
				return false
			}
			keys = append(keys, k)
			return true
		})
		for _, k := range keys {
			old, _ := e.now.Delete(k)
			e.bytes -= int64(len(k) + len(old))
		}
	}
}

// View implements engine.Engine.
func (e *Engine) View() engine.View {
	e.mu.Lock()
	defer e.mu.Unlock()
	return &view{owner: e, at: e.now.Copy()}
}

// Get implements engine.Engine.
func (e *Engine) Get(s engine.Space, key []byte) ([]byte, bool, error) {
	v := e.View()
	defer v.Release()
	return v.Get(s, key)
}

// Records implements engine.Engine.
func (e *Engine) Records(n int, key func(int) []byte, fn func([]byte) bool) error {
	return engine.GetEach(e.Get, n, key, fn)
}

// Record implements engine.Engine.
func (e *Engine) Record(key []byte) ([]byte, bool, error) { return e.Get(engine.Key, key) }

// Scan implements engine.Engine.
func (e *Engine) Scan(s engine.Space, lo, hi []byte, fn func(key, value []byte) bool) error {
	v := e.View()
	defer v.Release()
	return v.Scan(s, lo, hi, fn)
}

// Flush implements engine.Engine.
func (e *Engine) Flush() error {
	e.mu.Lock()
	defer e.mu.Unlock()
	if e.closed {
		return engine.ErrClosed
	}
	if e.flushErr != nil {
		return e.flushErr
	}
	if e.stored != nil {
		if err := e.stored.write(e.now, e.bytes); err != nil {
			return err
		}
	}
	e.durable = e.now.Copy()
	e.commits = e.commits[:0]
	return nil
}

// FailFlush makes every later Flush return err and keep nothing; nil ends it.
func (e *Engine) FailFlush(err error) {
	e.mu.Lock()
	defer e.mu.Unlock()
	e.flushErr = err
}

// FailReads makes every later read return err; nil ends it.
func (e *Engine) FailReads(err error) {
	e.mu.Lock()
	defer e.mu.Unlock()
	e.readErr = err
}

// Unflushed is the number of commits that Crash would lose.
func (e *Engine) Unflushed() int {
	e.mu.Lock()
	defer e.mu.Unlock()
	return len(e.commits)
}

// Crash closes the engine and returns one with the content of the last Flush. It is for an engine
// that New has made. For one that Open has opened, crash the file system and open it again.
func (e *Engine) Crash() *Engine { return e.CrashKeeping(0) }

// CrashKeeping closes the engine and returns one with the content after the
// first n commits that followed the last Flush (all of them if there are
// fewer): an engine on disk may have written some of them of its own accord.
func (e *Engine) CrashKeeping(n int) *Engine {
	e.mu.Lock()
	defer e.mu.Unlock()
	at := e.durable
	if n = min(n, len(e.commits)); n > 0 {
		at = e.commits[n-1]
	}
	e.closed = true
	fresh := &Engine{now: at.Copy(), durable: at.Copy()}
	fresh.now.Scan(func(k string, v []byte) bool {
		fresh.bytes += int64(len(k) + len(v))
		return true
	})
	return fresh
}

// HasBacklog implements engine.Engine. SetAll reads its pairs at once.
func (e *Engine) HasBacklog() bool { return false }

// Size implements engine.Engine.
func (e *Engine) Size() engine.Sizes {
	e.mu.Lock()
	defer e.mu.Unlock()
	return engine.Sizes{Total: e.bytes, InUse: e.bytes}
}

// Close implements engine.Engine.
func (e *Engine) Close() error {
	e.mu.Lock()
	defer e.mu.Unlock()
	e.closed = true
	return nil
}

func (e *Engine) readable() error {
	e.mu.Lock()
	defer e.mu.Unlock()
	if e.closed {
		return engine.ErrClosed
	}
	return e.readErr
}

func join(s engine.Space, key []byte) string {
	var b strings.Builder
	b.Grow(1 + len(key))
	b.WriteByte(byte(s))
	b.Write(key)
	return b.String()
}

// upper is the bound of a range: hi, or the first key of the next space.
func upper(s engine.Space, hi []byte) string {
	if hi == nil {
		return string([]byte{byte(s) + 1})
	}
	return join(s, hi)
}

// Monitor implements engine.Engine.
func (e *Engine) Monitor() *engine.Monitor { return &e.monitor }

// Prefetch implements engine.Engine. All records are in memory already.
func (*Engine) Prefetch(context.Context, []byte, []byte, int64) {}
