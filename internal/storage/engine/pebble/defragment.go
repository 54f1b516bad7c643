package pebble

import (
	"bytes"
	"context"
	"errors"
	"slices"
	"sync"

	"github.com/cockroachdb/pebble/v2"

	"github.com/cairn-kv/cairn/internal/storage/engine"
)

// stepBytes is the size of the tables that one step of Defragment merges. While a step runs, the
// old and the new tables both need disk space.
const stepBytes = 64 << 20

// stepTables is the largest number of tables in one step. Other merges and Close wait for a step,
// and on a slow disk each table takes time, however small it is.
const stepTables = 1024

// maxSettle is the largest number of new tables that wait to be moved. Pebble itself merges the
// others later.
const maxSettle = 64

// defragmenter merges tables in the background, in one goroutine while there is work. New tables of
// records that overlap no other table are moved down at once. Deletions of records are merged down
// when they are dense, or when the database has grown. Small tables are joined when they are many.
// On request, all tables are merged down to the lowest level, so that deleted and overwritten data
// uses no disk space any more.
type defragmenter struct {
	mu      sync.Mutex
	fresh   []bounds // tables of new records, made by flushes
	garbage garbage
	again   bool     // a flush has come: the goroutine must look at the tables once more
	asked   *request // nil if no call of Defragment waits for the next run
	running bool
	stopped bool
	cancel  context.CancelFunc
	wg      sync.WaitGroup
}

// request is a run that one or more calls of Defragment wait for.
type request struct {
	done chan struct{} // closed at its end
	err  error         // its result; valid after done is closed
}

func (r *request) end(err error) {
	r.err = err
	close(r.done)
}

// bounds are the keys on disk with lo <= key < hi. The zero value has none.
type bounds struct {
	lo []byte
	hi []byte
}

func boundsOf(t *pebble.TableInfo) bounds {
	b := bounds{slices.Clone(t.Smallest.UserKey), slices.Clone(t.Largest.UserKey)}
	if !t.Largest.IsExclusiveSentinel() {
		b.hi = append(b.hi, 0)
	}
	return b
}

// allKeys are the bounds of all spaces.
var allKeys = bounds{[]byte{0}, []byte{byte(engine.Index) + 1}}

// Defragment frees the disk space of deleted and overwritten data. Reads and commits continue
// meanwhile. If it is called during a run, another run follows. If the context ends, Defragment
// returns and the work continues until Close. It fails as soon as a table could not be written.
func (e *Engine) Defragment(ctx context.Context) error {
	failed, err := e.fail.watch()
	if err != nil {
		return e.wrap("defragment", err)
	}
	t := &e.defragmenter
	t.mu.Lock()
	if t.stopped {
		t.mu.Unlock()
		return engine.ErrClosed
	}
	if t.asked == nil {
		t.asked = &request{done: make(chan struct{})}
	}
	run := t.asked
	e.startDefragmenter()
	t.mu.Unlock()
	select {
	case <-run.done:
		return run.err
	case <-failed: // a merge waits for flushes, and pebble repeats a failed flush without end
		return e.wrap("defragment", e.fail.last())
	case <-ctx.Done():
		return ctx.Err()
	}
}

// settle is told of the tables that a flush has made. Pebble holds its own lock during the call.
func (e *Engine) settle(tables []pebble.TableInfo) {
	t := &e.defragmenter
	t.mu.Lock()
	defer t.mu.Unlock()
	t.garbage.deleting = false
	for i := range tables {
		switch b := boundsOf(&tables[i]); {
		case len(b.lo) == 0 || b.lo[0] != byte(engine.Key) || isMarker(&tables[i]):
		case !e.splitter.add(b):
			t.garbage.add(b)
			t.garbage.flushed += tables[i].Size
		case len(t.fresh) < maxSettle:
			t.fresh = append(t.fresh, b)
		}
	}
	if len(tables) > 0 { // pebble.Open reports a flush without tables, before e.db is set
		t.again = true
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

// next returns the next range to merge. If run is not nil, the caller must end it after the merge.
// The range is empty if nothing is due yet. ok is false if the goroutine must end.
func (t *defragmenter) next(
	ctx context.Context, inUse int64, dense bool,
) (b bounds, run *request, ok bool) {
	t.mu.Lock()
	defer t.mu.Unlock()
	if ctx.Err() == nil {
		if run, t.asked = t.asked, nil; run != nil {
			t.garbage.take()
			return allKeys, run, true
		}
		if t.garbage.due(inUse) || dense {
			return t.garbage.take(), nil, true
		}
		if t.again {
			t.again = false
			return bounds{}, nil, true
		}
	}
	if t.asked != nil {
		t.asked.end(engine.ErrClosed)
		t.asked = nil
	}
	t.running = false
	t.cancel()
	return bounds{}, nil, false
}

func (e *Engine) runDefragmenter(ctx context.Context) {
	defer e.defragmenter.wg.Done()
	for {
		sizes, _ := e.sizes()
		b, run, ok := e.defragmenter.next(ctx, sizes.InUse, e.denseDeletions())
		if !ok {
			return
		}
		e.moveFresh(ctx)
		err := e.mergeDeletions(ctx, b, run == nil)
		if err == nil {
			err = e.joinTables(ctx, run == nil)
		}
		if run != nil {
			run.end(err)
		}
	}
}

// mergeDeletions merges a range that may be empty.
func (e *Engine) mergeDeletions(ctx context.Context, b bounds, yield bool) error {
	if b.hi == nil {
		return nil
	}
	err := e.merge(ctx, b, yield, e.compact)
	if err != nil {
		e.defragmenter.putOff(b)
		return err
	}
	e.weighAgain(ctx)
	return nil
}

// denseDeletions reports whether the deletions that wait for a merge are dense: see denseShare.
func (e *Engine) denseDeletions() bool {
	e.defragmenter.mu.Lock()
	g := e.defragmenter.garbage
	e.defragmenter.mu.Unlock()
	if g.flushed == 0 {
		return false
	}
	tables, err := e.tables(g.deleted)
	var size uint64
	for i := range tables {
		size += tables[i].Size
	}
	return err == nil && size <= denseShare*g.flushed
}

var errYielded = errors.New("pebble: a merge has yielded to Defragment")

// mergeStep merges the keys from lo to hi down to the lowest level.
type mergeStep func(ctx context.Context, lo, hi []byte) error

// merge merges a range down to the lowest level, in steps. It stops at the first error. With yield,
// it also stops for a call of Defragment, which covers the same range.
func (e *Engine) merge(ctx context.Context, b bounds, yield bool, step mergeStep) error {
	cuts, err := e.cuts(b, stepBytes)
	for i := 0; i+1 < len(cuts) && err == nil; i++ {
		if yield && e.defragmenter.isAsked() {
			return errYielded
		}
		if err = ctx.Err(); err == nil {
			err = step(ctx, cuts[i], cuts[i+1])
			e.moveFresh(ctx)
		}
	}
	if err != nil && ctx.Err() != nil {
		return engine.ErrClosed
	}
	return err
}

func (t *defragmenter) isAsked() bool {
	t.mu.Lock()
	defer t.mu.Unlock()
	return t.asked != nil
}

// putOff leaves a range to the next merge of deletions.
func (t *defragmenter) putOff(b bounds) {
	t.mu.Lock()
	defer t.mu.Unlock()
	t.garbage.add(b)
}

// findRecords tells the splitter and the defragmenter of the tables that are there at the start,
// or after an import. If it cannot list them, the next flushes are split badly, and deletions are
// merged later.
func (e *Engine) findRecords() {
	tables, _ := e.tables(bounds{[]byte{byte(engine.Key)}, []byte{byte(engine.Key) + 1}})
	var records []bounds
	for i := range tables {
		if b := boundsOf(&tables[i].TableInfo); b.hi[0] == byte(engine.Key) {
			e.splitter.add(b)
			records = append(records, b)
		}
	}
	t := &e.defragmenter
	t.mu.Lock()
	defer t.mu.Unlock()
	if t.garbage.find(records); t.garbage.deleted.hi != nil {
		e.scale.deleted.Store(true)
	}
}

// moveFresh moves the tables of new records out of level 0.
func (e *Engine) moveFresh(ctx context.Context) {
	t := &e.defragmenter
	t.mu.Lock()
	fresh := t.fresh
	t.fresh = nil
	t.mu.Unlock()
	for _, b := range fresh {
		// Pebble moves a table without a copy only if it overlaps no other one.
		if tables, err := e.tables(b); err == nil && len(tables) == 1 {
			_ = e.compact(ctx, b.lo, b.hi)
		}
	}
}

// tables returns the tables of all levels that overlap a range.
func (e *Engine) tables(b bounds) ([]pebble.SSTableInfo, error) {
	if err := e.enter(); err != nil {
		return nil, err
	}
	defer e.leave()
	levels, err := e.db.SSTables(pebble.WithKeyRangeFilter(b.lo, b.hi))
	return slices.Concat(levels...), err
}

func (e *Engine) compact(ctx context.Context, lo, hi []byte) error {
	if err := e.enter(); err != nil {
		return err
	}
	defer e.leave()
	if err := e.fail.err(); e.outlasts(err) {
		return e.wrap("merge", err) // it would begin with a flush
	}
	if err := e.change(func() error { return e.db.Compact(ctx, lo, hi, false) }); err != nil {
		return e.wrap("merge", err)
	}
	return nil
}

// cuts divides a range into ranges of about step bytes, or of stepTables tables.
func (e *Engine) cuts(b bounds, step uint64) (cuts [][]byte, err error) {
	tables, err := e.tables(b)
	if err != nil {
		return nil, err
	}
	slices.SortFunc(tables, func(a, b pebble.SSTableInfo) int {
		return bytes.Compare(a.Smallest.UserKey, b.Smallest.UserKey)
	})
	cuts = append(cuts, b.lo)
	sum, count := uint64(0), 0
	for i := range tables {
		lo := tables[i].Smallest.UserKey
		if (sum >= step || count >= stepTables) && bytes.Compare(lo, cuts[len(cuts)-1]) > 0 {
			cuts, sum, count = append(cuts, slices.Clone(lo)), 0, 0
		}
		sum, count = sum+tables[i].Size, count+1
	}
	return append(cuts, b.hi), nil
}
