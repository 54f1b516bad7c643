package pebble

import (
	"bytes"
	"sync"
	"sync/atomic"

	"github.com/cairn-kv/cairn/internal/storage/engine"
)

const (
	// maxBacklog is the size of the backlog from which Commit waits.
	maxBacklog = 64 << 20
	// A batch counts for perBatch more bytes than its changes have. Its calls of SetAll count for
	// withSeries together: the end of a lease can make many of them.
	perBatch   = 1 << 10
	withSeries = 4 << 20
)

// backlog has the batches that are committed, and that pebble has not got yet. It begins with a
// batch that has a call of SetAll. One goroutine applies the batches in order, and ends when none
// is left. A read waits for it if the batches can change its result.
type backlog struct {
	active atomic.Bool // there are batches, or there is an error

	mu      sync.Mutex
	changed sync.Cond
	batches []*batch
	bytes   int
	series  int                     // number of calls of SetAll in batches
	limit   int                     // of bytes; Commit waits above it
	applied int                     // number of batches that have left the backlog
	lowest  map[engine.Space][]byte // no batch changes a key below these
	err     error                   // a batch is lost; all later calls fail
}

func (b *batch) backlogSize() int { return b.bytes + perBatch + min(len(b.series), 1)*withSeries }

// add takes a batch, unless the caller can apply it itself. With start, the caller has to run
// applyAll.
func (l *backlog) add(b *batch) (taken, start bool, err error) {
	if len(b.series) == 0 && !l.active.Load() {
		return false, false, nil
	}
	l.mu.Lock()
	defer l.mu.Unlock()
	if l.series > 0 || len(b.series) > 0 {
		l.limit = maxBacklog
	} else { // the backlog must end, also if commits come faster than pebble takes them
		l.limit = max(0, l.limit-b.backlogSize())
	}
	for l.bytes > l.limit {
		l.changed.Wait()
	}
	if l.err != nil || len(b.series) == 0 && len(l.batches) == 0 {
		return false, false, l.err
	}
	if start = !l.active.Swap(true); start {
		l.lowest = map[engine.Space][]byte{}
	}
	b.eachStart(func(s engine.Space, key []byte) {
		if old, ok := l.lowest[s]; !ok || bytes.Compare(key, old) < 0 {
			l.lowest[s] = bytes.Clone(key)
		}
	})
	l.batches = append(l.batches, b)
	l.bytes, l.series = l.bytes+b.backlogSize(), l.series+len(b.series)
	return true, start, nil
}

// applyAll returns when the backlog is empty.
func (l *backlog) applyAll(apply func(*batch) error) {
	l.mu.Lock()
	defer l.mu.Unlock()
	for len(l.batches) > 0 && l.err == nil {
		b := l.batches[0]
		size, series := b.backlogSize(), len(b.series)
		l.mu.Unlock()
		err := apply(b)
		l.mu.Lock()
		l.batches[0] = nil
		l.batches, l.bytes, l.err = l.batches[1:], l.bytes-size, err
		l.applied, l.series = l.applied+1, l.series-series
		b.done(err)
		l.changed.Broadcast()
	}
	for _, b := range l.batches {
		b.done(l.err)
	}
	l.batches, l.bytes = nil, 0
	l.active.Store(l.err != nil)
}

func (b *batch) done(err error) {
	for _, f := range b.then {
		f(err)
	}
}

// then calls f when pebble has all batches that were committed before the call, and no later one.
// f gets the error of a lost batch, and must not use the backlog.
func (l *backlog) then(f func(error)) {
	l.mu.Lock()
	defer l.mu.Unlock()
	if len(l.batches) == 0 {
		f(l.err)
		return
	}
	last := l.batches[len(l.batches)-1]
	last.then = append(last.then, f)
}

// HasBacklog implements engine.Engine.
func (e *Engine) HasBacklog() bool {
	l := &e.backlog
	if !l.active.Load() {
		return false
	}
	l.mu.Lock()
	defer l.mu.Unlock()
	return len(l.batches) > 0
}

// await waits until pebble has all batches that were committed before the call.
func (l *backlog) await() error {
	if !l.active.Load() {
		return nil
	}
	l.mu.Lock()
	defer l.mu.Unlock()
	for all := l.applied + len(l.batches); l.applied < all && l.err == nil; {
		l.changed.Wait()
	}
	return l.err
}

// awaitUpTo is await for a read of the keys up to last. nil is the end of the space.
func (l *backlog) awaitUpTo(s engine.Space, last []byte) error {
	if !l.active.Load() {
		return nil
	}
	l.mu.Lock()
	lowest, changed := l.lowest[s]
	l.mu.Unlock()
	if !changed || last != nil && bytes.Compare(last, lowest) < 0 {
		return nil
	}
	return l.await()
}
