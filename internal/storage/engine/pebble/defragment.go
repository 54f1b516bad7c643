package pebble

import (
	"bytes"
	"context"
	"slices"
	"sync"

	"github.com/cockroachdb/pebble/v2"

	"github.com/cairn-kv/cairn/internal/storage/engine"
)

// stepBytes is the size of the tables that one step of Defragment merges. While a step runs, the
// old and the new tables both need disk space.
const stepBytes = 64 << 20

// maxSettle is the largest number of new tables that wait to be moved. Pebble itself merges the
// others later.
const maxSettle = 64

// defragmenter merges tables in the background, in one goroutine while there is work. New tables of
// records that overlap no other table are moved to the lowest level at once. On request, all tables
// are merged down to the lowest level, so that deleted and overwritten data uses no disk space any
// more.
type defragmenter struct {
	mu      sync.Mutex
	fresh   []bounds      // new tables, made by flushes
	asked   chan struct{} // closed at the end of the requested run; nil if none is requested
	running bool
	stopped bool
	cancel  context.CancelFunc
	wg      sync.WaitGroup
}

// bounds are the smallest and the largest key of a table.
type bounds struct {
	lo []byte
	hi []byte
}

// Defragment frees the disk space of deleted and overwritten data. Reads and commits continue
// meanwhile. If it is called during a run, another run follows. If the context ends, Defragment
// returns and the work continues until Close.
func (e *Engine) Defragment(ctx context.Context) error {
	t := &e.defragmenter
	t.mu.Lock()
	if t.stopped {
		t.mu.Unlock()
		return engine.ErrClosed
	}
	if t.asked == nil {
		t.asked = make(chan struct{})
	}
	done := t.asked
	e.startDefragmenter()
	t.mu.Unlock()
	select {
	case <-done:
		return nil
	case <-ctx.Done():
		return ctx.Err()
	}
}

// settle is told of the tables that a flush has made. Pebble holds its own lock during the call.
func (e *Engine) settle(tables []pebble.TableInfo) {
	t := &e.defragmenter
	t.mu.Lock()
	defer t.mu.Unlock()
	for i := range tables {
		if lo := tables[i].Smallest.UserKey; inKey(lo) && len(t.fresh) < maxSettle {
			t.fresh = append(t.fresh,
				bounds{slices.Clone(lo), slices.Clone(tables[i].Largest.UserKey)})
		}
	}
	if len(t.fresh) > 0 {
		e.startDefragmenter()
	}
}

// startDefragmenter starts the goroutine unless it runs. The caller holds the defragmenter's lock.
func (e *Engine) startDefragmenter() {
	t := &e.defragmenter
	if t.running || t.stopped {
		return
	}
	t.running = true
	var ctx context.Context
	ctx, t.cancel = context.WithCancel(context.Background())
	t.wg.Add(1)
	go e.runDefragmenter(ctx)
}

func (t *defragmenter) stop() {
	t.mu.Lock()
	defer t.mu.Unlock()
	t.stopped = true
	if t.cancel != nil {
		t.cancel()
	}
}

// next returns the next work: new tables, or a run over all tables, after which the caller closes
// done. ok is false if the goroutine must end.
func (t *defragmenter) next(ctx context.Context) (fresh []bounds, done chan struct{}, ok bool) {
	t.mu.Lock()
	defer t.mu.Unlock()
	if ctx.Err() != nil || len(t.fresh) == 0 && t.asked == nil {
		if t.asked != nil {
			close(t.asked)
			t.asked = nil
		}
		t.running = false
		t.cancel()
		return nil, nil, false
	}
	if len(t.fresh) > 0 {
		fresh, t.fresh = t.fresh, nil
		return fresh, nil, true
	}
	done, t.asked = t.asked, nil
	return nil, done, true
}

// runDefragmenter stops at the first error. Pebble merges the remaining tables itself, and reports
// the error elsewhere.
func (e *Engine) runDefragmenter(ctx context.Context) {
	defer e.defragmenter.wg.Done()
	for {
		fresh, done, ok := e.defragmenter.next(ctx)
		if !ok {
			return
		}
		for _, b := range fresh {
			if alone, err := e.alone(b); err == nil && alone {
				_ = e.compact(ctx, b.lo, append(b.hi, 0))
			}
		}
		if len(fresh) > 0 {
			continue
		}
		cuts, err := e.cuts()
		for i := 0; i+1 < len(cuts) && err == nil && ctx.Err() == nil; i++ {
			err = e.compact(ctx, cuts[i], cuts[i+1])
		}
		close(done)
	}
}

// alone reports whether no other table overlaps the table. Pebble can then move it without
// rewriting it.
func (e *Engine) alone(b bounds) (bool, error) {
	if err := e.enter(); err != nil {
		return false, err
	}
	defer e.leave()
	levels, err := e.db.SSTables(pebble.WithKeyRangeFilter(b.lo, append(slices.Clone(b.hi), 0)))
	n := 0
	for _, l := range levels {
		n += len(l)
	}
	return n == 1, err
}

func (e *Engine) compact(ctx context.Context, lo, hi []byte) error {
	if err := e.enter(); err != nil {
		return err
	}
	defer e.leave()
	return e.fail.guard(func() error { return e.db.Compact(ctx, lo, hi, false) })
}

// cuts divides the keys into ranges of about stepBytes.
func (e *Engine) cuts() (cuts [][]byte, err error) {
	if err := e.enter(); err != nil {
		return nil, err
	}
	defer e.leave()
	levels, err := e.db.SSTables()
	if err != nil {
		return nil, err
	}
	var tables []pebble.SSTableInfo
	for _, l := range levels {
		tables = append(tables, l...)
	}
	slices.SortFunc(tables, func(a, b pebble.SSTableInfo) int {
		return bytes.Compare(a.Smallest.UserKey, b.Smallest.UserKey)
	})
	cuts = append(cuts, []byte{0})
	sum := uint64(0)
	for i := range tables {
		lo := tables[i].Smallest.UserKey
		if sum >= stepBytes && bytes.Compare(lo, cuts[len(cuts)-1]) > 0 {
			cuts, sum = append(cuts, slices.Clone(lo)), 0
		}
		sum += tables[i].Size
	}
	return append(cuts, []byte{byte(engine.Index) + 1}), nil
}
