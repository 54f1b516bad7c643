package grpcproxy

import "sync"

// queueLength is the number of responses that may wait for one client. It is small, because each
// may be as large as a request. Further events wait in the source of the watch.
const queueLength = 4

// queue has the deliveries that wait for one client, in order.
//
// Notices need no slot. One progress request causes a notice for every watcher at the same time,
// and the history cannot repeat a notice. A notice replaces the last delivery of its watcher if
// that is a notice, too. So there is at most one notice for each watcher and one for each slot.
type queue struct {
	slots chan struct{} // has an element for each delivery that is not a notice
	ready chan struct{} // has one element if pop can be called

	mu      sync.Mutex
	waiting []*delivery            // the oldest is the first
	last    map[*watcher]*delivery // the newest delivery of each watcher in waiting
}

func newQueue() *queue {
	return &queue{slots: make(chan struct{}, queueLength), ready: make(chan struct{}, 1),
		last: map[*watcher]*delivery{}}
}

// push adds a delivery. Unless it is a notice, the caller has sent an element to slots.
func (q *queue) push(d delivery) {
	q.mu.Lock()
	defer q.mu.Unlock()
	if last := q.last[d.w]; d.notice && last != nil && last.notice {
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
	if !d.notice {
		<-q.slots
	}
	if len(q.waiting) > 0 {
		q.ready <- struct{}{}
	}
	return *d
}
