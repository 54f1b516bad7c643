package main

import (
	"math"
	"os"
	"runtime"
	"runtime/debug"
	"runtime/metrics"
	"slices"
	"sync"
	"sync/atomic"
	"time"

	"github.com/cairn-kv/cairn/internal/base/clock"
	"github.com/cairn-kv/cairn/internal/config"
)

// tuneRuntime changes the garbage collector of the whole process. The variables GOMEMLIMIT and GOGC
// take precedence. Programs that embed a member decide for themselves.
func tuneRuntime(serving *atomic.Bool, memoryLimit int64) (stop func()) {
	group, err := config.ContainerMemory()
	if err == nil && os.Getenv("GOMEMLIMIT") == "" {
		debug.SetMemoryLimit(runtimeLimit(group))
	}
	if os.Getenv("GOGC") != "" {
		return func() {}
	}
	t := &heapTuner{serving: serving, limit: memoryLimit, quit: make(chan struct{})}
	debug.SetGCPercent(maxGCPercent)
	t.wg.Go(t.setPercent)
	t.wg.Go(t.managePages)
	return t.stop
}

// runtimeLimit returns the memory that Go may use in a container. Near this limit it collects
// garbage more often, which is better than being killed. The rest is for the program, the kernel,
// and in a build with cgo the engine.
func runtimeLimit(container uint64) int64 {
	const outside = 64 << 20
	size := int64(min(container, math.MaxInt64))
	return max(size-size/10-outside, size/2)
}

// heapTuner adapts the garbage collector to the heap and to the load: see gcPercent. When the
// process is idle after a burst of work, heapTuner returns free memory to the operating system.
type heapTuner struct {
	serving *atomic.Bool
	limit   int64 // --memory-limit, or 0
	quit    chan struct{}
	wg      sync.WaitGroup
}

const (
	maxGCPercent = 400
	// While the index is loaded, the heap grows, and has little garbage.
	startGCPercent = 100
	tuneInterval   = 500 * time.Millisecond

	idleTicks        = 2        // intervals with few allocations until the process counts as idle
	idleBytes        = 2 << 20  // few allocations: at most this many bytes in one interval
	minReturnedBytes = 24 << 20 // less free memory is kept
	minNewBytes      = 16 << 20 // allocated since the last return; less cannot have freed much
)

func (t *heapTuner) stop() {
	close(t.quit)
	t.wg.Wait()
}

// setPercent keeps the garbage collector right for the size of the heap. It does nothing else,
// because a late change lets the heap grow by the percentage of a smaller one.
func (t *heapTuner) setPercent() {
	current := maxGCPercent
	ceiling := debug.SetMemoryLimit(-1) // of the container
	soft, follows := ceiling, t.limit != 0 && os.Getenv("GOMEMLIMIT") == ""
	var recent [4]int64 // results of softLimit; a short peak must not raise the limit
	collected := nextCollection()
	scanned, allocation := readHeap().scannable, allocationMeter{at: time.Now()}
	for i := 0; ; i++ {
		select {
		case <-t.quit:
			return
		case <-time.After(clock.UntilNext(tuneInterval)):
		case <-collected:
			collected = nextCollection()
			scanned = readHeap().scannable // later, this figure includes new garbage
		}
		heap := readHeap()
		live := heap.live
		recent[i%len(recent)] = softLimit(heap, t.limit)
		if want := min(ceiling, slices.Min(recent[:min(i+1, len(recent))])); follows &&
			(want < soft-soft/32 || want-want/32 > soft) {
			debug.SetMemoryLimit(want)
			soft = want
		}
		want := gcPercent(live, scanned, allocation.rate(time.Now(), heap.allocated))
		if !t.serving.Load() {
			want = max(want, startPercent(live, t.limit))
		}
		if want < current*9/10 || want > current*11/10 {
			debug.SetGCPercent(want)
			current = want
		}
	}
}

// managePages returns free memory while the process is idle.
func (t *heapTuner) managePages() {
	var idle idleDetector
	for {
		select {
		case <-t.quit:
			return
		case <-time.After(clock.UntilNext(tuneInterval)):
		}
		if heap := readHeap(); idle.tick(heap.allocated, heap.resident-heap.live) {
			runtime.GC() // the buffers in a sync.Pool survive one collection
			debug.FreeOSMemory()
		}
	}
}

// nextCollection returns a channel that is closed after the next garbage collection.
func nextCollection() <-chan struct{} {
	done := make(chan struct{})
	// The object is a pointer because Go packs other tiny objects together, and frees them later.
	runtime.AddCleanup(new(*byte), func(c chan struct{}) { close(c) }, done)
	return done
}

// heapSizes are in bytes.
type heapSizes struct {
	live      int64 // in use at the end of the last collection
	allocated int64 // since the process started
	resident  int64 // in memory, whether in use or free
	stacks    int64
	scannable int64 // stacks, globals and objects with pointers, which a collection must read
}

func readHeap() heapSizes {
	sample := []metrics.Sample{
		{Name: "/gc/heap/live:bytes"},
		{Name: "/gc/heap/allocs:bytes"},
		{Name: "/memory/classes/heap/objects:bytes"},
		{Name: "/memory/classes/heap/unused:bytes"},
		{Name: "/memory/classes/heap/free:bytes"},
		{Name: "/memory/classes/heap/stacks:bytes"},
		{Name: "/gc/scan/total:bytes"},
	}
	metrics.Read(sample)
	bytes := func(i int) int64 { return int64(sample[i].Value.Uint64()) }
	return heapSizes{live: bytes(0), allocated: bytes(1), resident: bytes(2) + bytes(3) + bytes(4),
		stacks: bytes(5), scannable: bytes(6)}
}

// idleDetector finds the moments to return memory.
type idleDetector struct {
	ticks    int   // intervals with few allocations in a row
	last     int64 // bytes allocated at the last tick
	returned int64 // bytes allocated when memory was returned last
}

// tick is called once in each interval. It reports whether to return memory now.
func (d *idleDetector) tick(allocated, free int64) bool {
	if allocated-d.last > idleBytes {
		d.ticks = 0
	} else {
		d.ticks++
	}
	d.last = allocated
	if d.ticks < idleTicks || allocated-d.returned < minNewBytes || free < minReturnedBytes {
		return false
	}
	d.returned = allocated
	return true
}

// softLimit returns the memory that Go may use with --memory-limit. It leaves room above a heap
// that does not fit, or the member would do little else than collect garbage.
func softLimit(heap heapSizes, limit int64) int64 {
	const runtimeBytes = 24 << 20
	return max(runtimeLimit(uint64(limit)), heap.live+heap.live/4+heap.stacks+runtimeBytes)
}

// startPercent returns startGCPercent, or less if the heap would then exceed a limit that is not 0.
func startPercent(live, limit int64) int {
	if limit == 0 {
		return startGCPercent
	}
	return int(min(startGCPercent, runtimeLimit(uint64(limit))/max(live/100, 1)-100))
}
