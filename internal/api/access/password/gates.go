package password

import (
	"context"
	"sync"
	"time"
)

// loginGates lets the attempts of one caller, which is a host with a user's name, pass one at a
// time and in order. Its zero value is ready.
type loginGates struct {
	mu      sync.Mutex
	gates   map[[32]byte]*loginGate // of callers with an attempt; the queue of checks bounds them
	waiting map[string]int          // by network, at most mostWaiting each
}

type loginGate struct {
	taken    chan struct{} // holds a token while an attempt passes
	attempts int           // that pass or wait
}

// enter waits for the caller's earlier attempts. leaveAfter must follow, unless there is an error.
func (l *loginGates) enter(ctx context.Context, caller [32]byte, network string) (err error) {
	l.mu.Lock()
	defer l.mu.Unlock()
	if l.gates == nil {
		l.gates, l.waiting = map[[32]byte]*loginGate{}, map[string]int{}
	}
	gate := l.gates[caller]
	if gate == nil {
		gate = &loginGate{taken: make(chan struct{}, 1), attempts: 1}
		gate.taken <- struct{}{}
		l.gates[caller] = gate
		return nil
	}
	if l.waiting[network] >= mostWaiting {
		return ErrTooMany
	}
	gate.attempts++
	l.waiting[network]++
	l.mu.Unlock()
	select {
	case gate.taken <- struct{}{}:
	case <-ctx.Done():
		err = ctx.Err()
	}
	l.mu.Lock()
	l.waiting[network]--
	if l.waiting[network] == 0 {
		delete(l.waiting, network)
	}
	if err != nil {
		l.dropAttempt(caller)
	}
	return err
}

// leaveAfter lets the next attempt pass after a pause. It does not wait itself.
func (l *loginGates) leaveAfter(caller [32]byte, pause time.Duration) {
	if pause > 0 {
		time.AfterFunc(pause, func() { l.leaveAfter(caller, 0) })
		return
	}
	l.mu.Lock()
	defer l.mu.Unlock()
	<-l.gates[caller].taken
	l.dropAttempt(caller)
}

func (l *loginGates) dropAttempt(caller [32]byte) {
	gate := l.gates[caller]
	gate.attempts--
	if gate.attempts == 0 {
		delete(l.gates, caller)
	}
}
