package pebble

import (
	"bytes"
	"context"
	"math"
	"slices"
	"sync"

	"github.com/cockroachdb/pebble/v2"
)

// Each flush writes a table of new records, however few they are. Pebble never merges a table that
// overlaps no other one. So the engine itself has to join small tables, or their number would
// follow the age of the database.

// joinTables joins small tables until no range is crowded. With yield, it stops for a call of
// Defragment.
func (e *Engine) joinTables(ctx context.Context, yield bool) error {
	// A round can leave one small table for each step. A round without progress is the last.
	for before := math.MaxInt; ; {
		crowded, count, err := e.findCrowded()
		if err != nil || len(crowded) == 0 || count >= before {
			return err
		}
		before = count
		// First the tables that overlap. That may be enough. And if a range cannot be merged,
		// because the disk is full or a table is damaged, then no attempt may add one more marker.
		err = e.mergeEach(ctx, crowded, yield, e.compact)
		if err == nil {
			crowded, _, err = e.findCrowded()
		}
		if err == nil {
			err = e.mergeEach(ctx, crowded, yield, e.rewrite)
		}
		if err != nil {
			return err
		}
	}
}

// findCrowded returns the crowded ranges, and the number of all tables.
func (e *Engine) findCrowded() (crowded []bounds, count int, err error) {
	tables, err := e.tables(allKeys)
	if err != nil {
		return nil, 0, err
	}
	// The tables that a merge writes must not count as small.
	fullSize := uint64(e.opts.TargetFileSizes[1])
	return crowdedRanges(e.fullTables.extents(tables, fullSize), fullSize/2), len(tables), nil
}

// fullTables are the tables that a join has filled. Their size does not always show that: pebble
// ends a table by the size of its last block before the compression. So large values that compress
// well give small tables, and each further join would write the same tables again.
type fullTables struct {
	mu    sync.Mutex
	files map[pebble.TableNum]bool
}

// add is told of the tables of a range after its join. The last one has room left.
func (f *fullTables) add(tables []pebble.SSTableInfo) {
	slices.SortFunc(tables, func(a, b pebble.SSTableInfo) int {
		return bytes.Compare(a.Smallest.UserKey, b.Smallest.UserKey)
	})
	f.mu.Lock()
	defer f.mu.Unlock()
	if f.files == nil {
		f.files = map[pebble.TableNum]bool{}
	}
	for i := range len(tables) - 1 {
		f.files[tables[i].FileNum] = true
	}
}

// extents is told of all tables, and forgets the others. A full table gets at least fullSize.
func (f *fullTables) extents(all []pebble.SSTableInfo, fullSize uint64) []tableExtent {
	f.mu.Lock()
	defer f.mu.Unlock()
	extents, left := make([]tableExtent, len(all)), map[pebble.TableNum]bool{}
	for i := range all {
		extents[i] = tableExtent{boundsOf(&all[i].TableInfo), all[i].Size}
		if f.files[all[i].FileNum] {
			extents[i].size, left[all[i].FileNum] = max(all[i].Size, fullSize), true
		}
	}
	f.files = left
	return extents
}

func (e *Engine) mergeEach(ctx context.Context, ranges []bounds, yield bool, step mergeStep) error {
	for _, b := range ranges {
		err := e.merge(ctx, b, yield, step)
		if err != nil {
			return err
		}
	}
	return nil
}

// rewrite merges the tables of a range, also if none of them overlaps another one.
//
// Pebble has no call for that. So rewrite flushes a marker that overlaps them all, and merges it
// down. The marker deletes the range keys of the range. The engine has no range keys, so the marker
// changes no content, also not for an earlier release that finds it after a crash.
func (e *Engine) rewrite(ctx context.Context, lo, hi []byte) error {
	err := e.flushMarker(lo, hi)
	if err == nil {
		err = e.compact(ctx, lo, hi)
	}
	if err != nil {
		return err
	}
	tables, err := e.tables(bounds{lo, hi})
	e.fullTables.add(tables)
	return err
}

// flushMarker only begins the flush. A merge of the range waits for its end.
func (e *Engine) flushMarker(lo, hi []byte) error {
	if err := e.enter(); err != nil {
		return err
	}
	defer e.leave()
	if err := e.fail.err(); err != nil {
		return e.wrap("merge", err)
	}
	err := e.change(e.inTurn(func() error {
		err := e.db.RangeKeyDelete(lo, hi, pebble.NoSync)
		if err == nil {
			_, err = e.db.AsyncFlush()
		}
		return err
	}))
	if err != nil {
		return e.wrap("merge", err)
	}
	return nil
}

// isMarker reports whether a new table has nothing outside of a marker. The merge that follows the
// marker then takes all of the table.
func isMarker(t *pebble.TableInfo) bool {
	return t.Smallest.Kind() == pebble.InternalKeyKindRangeKeyDelete &&
		t.Largest.Kind() == pebble.InternalKeyKindRangeKeyDelete
}
