package pebble

import (
	"testing"
	"time"

	"github.com/stretchr/testify/require"
)

// HoldDefragmenter waits until the defragmenter has no work. It cannot start again before release
// is called.
func (e *Engine) HoldDefragmenter(t *testing.T) (release func()) {
	t.Helper()
	d := &e.defragmenter
	require.Eventually(t, func() bool {
		d.mu.Lock()
		defer d.mu.Unlock()
		idle := !d.running
		d.running = true // nobody starts the goroutine while this is set
		return idle
	}, 20*time.Second, time.Millisecond)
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
