package main

import (
	"testing"
	"time"

	"github.com/stretchr/testify/require"
)

const mib = 1 << 20

// plannedHeap gives the policy the facts of a process, twice a second.
type plannedHeap struct {
	facts    heapFacts
	plan     heapPlan
	releases int
	stuck    int64 // free bytes that the system cannot take back
}

func newPlannedHeap(liveMiB, scannedMiB int64) *plannedHeap {
	return &plannedHeap{facts: heapFacts{serving: true, live: liveMiB * mib,
		scanned: scannedMiB * mib, resident: liveMiB * mib}}
}

// run lets clients allocate, and upkeep read, so many MiB a second.
func (h *plannedHeap) run(d time.Duration, clients, upkeep int64) {
	for range d / tuneInterval {
		f := &h.facts
		f.at += tuneInterval
		f.allocated += (clients*mib + upkeep*mib*3/2) / 2
		f.upkeep += upkeep * mib / 2
		h.plan = h.plan.next(*f)
		if h.plan.release {
			h.releases, f.resident = h.releases+1, f.live+h.stuck
		}
	}
}

func TestTheHeadroomFollowsTheCostOfCollections(t *testing.T) {
	for name, c := range map[string]struct {
		live, scanned, rate int64 // MiB
		want                int
	}{
		"an empty member":              {2, 1, 0, 400},
		"a small heap at rest":         {32, 4, 0, 50},
		"a small heap at a full load":  {32, 4, 400, 250},
		"a middle heap at a full load": {100, 8, 400, 100},
		"a small heap at a usual load": {44, 8, 8, 145}, // collections are 8 s apart
		"a large heap at rest":         {10_000, 100, 0, 10},
		"a large heap at a full load":  {10_000, 100, 100, 20},
		"records at an ordinary load":  {256, 8, 15, 47},
		"records at a full load":       {256, 8, 100, 50},
		"pointers at an ordinary load": {256, 100, 16, 50},
	} {
		h := newPlannedHeap(c.live, c.scanned)
		h.run(time.Minute, c.rate, 0)
		require.InDelta(t, c.want, h.plan.percent, 1, name)
	}
}

func TestTheHeadroomFollowsTheLoadUpAndDown(t *testing.T) {
	h := newPlannedHeap(40, 8)
	h.run(time.Minute, 5, 0)
	require.Equal(t, 100, h.plan.percent)
	h.run(tuneInterval, 200, 0)
	require.Equal(t, 200, h.plan.percent, "a burst")
	h.run(15*time.Second, 5, 0)
	require.Equal(t, 100, h.plan.percent)
	require.Equal(t, h.plan.load, h.plan.next(h.facts).load, "no time has passed")
}

func TestUpkeepIsNoLoad(t *testing.T) {
	h := newPlannedHeap(40, 8)
	h.run(time.Minute, 5, 0)
	h.run(time.Minute, 5, 100)
	require.Equal(t, 100, h.plan.percent, "neither more room nor less")
	h.run(time.Second, 200, 100)
	require.Equal(t, 200, h.plan.percent, "a burst during the upkeep")
}

func TestMemoryThatTheLoadDoesNotNeedIsReturned(t *testing.T) {
	h := newPlannedHeap(40, 8)
	h.facts.resident = 130 * mib
	h.run(time.Minute, 200, 0)
	h.run(time.Second, 0, 0)
	h.run(time.Minute, 200, 0)
	require.Zero(t, h.releases, "a full load with a short pause")

	h.run(10*time.Second, 5, 0)
	require.Equal(t, 1, h.releases, "an ordinary load")
	h.facts.resident = 72 * mib
	h.run(time.Minute, 5, 0)
	require.Equal(t, 1, h.releases, "that load needs its headroom")

	h.run(time.Minute, 0, 0)
	require.Equal(t, 2, h.releases, "at rest")

	h.facts.serving, h.facts.resident = false, 130*mib
	h.run(time.Minute, 0, 0)
	require.Equal(t, 2, h.releases, "a start does not stop for it")
}

func TestTheHeadroomOfRareCollectionsIsNotReturned(t *testing.T) {
	h := newPlannedHeap(1000, 150) // very many connections
	h.run(time.Minute, 1, 0)
	h.facts.resident += h.facts.live * int64(h.plan.percent) / 100
	h.run(time.Minute, 1, 0)
	require.Zero(t, h.releases)
	h.run(time.Minute, 0, 0)
	require.Equal(t, 1, h.releases, "at rest")
}

func TestALightLoadKeepsRoomForAList(t *testing.T) {
	h := newPlannedHeap(40, 8)
	for range 240 { // Kubernetes with 100 nodes allocates 400 KiB in a second
		h.facts.allocated += 200 << 10
		h.run(tuneInterval, 0, 0)
		room := h.facts.live * int64(h.plan.percent) / 100
		require.GreaterOrEqual(t, room, int64(15*mib))
		if h.facts.at == time.Minute {
			h.facts.resident += room
		}
	}
	require.Zero(t, h.releases)
	h.run(time.Minute, 0, 0)
	require.Equal(t, 1, h.releases, "at rest")
}

func TestAShortExcessIsNotReturned(t *testing.T) {
	h := newPlannedHeap(40, 8)
	h.facts.resident = 130 * mib
	h.run(time.Second, 0, 0)
	h.run(time.Second, 200, 0)
	require.Zero(t, h.releases, "the load came back")
	h.run(time.Minute, 0, 0)
	require.Equal(t, 1, h.releases, "at rest")
}

func TestASmallExcessIsNotWorthACollection(t *testing.T) {
	for name, c := range map[string]struct {
		live, excess int64
		releases     int
	}{
		"little in a small heap": {4 * mib, mib / 2, 0},
		"more in a small heap":   {4 * mib, 2 * mib, 1},
		"little in a large heap": {1600 * mib, 90 * mib, 0},
		"more in a large heap":   {1600 * mib, 110 * mib, 1},
	} {
		h := newPlannedHeap(c.live/mib, 1)
		h.facts.resident += c.excess
		h.run(time.Minute, 0, 0)
		require.Equal(t, c.releases, h.releases, name)
	}
}

func TestAReleaseThatFreesNothingBecomesRare(t *testing.T) {
	h := newPlannedHeap(40, 8)
	h.stuck, h.facts.resident = 10*mib, 50*mib
	h.run(time.Hour, 0, 0)
	require.InDelta(t, 24, h.releases, 2, "about every three minutes")

	h.stuck, h.facts.resident, h.releases = 0, 40*mib, 0
	h.run(time.Second, 0, 0)
	h.facts.resident = 130 * mib
	h.run(3*time.Second, 0, 0)
	require.Equal(t, 1, h.releases, "a new excess does not wait so long")
}

func TestAShortPeakDoesNotRaiseTheSoftLimit(t *testing.T) {
	h := newPlannedHeap(40, 8)
	h.facts.limit = 250 * mib
	h.run(5*time.Second, 0, 0)
	require.EqualValues(t, 161*mib, h.plan.softLimit)
	h.facts.live = 400 * mib
	h.run(time.Second, 0, 0)
	require.EqualValues(t, 161*mib, h.plan.softLimit)
	h.run(time.Second, 0, 0)
	require.EqualValues(t, 524*mib, h.plan.softLimit)
}

func TestRuntimeLimit(t *testing.T) {
	for container, want := range map[uint64]int64{100: 50, 250: 161, 5120: 4544} {
		require.Equal(t, want, runtimeLimit(container*mib)/mib, container)
	}
}

func TestAStartKeepsToTheMemoryLimit(t *testing.T) {
	for limit, want := range map[int64]int{0: 100, 16 << 30: 100, 6 << 30: 33} {
		plan := heapPlan{}.next(heapFacts{live: 4 << 30, limit: limit})
		require.Equal(t, want, plan.percent, limit)
	}
}
