package grpcproxy

import (
	"sync"

	"go.etcd.io/etcd/api/v3/mvccpb"
	"golang.org/x/sync/semaphore"
)

// The responses that wait for one client share queueSlots slots. So a burst of small responses
// fits, but only queueLength large ones do. Further events wait in the source of the watch.
const (
	queueSlots  = 4096
	slotBytes   = 1 << 10
	queueLength = 4
	eventBytes  = 300 // memory of an event without its keys and values
)

// slotsFor returns the number of slots that a response with these events takes.
func slotsFor(events []*mvccpb.Event) int64 {
	size := 0
	for _, e := range events {
		size += eventBytes + len(e.Kv.GetKey()) + len(e.Kv.GetValue()) +
			len(e.PrevKv.GetKey()) + len(e.PrevKv.GetValue())
	}
	return int64(min(1+size/slotBytes, queueSlots/queueLength))
}

// queue has the deliveries that wait for one client, in order.
//
// Notices need no slot. One progress request causes a notice for every watcher at the same time,
// and the history cannot repeat a notice. A notice replaces the last delivery of its watcher if
// that is a notice, too. So there is at most one notice for each watcher and one for each slot.
type queue struct {
	slots *semaphore.Weighted
	ready chan struct{} // has one element if pop can be called

	mu      sync.Mutex
	waiting []*delivery            // the oldest is the first
	last    map[*watcher]*delivery // the newest delivery of each watcher in waiting
}

func newQueue() *queue {
	return &queue{slots: semaphore.NewWeighted(queueSlots), ready: make(chan struct{}, 1),
		last: map[*watcher]*delivery{}}
}

// push adds a delivery. The caller has acquired its slots.
func (q *queue) push(d delivery) {
	q.mu.Lock()
	defer q.mu.Unlock()
	if last := q.last[d.w]; d.notice && last != nil && last.notice {
		d.periodic = d.periodic || last.periodic
		*last = d
		return
	}
	q.last[d.w] = &d
	q.waiting = append(q.waiting, &d)
	if len(q.waiting) == 1 {
		q.ready <- struct{}{}
	}
}

// pop removes the oldest delivery. The caller has received the element of ready.
func (q *queue) pop() delivery {
	q.mu.Lock()
	defer q.mu.Unlock()
	d := q.waiting[0]
	q.waiting[0] = nil
	q.waiting = q.waiting[1:]
	if q.last[d.w] == d {
		delete(q.last, d.w)
	}
	q.slots.Release(d.slots)
	if len(q.waiting) > 0 {
		q.ready <- struct{}{}
	}
	return *d
}
