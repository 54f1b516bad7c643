package pebble

import (
	"sync"
	"time"

	"github.com/cairn-kv/cairn/internal/storage/diskqueue"
)

const (
	// memTables is the number of memtables at which pebble stops all commits.
	memTables = 4
	// memTableNode is about what a memtable needs for a change, beside its key and value.
	memTableNode = 40
	// Merges have the full debt when commits are ahead of them by mergeLead memtables.
	mergeLead = 8
)

// debtLedger knows how far flushes and merges are behind the commits.
type debtLedger struct {
	memTable int64 // bytes

	mu         sync.Mutex
	flushEnded chan struct{} // nil unless a flush runs
	flushBegan time.Time
	unflushed  int64 // bytes of that flush, and of the commits since it began
	nextCommit time.Time
	merges     int   // that run
	unmerged   int64 // bytes of the commits beside them, less those that they have written
}

func (l *debtLedger) beginFlush(bytes int64) {
	l.mu.Lock()
	defer l.mu.Unlock()
	l.flushEnded, l.flushBegan = make(chan struct{}), time.Now()
	// One batch can be larger than all memtables. Pebble still has a memtable for the next commits.
	l.unflushed = min(bytes, (memTables-1)*l.memTable)
	l.nextCommit = l.flushBegan
}

func (l *debtLedger) endFlush() {
	l.mu.Lock()
	defer l.mu.Unlock()
	if l.flushEnded != nil {
		close(l.flushEnded)
	}
	l.flushEnded = nil
}

// countMerges takes 1 at the start of a merge, and -1 at its end.
func (l *debtLedger) countMerges(change int) {
	l.mu.Lock()
	defer l.mu.Unlock()
	l.merges += change
	if l.merges == 0 {
		l.unmerged = 0
	}
}

func (l *debtLedger) merged(bytes int) {
	l.mu.Lock()
	defer l.mu.Unlock()
	l.unmerged = max(0, l.unmerged-int64(bytes))
}

// flushDebt is 0 for one memtable, and 1 when commits fill the last one.
func (l *debtLedger) flushDebt() diskqueue.Debt {
	l.mu.Lock()
	defer l.mu.Unlock()
	return diskqueue.Debt(l.unflushed-l.memTable) / diskqueue.Debt((memTables-2)*l.memTable)
}

func (l *debtLedger) mergeDebt() diskqueue.Debt {
	l.mu.Lock()
	defer l.mu.Unlock()
	return diskqueue.Debt(l.unmerged) / diskqueue.Debt(mergeLead*l.memTable)
}

// admit counts a commit. While a flush is behind, it delays the commit a little, so that pebble
// need not stop all commits for seconds. The wait ends with the flush, or when died is closed.
func (l *debtLedger) admit(bytes int64, died <-chan struct{}) {
	l.mu.Lock()
	l.unflushed += bytes
	if l.merges > 0 {
		l.unmerged += bytes
	}
	ended, wait := l.flushEnded, time.Duration(0)
	if ended != nil {
		now := time.Now()
		gap := commitGap(bytes, l.unflushed, l.memTable, now.Sub(l.flushBegan))
		wait = max(0, l.nextCommit.Add(gap).Sub(now))
		l.nextCommit = now.Add(wait)
	}
	l.mu.Unlock()
	if wait >= time.Millisecond { // shorter waits add up in nextCommit
		select {
		case <-time.After(wait):
		case <-ended:
		case <-died:
		}
	}
}

// commitGap returns the least time between a commit and the one before it. Nobody knows how long
// the flush will take, so the free memory must last for as long again as the flush has run. One
// memtable in the flush and one for commits are no debt.
func commitGap(bytes, unflushed, memTable int64, flushing time.Duration) time.Duration {
	if unflushed <= 2*memTable {
		return 0
	}
	free := max(memTables*memTable-unflushed, bytes, 1)
	return time.Duration(float64(flushing) * float64(bytes) / float64(free))
}
