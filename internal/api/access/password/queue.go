package password

import (
	"context"
	"slices"
	"sync"
)

// mostWaiting bounds the checks that wait for a processor.
const mostWaiting = 4096

// queue divides the processors among the clients. Each client has a line of its own, and the
// lines take turns: a client that tries many passwords delays others by one check, not by all of
// its checks.
type queue struct {
	mu    sync.Mutex
	free  int // number of free processors
	total int // number of waiting checks
	lines []*line
}

// line has the waiting checks of one client, in order.
type line struct {
	client string
	waits  []chan bool // each receives true when it gets a processor, and false when it is rejected
}

// enter waits for a processor. The caller returns it with leave.
func (q *queue) enter(ctx context.Context, client string) error {
	q.mu.Lock()
	if q.free > 0 {
		q.free--
		q.mu.Unlock()
		return nil
	}
	in := make(chan bool, 1)
	q.add(client, in)
	q.mu.Unlock()
	select {
	case ok := <-in:
		if !ok {
			return ErrTooMany
		}
		return nil
	case <-ctx.Done():
		if !q.remove(client, in) && <-in { // the check got a processor at the same moment
			q.leave()
		}
		return ctx.Err()
	}
}

// add appends a check to the line of its client. If too many checks wait, it rejects the last one
// of the longest line.
func (q *queue) add(client string, in chan bool) {
	l := q.line(client)
	if l == nil {
		l = &line{client: client}
		q.lines = append(q.lines, l)
	}
	l.waits = append(l.waits, in)
	if q.total++; q.total <= mostWaiting {
		return
	}
	for _, o := range q.lines {
		if len(o.waits) > len(l.waits) {
			l = o
		}
	}
	last := len(l.waits) - 1
	l.waits[last] <- false
	q.cut(l, last)
}

// cut removes a check from a line.
func (q *queue) cut(l *line, i int) {
	l.waits = slices.Delete(l.waits, i, i+1)
	q.total--
	if len(l.waits) == 0 {
		q.lines = slices.DeleteFunc(q.lines, func(o *line) bool { return o == l })
	}
}

func (q *queue) line(client string) *line {
	for _, l := range q.lines {
		if l.client == client {
			return l
		}
	}
	return nil
}

// remove reports whether the check was still waiting.
func (q *queue) remove(client string, in chan bool) bool {
	q.mu.Lock()
	defer q.mu.Unlock()
	if l := q.line(client); l != nil {
		if i := slices.Index(l.waits, in); i >= 0 {
			q.cut(l, i)
			return true
		}
	}
	return false
}

// leave gives the processor to the next line.
func (q *queue) leave() {
	q.mu.Lock()
	defer q.mu.Unlock()
	if len(q.lines) == 0 {
		q.free++
		return
	}
	l := q.lines[0]
	q.lines = append(q.lines[1:], l)
	l.waits[0] <- true
	q.cut(l, 0)
}
