package virtual

import (
	"cmp"
	"flag"
	"hash/crc32"
	"runtime"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"
)

// ManyCores is the value of GOMAXPROCS that cairn sets on 64 cores, with enough memory.
const ManyCores = 65

var allCores = flag.Int("virtual.cores", 0, "GOMAXPROCS for all tests; with 0, each test chooses")

// Test runs f in virtual time. One test in four has ManyCores. Its name decides that, so that a
// failure can be repeated.
func Test(t *testing.T, f func(t *testing.T)) {
	t.Helper()
	cores := 0
	if crc32.ChecksumIEEE([]byte(t.Name()))%4 == 0 {
		cores = ManyCores
	}
	TestOnCores(t, cores, f)
}

// TestOnCores is Test with a value of GOMAXPROCS. 0 stands for the cores of this machine.
func TestOnCores(t *testing.T, cores int, f func(t *testing.T)) {
	t.Helper()
	defer runtime.GOMAXPROCS(runtime.GOMAXPROCS(cmp.Or(*allCores, cores)))
	t.Log("GOMAXPROCS is", runtime.GOMAXPROCS(0))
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
