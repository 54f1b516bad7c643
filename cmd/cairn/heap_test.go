package main

import (
	"runtime"
	"testing"
	"time"

	"github.com/cairn-kv/cairn/test/testtime"
)

func TestGCPercentAtFullLoad(t *testing.T) {
	for _, c := range []struct {
		live int64
		want int
	}{
		{0, maxGCPercent}, {1 << 20, maxGCPercent}, {24 << 20, maxGCPercent}, {128 << 20, 100},
		{256 << 20, 50},
		{512 << 20, 25}, {640 << 20, 20}, {10 << 30, 20},
	} {
		if got := gcPercent(c.live, c.live, 1e9); got != c.want {
			t.Errorf("%d live bytes: %d %%, want %d %%", c.live, got, c.want)
		}
	}
}

func TestMemoryIsReturnedWhenIdle(t *testing.T) {
	const mib = 1 << 20
	var d idleDetector
	for i, c := range []struct {
		allocated, free int64
		want            bool
	}{
		{500 * mib, 100 * mib, false}, // busy
		{900 * mib, 100 * mib, false},
		{901 * mib, 100 * mib, false}, // quiet for one tick
		{902 * mib, 100 * mib, true},
		{903 * mib, 100 * mib, false},   // once is enough
		{1000 * mib, 100 * mib, false},  // busy again
		{1001 * mib, 100 * mib, false},  //
		{1004 * mib, 100 * mib, false},  // not yet quiet
		{1005 * mib, 100 * mib, false},  //
		{1006 * mib, 10 * mib, false},   // not worth it
		{1007 * mib, 30 * mib, true},    //
		{1008 * mib, 3000 * mib, false}, // nothing was allocated since
	} {
		if got := d.tick(c.allocated, c.free); got != c.want {
			t.Errorf("tick %d: %v, want %v", i, got, c.want)
		}
	}
}

func TestRuntimeLimit(t *testing.T) {
	const mib = 1 << 20
	for container, want := range map[uint64]int64{100: 50, 250: 161, 5120: 4544} {
		if got := runtimeLimit(container*mib) / mib; got != want {
			t.Errorf("a container of %d MiB: %d MiB, want %d MiB", container, got, want)
		}
	}
}

func TestNextCollection(t *testing.T) {
	collected := nextCollection()
	runtime.GC()
	select {
	case <-collected:
	case <-time.After(testtime.Patience):
		t.Fatal("the collection was not noticed")
	}
}

func TestAStartKeepsToTheMemoryLimit(t *testing.T) {
	for limit, want := range map[int64]int{0: 100, 16 << 30: 100, 6 << 30: 33} {
		if got := startPercent(4<<30, limit); got != want {
			t.Errorf("limit %d: got %d, want %d", limit, got, want)
		}
	}
}
