package replica

import (
	"container/heap"
	"time"
)

// deadlineTable finds deadlines by the ID of their lease, and orders them by time. It has no
// pointer for each lease: with 1,000,000 of them, each garbage collection would delay requests for
// 300 ms. Its zero value is empty.
type deadlineTable struct {
	slots  map[int64]int32 // by lease ID
	chunks []*[chunkSlots]deadline
	free   []int32  // slots
	queue  []wakeup // a heap
}

const chunkSlots = 256

// wakeup is the place of a deadline in the order.
type wakeup struct {
	wake time.Duration
	id   int64 // orders equal times, so that equal input gives equal output
	slot int32
}

func (t *deadlineTable) at(slot int32) *deadline {
	return &t.chunks[slot/chunkSlots][slot%chunkSlots]
}

func (t *deadlineTable) get(id int64) (*deadline, bool) {
	if slot, ok := t.slots[id]; ok {
		return t.at(slot), true
	}
	return nil, false
}

// add takes the deadline of a lease that has none.
func (t *deadlineTable) add(e deadline, wake time.Duration) {
	slot := int32(len(t.queue)) // if no slot is free, all before this one are in use
	if last := len(t.free) - 1; last >= 0 {
		slot, t.free = t.free[last], t.free[:last]
	} else if slot%chunkSlots == 0 {
		t.chunks = append(t.chunks, new([chunkSlots]deadline))
	}
	if t.slots == nil {
		t.slots = map[int64]int32{}
	}
	t.slots[e.lease.ID] = slot
	*t.at(slot) = e
	heap.Push(t, wakeup{wake, e.lease.ID, slot})
}

func (t *deadlineTable) remove(id int64) {
	if slot, ok := t.slots[id]; ok {
		heap.Remove(t, int(t.at(slot).pos))
		delete(t.slots, id)
		t.free = append(t.free, slot)
	}
}

// delayFirst gives the first deadline a later place.
func (t *deadlineTable) delayFirst(wake time.Duration) {
	t.queue[0].wake = wake
	heap.Fix(t, 0)
}

// requeue gives each deadline the place that f returns.
func (t *deadlineTable) requeue(f func(*deadline) time.Duration) {
	for i, q := range t.queue {
		t.queue[i].wake = f(t.at(q.slot))
	}
	heap.Init(t)
}

// The other methods implement heap.Interface.

func (t *deadlineTable) Len() int { return len(t.queue) }

func (t *deadlineTable) Less(i, j int) bool {
	a, b := &t.queue[i], &t.queue[j]
	return a.wake < b.wake || a.wake == b.wake && a.id < b.id
}

func (t *deadlineTable) Swap(i, j int) {
	q := t.queue
	q[i], q[j] = q[j], q[i]
	t.at(q[i].slot).pos, t.at(q[j].slot).pos = int32(i), int32(j)
}

func (t *deadlineTable) Push(x any) {
	q := x.(wakeup)
	t.at(q.slot).pos = int32(len(t.queue))
	t.queue = append(t.queue, q)
}

func (t *deadlineTable) Pop() any {
	t.queue = t.queue[:len(t.queue)-1]
	return nil
}
