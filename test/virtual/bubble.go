package virtual

import (
	"runtime"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"
)

// Test runs f in virtual time.
func Test(t *testing.T, f func(t *testing.T)) {
	t.Helper()
	// A channel must not leave its bubble, but pools of objects keep some for two collections.
	runtime.GC()
	runtime.GC()
	var ticks atomic.Int64
	done := make(chan struct{})
	defer close(done)
	go watchClock(t.Name(), &ticks, done)
	synctest.Test(t, func(t *testing.T) {
		ended := make(chan struct{})
		go func() {
			for tick := time.Tick(time.Second); ; ticks.Add(1) {
				select {
				case <-tick:
				case <-ended:
					return
				}
			}
		}()
		t.Cleanup(func() {
			time.Sleep(time.Minute) // goroutines of closed connections wait for their last timers
			close(ended)
		})
		f(t)
	})
}
