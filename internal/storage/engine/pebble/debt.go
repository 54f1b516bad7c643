package pebble

import (
	"sync"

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

	mu        sync.Mutex
	unflushed int64 // bytes of the last flush, and of the commits since it began
	merges    int   // that run
	unmerged  int64 // bytes of the commits beside them, less those that they have written
}

func (l *debtLedger) beginFlush(bytes int64) {
	l.mu.Lock()
	defer l.mu.Unlock()
	l.unflushed = bytes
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

func (l *debtLedger) committed(bytes int64) {
	l.mu.Lock()
	defer l.mu.Unlock()
	l.unflushed += bytes
	if l.merges > 0 {
		l.unmerged += bytes
	}
}
