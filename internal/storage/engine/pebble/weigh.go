package pebble

import (
	"context"
	"errors"
	"slices"
	"sync/atomic"

	"github.com/cockroachdb/pebble/v2"

	"github.com/cairn-kv/cairn/internal/storage/engine"
)

const (
	// A weighing reads about weighBytes of live records, from up to weighParts parts of the
	// database. So it is exact for a small database, and takes samples of a large one.
	weighBytes = 128 << 20
	weighParts = 128
)

// scale finds out how much of the tables is deleted records. A deletion does not know the size of
// its record, so the engine has to read the tables, unless it gets a tally.
type scale struct {
	turn    chan struct{} // has a token during a weighing
	deleted atomic.Bool   // records were deleted since the last weighing began
	last    atomic.Pointer[weight]
	tally   atomic.Pointer[engine.Tally] // for the next weighing; may be nil
}

// weight is the result of a weighing. Later records have higher keys, and merges remove only
// deleted records. So it holds until more records are deleted.
type weight struct {
	bounds
	live int64 // bytes of the tables in the range, without deleted records
}

// Weigh implements engine.Weigher.
func (e *Engine) Weigh(ctx context.Context) error {
	select {
	case e.scale.turn <- struct{}{}:
		defer func() { <-e.scale.turn }()
	case <-ctx.Done():
		return ctx.Err()
	}
	tally := e.scale.tally.Swap(nil)
	deleted := e.scale.deleted.Swap(false)
	if !deleted && tally == nil {
		return nil
	}
	err := e.Flush()
	switch {
	case err != nil:
	case tally != nil && len(tally.Parts) > 0:
		err = e.weighTally(tally)
	default:
		err = e.weighTables(ctx)
	}
	if err != nil {
		e.scale.deleted.Store(true)
	}
	return err
}

// weighAgain follows a merge, which shows how good the samples of the last weighing were.
func (e *Engine) weighAgain(ctx context.Context) {
	select {
	case e.scale.turn <- struct{}{}:
		defer func() { <-e.scale.turn }()
	case <-ctx.Done():
		return
	}
	if e.scale.last.Load() != nil && e.weighTables(ctx) != nil {
		e.scale.deleted.Store(true) // the next call of Weigh tries again
	}
}

func (e *Engine) weighTables(ctx context.Context) error {
	hi := e.splitter.flushed.Load()
	if hi == nil {
		return nil
	}
	if err := e.enter(); err != nil {
		return err
	}
	defer e.leave()
	all := bounds{[]byte{byte(engine.Key)}, *hi}
	size, err := e.tableBytes(all)
	if err != nil {
		return e.wrap("weigh", err)
	}
	cuts, err := e.cuts(all, size/weighParts)
	if err != nil {
		return err
	}
	var live, stored float64
	for i := 1; i < len(cuts); i++ {
		if err := ctx.Err(); err != nil {
			return err
		}
		n, share, err := e.sample(bounds{cuts[i-1], cuts[i]}, weighBytes/(len(cuts)-1))
		if err != nil {
			return e.wrap("weigh", err)
		}
		live, stored = live+float64(n)*share, stored+float64(n)
	}
	if stored > 0 {
		size = uint64(float64(size) * (live / stored))
	}
	e.scale.last.Store(&weight{all, int64(size)})
	e.size.stale.Store(true)
	return nil
}

// sample returns the bytes of the tables in a range, and which share of them is live records. It
// stops after limit bytes of these. A share, unlike a sum, also holds for compressed tables.
func (e *Engine) sample(b bounds, limit int) (size uint64, share float64, err error) {
	size, err = e.tableBytes(b)
	if err != nil {
		return 0, 0, err
	}
	if deletions, err := e.hasDeletions(b); err != nil || !deletions {
		return size, 1, err
	}
	it, err := e.db.NewIter(&pebble.IterOptions{LowerBound: b.lo, UpperBound: b.hi})
	if err != nil {
		return 0, 0, err
	}
	live := 0
	for ok := it.First(); ok; ok = it.Next() {
		value := it.LazyValue()
		if live += len(it.Key()) + value.Len(); live >= limit {
			b.hi = append(slices.Clone(it.Key()), 0)
			break
		}
	}
	passed := it.Stats().InternalStats // these count deleted records, too
	share = min(1, float64(live)/float64(max(1, passed.KeyBytes+passed.ValueBytes)))
	if err := errors.Join(it.Error(), it.Close()); err != nil {
		return 0, 0, err
	}
	hidden, err := e.hiddenShare(b)
	return size, share * (1 - hidden), err
}

// hasDeletions reports whether a table of a range has deletions. After a merge, most have none.
func (e *Engine) hasDeletions(b bounds) (bool, error) {
	levels, err := e.db.SSTables(pebble.WithKeyRangeFilter(b.lo, b.hi), pebble.WithProperties())
	return slices.ContainsFunc(slices.Concat(levels...), func(t pebble.SSTableInfo) bool {
		return t.Properties.NumDeletions > 0
	}), err
}

// hiddenShare returns the share of a range that a merge has kept only for a view. Pebble's
// iterators pass these records without counting them.
func (e *Engine) hiddenShare(b bounds) (float64, error) {
	levels, err := e.db.SSTables(pebble.WithKeyRangeFilter(b.lo, b.hi), pebble.WithProperties())
	var hidden, all uint64
	for _, t := range slices.Concat(levels...) {
		hidden += t.Properties.SnapshotPinnedKeySize + t.Properties.SnapshotPinnedValueSize
		all += t.Properties.RawKeySize + t.Properties.RawValueSize
	}
	return min(1, float64(hidden)/float64(max(1, all))), err
}

// deadBytes returns how much of the tables is known to be deleted records.
func (e *Engine) deadBytes() int64 {
	w := e.scale.last.Load()
	if w == nil {
		return 0
	}
	size, err := e.tableBytes(w.bounds)
	if err != nil {
		return 0
	}
	return max(0, int64(size)-w.live)
}
