package mvcc

import (
	"sync"
	"sync/atomic"

	"github.com/cairn-kv/cairn/internal/wire"
)

const (
	// TickSeconds is the time between two calls of Store.Tick.
	TickSeconds = 2
	// A key is hot from its second read within hotTicks, until it has had none for so long.
	hotTicks = 60 / TickSeconds

	// A record of up to shortRecord bytes is always hot. Its eviction would save little, and
	// take a tenth of the time of its put.
	shortRecord = 512
	// mostOffered bounds the values that wait for the writer.
	mostOffered = 64 << 20
)

// stamp tells how a key is used: it is twice the tick of its last read, plus 1 if that read made or
// kept the key hot. Each new record of the key takes the stamp over.
type stamp = uint32

func stampOf(kv wire.KV) stamp { return atomic.LoadUint32(&headerOf(kv).use) }

// usage is where views tell the writer what they read. That changes no result, and a report may be
// lost. If it is nil, reads have no effect.
type usage struct {
	short      int   // shortRecord, or less
	busyReads  int64 // as in Options
	firstReads int64 // bytes of values that may come back in one tick for their first read
	offerBytes int64 // bounds offers

	tick    atomic.Uint32
	lookups atomic.Int64 // searches of the engine for evicted values, in this tick
	offered atomic.Int64 // bytes in offers

	mu        sync.Mutex
	offers    []Value
	firstRead int64 // bytes of firstReads that this tick has used
	wake      func()
}

// Value is a whole record from the engine, on its way back into memory.
type Value struct {
	version version
	kv      wire.KV
}

func newUsage(o Options) *usage {
	u := &usage{short: int(min(o.Recent>>12, shortRecord)), busyReads: o.BusyReads,
		firstReads: o.Recent / 2, offerBytes: min(o.Memory/recentShare, mostOffered),
		wake: func() {}}
	u.tick.Store(hotTicks) // so the stamp 0 is too old to count
	return u
}

func (u *usage) now() uint32 {
	if u == nil {
		return 0
	}
	return u.tick.Load()
}

// within reports whether a stamp counts at a tick. Another reader may have seen a later tick.
func (u *usage) within(s stamp, tick uint32) bool { return s>>1+hotTicks > tick }

// isHot reports whether a whole record of a size stays in memory.
func (u *usage) isHot(size int, s stamp) bool {
	return u != nil && (size <= u.short || (s&1 == 1 && u.within(s, u.now())))
}

// noteRead counts a read of a record of the arena.
func (u *usage) noteRead(kv wire.KV) {
	if u == nil || (len(kv) <= u.short && evictedOf(kv) == 0) {
		return
	}
	last, tick := stampOf(kv), u.now()
	next := tick << 1
	if u.within(last, tick) {
		next |= 1
	}
	if next != last { // so the readers of one key write once in a tick
		atomic.StoreUint32(&headerOf(kv).use, next)
	}
}

// noteLookup counts a search of the engine that more values in memory would have saved.
func (u *usage) noteLookup() {
	if u == nil || u.lookups.Add(1) != u.busyReads {
		return
	}
	u.mu.Lock()
	defer u.mu.Unlock()
	u.wake()
}

// offer gives the writer the whole record that a reader has found for a stub.
func (u *usage) offer(stub, whole wire.KV) {
	if u == nil {
		return
	}
	size, isHot := int64(len(whole)), u.isHot(len(whole), stampOf(stub))
	u.mu.Lock()
	defer u.mu.Unlock()
	switch {
	case u.offered.Load() > u.offerBytes: // the writer is behind; the next read offers it again
		return
	case !isHot && u.firstRead+size > u.firstReads: // most likely, a scan reads everything once
		return
	case !isHot:
		u.firstRead += size
	}
	u.offers = append(u.offers, Value{versionOf(stub), whole})
	// A few values can wait for the next write or tick.
	if after := u.offered.Add(size); after >= maxSlabSize && after-size < maxSlabSize {
		u.wake()
	}
}

// take removes the offers for about n records of work.
func (u *usage) take(n int) (taken []Value) {
	u.mu.Lock()
	defer u.mu.Unlock()
	count := 0
	for ; count < len(u.offers) && n > 0; count++ {
		size := len(u.offers[count].kv)
		n -= effort(size)
		u.offered.Add(-int64(size))
	}
	taken = append(taken, u.offers[:count]...)
	clear(u.offers[:count])
	u.offers = u.offers[count:]
	if len(u.offers) == 0 {
		u.offers = nil
	}
	return taken
}

// WakeWith sets the function that readers call when they have work for Return or TakeWarming. It
// must not wait.
func (s *Store) WakeWith(wake func()) {
	if u := s.usage; u != nil {
		u.mu.Lock()
		defer u.mu.Unlock()
		u.wake = wake
	}
}

// Tick tells the store that TickSeconds have passed. Without it, hot values stay hot.
func (s *Store) Tick() {
	if u := s.usage; u != nil {
		u.tick.Add(1)
		u.lookups.Store(0)
		u.mu.Lock()
		defer u.mu.Unlock()
		u.firstRead = 0
	}
}

// Unnoticed returns the view for reads that must not keep values in memory.
func (v View) Unnoticed() View {
	v.usage = nil
	return v
}

// NotePrevious counts it as a read of a key that a watcher wants the value before its change. So a
// key that changes often stays in memory.
func (v View) NotePrevious(c *wire.Change) {
	if v.usage == nil || (c.PrevEvicted == 0 && len(c.Prev) <= v.usage.short) {
		return
	}
	if c.PrevEvicted > 0 {
		v.usage.noteLookup()
	}
	if e := v.Get(c.KV.Key()); e != "" {
		v.usage.noteRead(wire.KV(e))
	}
}
