package password

import (
	"context"
	"sync"
)

// equalChecks lets the logins with one name and one password wait for the first of them. After an
// outage, hundreds of clients of one user log in at once, and each hash takes tens of milliseconds.
//
// The table has an entry for each check that runs or waits in the queue, so the queue bounds it.
type equalChecks struct {
	mu      sync.Mutex
	running map[[32]byte]chan struct{} // each is closed at the end of its check
}

// join returns at once if no equal check runs. Otherwise it waits for the end of that check, whose
// result is then remembered if it was a success. The caller calls leave after its own check.
func (e *equalChecks) join(ctx context.Context, mark [32]byte) (leave func(), err error) {
	e.mu.Lock()
	first, waits := e.running[mark]
	if !waits {
		if first = make(chan struct{}); e.running == nil {
			e.running = map[[32]byte]chan struct{}{}
		}
		e.running[mark] = first
	}
	e.mu.Unlock()
	if waits {
		select {
		case <-first:
			return func() {}, nil
		case <-ctx.Done():
			return nil, ctx.Err()
		}
	}
	return func() {
		e.mu.Lock()
		defer e.mu.Unlock()
		delete(e.running, mark)
		close(first)
	}, nil
}
