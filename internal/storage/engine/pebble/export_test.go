package pebble

import (
	"testing"

	"github.com/cairn-kv/cairn/test/testtime"
)

// HoldDefragmenter waits until the defragmenter has no work. It cannot start again before release
// is called.
func (e *Engine) HoldDefragmenter(t *testing.T) (release func()) {
	t.Helper()
	d := &e.defragmenter
	testtime.Until(t, "an idle defragmenter", func() bool {
		d.mu.Lock()
		defer d.mu.Unlock()
		idle := !d.running
		d.running = true // nobody starts the goroutine while this is set
		return idle
	})
	return func() {
		d.mu.Lock()
		defer d.mu.Unlock()
		d.running = false
		if d.again || d.asked != nil {
			e.startDefragmenter()
		}
	}
}

// AwaitDefragmenter waits until the defragmenter has no work.
func (e *Engine) AwaitDefragmenter(t *testing.T) {
	t.Helper()
	e.HoldDefragmenter(t)()
}

// SettledSize returns the total size after pebble has done all work that it begins by itself.
func (e *Engine) SettledSize(t *testing.T) int64 {
	t.Helper()
	e.AwaitDefragmenter(t)
	testtime.Until(t, "the end of merges and statistics", func() bool {
		m := e.db.Metrics()
		return m.Compact.NumInProgress == 0 && m.Table.PendingStatsCollectionCount == 0
	})
	e.db.TestOnlyWaitForCleaning()
	return e.Size().Total
}
