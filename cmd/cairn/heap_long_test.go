//go:build long

package main

import (
	"fmt"
	"runtime"
	"runtime/debug"
	"runtime/metrics"
	"sync/atomic"
	"testing"

	"github.com/cairn-kv/cairn/test/testtime"
)

// garbage is a global, so that its values are in the heap.
var garbage []byte

// startTuner tunes the collector of this process until the test ends.
func startTuner(t *testing.T, limit int64) {
	t.Setenv("GOMEMLIMIT", "")
	percent, soft := debug.SetGCPercent(startGCPercent), debug.SetMemoryLimit(1<<40)
	tuner := &heapTuner{serving: new(atomic.Bool), limit: limit, quit: make(chan struct{})}
	tuner.serving.Store(true)
	tuner.wg.Go(tuner.run)
	t.Cleanup(func() {
		tuner.stop()
		debug.SetGCPercent(percent)
		debug.SetMemoryLimit(soft)
	})
}

// awaitPercent repeats work and a collection until the collector's percentage is in a range.
func awaitPercent(t *testing.T, least, most uint64, work func()) {
	t.Helper()
	testtime.UntilNoError(t, "the tuner", func() error {
		work()
		runtime.GC()
		sample := []metrics.Sample{{Name: "/gc/gogc:percent"}}
		metrics.Read(sample)
		if got := sample[0].Value.Uint64(); got < least || got > most {
			return fmt.Errorf("GOGC is %d, want %d to %d", got, least, most)
		}
		return nil
	})
}

func TestTheTunerFollowsTheLoadOfTheProcess(t *testing.T) {
	startTuner(t, 0)
	records, pointers := make([]byte, 256<<20), make([]*byte, 8<<20)
	load := func() { garbage = make([]byte, 8<<20) }
	load() // from now on, the load does not change the live heap
	awaitPercent(t, 10, 12, func() {})

	// The pointers make a collection expensive, so an ordinary load needs the whole headroom.
	awaitPercent(t, 25, 50, load)
	runtime.KeepAlive(records)
	runtime.KeepAlive(pointers)
}

func TestTheTunerGivesTheMemoryLimitToTheRuntime(t *testing.T) {
	const limit = 4 << 30
	startTuner(t, limit)
	testtime.Until(t, "the limit", func() bool {
		return debug.SetMemoryLimit(-1) == runtimeLimit(limit)
	})
}
