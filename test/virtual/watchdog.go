package virtual

import (
	"runtime/debug"
	"runtime/metrics"
	"sync/atomic"
	"time"

	"github.com/cairn-kv/cairn/test/testtime"
)

const sampleEvery = time.Second

// clockSample is what the watchdog sees of the program at one moment.
type clockSample struct {
	ticks   int64         // of virtual time
	cpu     time.Duration // that the program has used
	blocked bool          // no other goroutine wants a processor
}

func sampleClock(ticks int64) clockSample {
	goroutines := []metrics.Sample{
		{Name: "/sched/goroutines/running:goroutines"},
		{Name: "/sched/goroutines/runnable:goroutines"},
	}
	metrics.Read(goroutines)

	return clockSample{
		ticks:   ticks,
		cpu:     testtime.CPU(),
		blocked: goroutines[0].Value.Uint64()+goroutines[1].Value.Uint64() <= 1,
	}
}

// standstill returns how long virtual time has stood still, after one more sample. A wait for a
// processor does not count, so a test can run at idle priority. A wait for a mutex does count,
// although it uses no CPU time.
func standstill(before time.Duration, last, now clockSample) time.Duration {
	switch {
	case now.ticks != last.ticks:
		return 0
	case now.blocked:
		return before + sampleEvery
	default:
		return before + now.cpu - last.cpu
	}
}

// watchClock ends the program if virtual time stands still. No timeout of the test could do that.
func watchClock(name string, ticks *atomic.Int64, done <-chan struct{}) {
	last := sampleClock(0)
	for still := time.Duration(0); still < testtime.Patience; {
		select {
		case <-done:
			return
		case <-time.After(sampleEvery):
		}
		now := sampleClock(ticks.Load())
		still = standstill(still, last, now)
		last = now
	}
	debug.SetTraceback("all")
	panic(name + ": virtual time stands still: look for a goroutine that is not \"durable\"")
}
