// Package diskqueue lets the log go first on its disk. It is an I/O scheduler for bulk work. It
// must not know what a file contains, or a figure about the disk.
//
// A disk serves its requests in order, so a sync of the log waits for all that was sent before it.
// Therefore bulk work waits here, and sends the disk one small piece at a time:
//
//	q := diskqueue.Of(file) // nil on a disk without a log
//	for bytes are left {
//		q.Do(debt, func() error { move q.Piece(debt) bytes, and wait for the disk })
//	}
//
// The log itself never waits here. See docs/decisions/storage.md#the-log-goes-first.
package diskqueue

import (
	"math"
	"sync/atomic"
	"time"
)

const (
	// MinPiece is about what a disk moves in the time of one sync, whether it is slow or fast.
	MinPiece = 128 << 10
	// maxBoost is how many times larger a piece is at the full debt.
	maxBoost = 32
	// patience is the time after which a silent log counts as idle, and a piece as hung.
	patience = time.Second
)

// Debt says how far some work is behind: from 0, when nobody waits for it, to 1, when writers are
// about to stop for it. Larger and smaller values count as these.
type Debt float64

// Awaited is the debt of work that clients wait for. Its pieces keep a disk busy.
const Awaited Debt = 0.4

// unusedDisk is the debt that all work gets beside an idle log. Its pieces are not the largest,
// because the next write of the log may come at any time.
const unusedDisk Debt = 0.6

// boost returns how many times more of the disk the work gets than without a debt.
func (d Debt) boost() float64 { return math.Pow(maxBoost, float64(min(max(d, 0), 1))) }

// Queue orders the bulk work on one disk. A nil Queue lets all work run at once.
type Queue struct {
	start     time.Time
	busyUntil atomic.Int64 // of the log, as the time since start
	log       logShare
	// turn holds the time at which the next piece may begin. It is empty during a piece.
	turn chan time.Time
}

func newQueue() *Queue {
	q := &Queue{start: time.Now(), turn: make(chan time.Time, 1)}
	q.turn <- q.start
	return q
}

// BeginLogSync tells that the log waits for the disk, until EndLogSync.
func (q *Queue) BeginLogSync() {
	if q != nil {
		q.busyUntil.Store(int64(time.Since(q.start) + patience))
		q.log.add(1)
	}
}

// EndLogSync tells that the log no longer waits.
func (q *Queue) EndLogSync() {
	if q != nil {
		q.log.add(-1)
	}
}

func (q *Queue) logIsBusy() bool {
	return q != nil && int64(time.Since(q.start)) < q.busyUntil.Load()
}

// granted raises a debt if the log leaves the disk unused. A log that waits for half of the time
// or more leaves nothing.
func (q *Queue) granted(d Debt) Debt {
	if q == nil {
		return max(d, unusedDisk)
	}
	return max(d, unusedDisk*Debt(1-2*q.log.now()))
}

// Piece returns the bytes for the next call of Do. They are a multiple of MinPiece.
func (q *Queue) Piece(d Debt) int64 { return MinPiece * int64(math.Round(q.granted(d).boost())) }

// Do runs a piece of work in its turn. Afterwards the log has the disk to itself for as long as a
// smallest piece takes. A throttled volume needs that time to refill its budget.
func (q *Queue) Do(d Debt, piece func() error) error {
	if !q.logIsBusy() {
		return piece()
	}
	select {
	case next := <-q.turn:
		time.Sleep(time.Until(next).Truncate(time.Millisecond)) // timers are no more exact
	case <-time.After(patience): // one file that hangs must not stop all others
		return piece()
	}
	began, boost := time.Now(), q.granted(d).boost()
	defer func() {
		rest := float64(min(time.Since(began), patience)) / boost
		q.turn <- time.Now().Add(time.Duration(rest))
	}()
	return piece()
}
