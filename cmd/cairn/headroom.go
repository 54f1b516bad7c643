package main

import (
	"math"
	"time"
)

// The headroom is the number of bytes by which the heap may grow between two collections.
const (
	// scanBudget is what the collector may scan in a second. That takes about 1 % of a core.
	scanBudget = 4 << 20

	// The headroom is at most busyHeadroom, or a fifth of a large heap, whatever collections cost.
	busyHeadroom = 128 << 20
	busyPart     = 5
	// Below that bound, it is at least a tenth of the heap, and any heap may grow to smallHeap.
	// Less would save little memory, and each collection also empties pools and shrinks stacks.
	quietPart = 10
	smallHeap = 2 * busyHeadroom
)

// gcPercent returns by how many percent a heap may grow before it is collected. A collection scans
// the given bytes, and the process allocates rate bytes a second.
//
// A larger heap gets only the headroom that keeps the collector within scanBudget. Most of a
// member's heap is records, which hold no pointers. So at an ordinary load, a small headroom costs
// little CPU time.
func gcPercent(live, scanned int64, rate float64) int {
	needed := rate * float64(scanned) / scanBudget
	least, most := max(smallHeap-live, live/quietPart), max(busyHeadroom, live/busyPart)
	headroom := min(max(needed, float64(least)), float64(most))
	return int(min(maxGCPercent, math.Round(headroom*100/float64(max(live, 1)))))
}

// allocationMeter measures how fast the process allocates.
type allocationMeter struct {
	at        time.Time
	allocated int64   // since the process started
	mean      float64 // bytes a second
}

// rate returns the bytes a second, as a moving average over about a second.
func (m *allocationMeter) rate(now time.Time, allocated int64) float64 {
	seconds := now.Sub(m.at).Seconds()
	if seconds <= 0 {
		return m.mean
	}
	latest := float64(allocated-m.allocated) / seconds
	m.mean = latest + (m.mean-latest)*math.Exp(-seconds)
	m.at, m.allocated = now, allocated
	return m.mean
}
