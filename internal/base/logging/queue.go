package logging

import (
	"bytes"
	"io"
	"sync"
	"sync/atomic"
	"time"
)

const (
	// maxQueued bounds the bytes that wait for one output. Further lines are dropped.
	maxQueued = 1 << 20
	// lineWithin is how long a caller waits for its line. So an output that works has the line
	// even if the process is killed next.
	lineWithin = 10 * time.Millisecond
	// flushWithin is how long an exit waits for the last lines.
	flushWithin = 2 * time.Second
)

var dropped atomic.Uint64

// Dropped returns how many lines the logs of this process could not write.
func Dropped() uint64 { return dropped.Load() }

// queue keeps an output that hangs or fails from stopping the member. It has one goroutine while
// lines wait, and none otherwise.
type queue struct {
	out io.Writer
	// resumed, if set, is told how many lines were lost, when the output works again.
	resumed func(lost int)

	mu     sync.Mutex
	lines  [][]byte
	bytes  int
	lost   int
	empty  chan struct{} // closed when all lines are written; nil if none waits
	stuck  chan struct{} // the value of empty for which flush has waited in vain
	behind bool          // a caller has waited in vain. Nobody waits until the queue is empty
}

// Write never fails, and waits for at most lineWithin.
func (q *queue) Write(line []byte) (int, error) {
	q.mu.Lock()
	if q.bytes > 0 && q.bytes+len(line) > maxQueued {
		q.drop()
		q.mu.Unlock()
		return len(line), nil
	}
	q.lines, q.bytes = append(q.lines, bytes.Clone(line)), q.bytes+len(line)
	if q.empty == nil {
		q.empty = make(chan struct{})
		go q.work()
	}
	empty, behind := q.empty, q.behind
	q.mu.Unlock()
	if !behind && !await(empty, lineWithin) {
		q.mu.Lock()
		q.behind = q.empty != nil
		q.mu.Unlock()
	}
	return len(line), nil
}

func (q *queue) drop() {
	q.lost++
	dropped.Add(1)
}

func (q *queue) work() {
	q.mu.Lock()
	defer q.mu.Unlock()
	for len(q.lines) > 0 {
		line := q.lines[0]
		q.mu.Unlock()
		_, err := q.out.Write(line)
		q.mu.Lock()
		q.lines[0] = nil
		q.lines, q.bytes = q.lines[1:], q.bytes-len(line)
		if err != nil {
			q.drop()
		} else if lost := q.lost; lost > 0 && len(q.lines) == 0 && q.resumed != nil {
			q.lost, q.behind = 0, true // this goroutine must not wait for itself
			q.mu.Unlock()
			q.resumed(lost)
			q.mu.Lock()
		}
	}
	close(q.empty)
	q.empty, q.behind = nil, false
}

// flush waits for the lines, and reports whether all are written. After it has waited in vain, it
// does not wait for the same lines again.
func (q *queue) flush() bool {
	q.mu.Lock()
	empty, stuck := q.empty, q.stuck
	q.mu.Unlock()
	if empty == nil || empty != stuck && await(empty, flushWithin) {
		return true
	}
	q.mu.Lock()
	q.stuck = empty
	q.mu.Unlock()
	return false
}

func await(done <-chan struct{}, within time.Duration) bool {
	timer := time.NewTimer(within)
	defer timer.Stop()
	select {
	case <-done:
		return true
	case <-timer.C:
		return false
	}
}
