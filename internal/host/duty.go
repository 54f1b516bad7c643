package host

import (
	"sync"
	"sync/atomic"
	"time"
)

const (
	// maxQuickStep is the usual time of a sync or an apply up to which it is lent.
	maxQuickStep = time.Millisecond
	// maxLoan is the time after which the next round relieves a borrower. Each tick has a round.
	maxLoan = 2 * time.Millisecond
	// stepWeight is the inverse of the part that the last step has in the usual time. So after a
	// stall of 100 ms, about 20 quick steps have to pass before the next loan.
	stepWeight = 8
)

// duty is the right to write the log, or to change the machine. Its owner is a goroutine, which
// releases it while it waits. Another goroutine may borrow it then, which saves waking the owner.
//
// Nobody knows beforehand that a disk will hang. So a borrower names a function that starts a
// goroutine in its place, and the rounds call that if the loan lasts too long. A timer for each
// loan would cost the wake-up that the loan saves.
type duty struct {
	now   func() time.Duration
	held  chan struct{} // has a token while somebody has the duty
	usual atomic.Int64  // time of a step; only the holder changes it

	mu      sync.Mutex
	relieve func() // of the borrower; nil without one, and after its relief
	since   time.Duration
}

// newDuty returns a duty that its owner holds.
func newDuty(now func() time.Duration) *duty {
	d := &duty{now: now, held: make(chan struct{}, 1)}
	d.acquire()
	return d
}

// acquire is for the owner. It waits for the end of a loan.
func (d *duty) acquire() { d.held <- struct{}{} }

func (d *duty) release() { <-d.held }

// took is told by the holder how long a step has taken.
func (d *duty) took(step time.Duration) {
	usual := d.usual.Load()
	d.usual.Store(usual + (int64(step)-usual)/stepWeight)
}

func (d *duty) isQuick() bool { return d.usual.Load() <= int64(maxQuickStep) }

// borrow calls work, unless somebody has the duty. It reports whether relieve was called meanwhile.
// Then the caller must not go on with what it did before. relieve must not wait.
func (d *duty) borrow(relieve, work func()) (relieved bool) {
	select {
	case d.held <- struct{}{}:
	default:
		return false
	}
	defer d.release()
	d.mu.Lock()
	d.relieve, d.since = relieve, d.now()
	d.mu.Unlock()

	work()

	d.mu.Lock()
	defer d.mu.Unlock()
	relieved, d.relieve = d.relieve == nil, nil
	return relieved
}

// relieveIfLate reports whether it has relieved a borrower.
func (d *duty) relieveIfLate(now time.Duration) bool {
	d.mu.Lock()
	defer d.mu.Unlock()
	if d.relieve == nil || now-d.since < maxLoan {
		return false
	}
	d.relieve() // with the lock, so that the borrower cannot end before its successor exists
	d.relieve = nil
	return true
}
