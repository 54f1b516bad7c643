package host

import "sync"

// signal wakes one goroutine. It holds one token, however often it is raised.
type signal chan struct{}

func newSignal() signal { return make(signal, 1) }

// raise never waits.
func (s signal) raise() {
	select {
	case s <- struct{}{}:
	default:
	}
}

// mailbox hands items from many goroutines to one. Put never waits, so two goroutines may send to
// each other without the danger of both waiting; what bounds a mailbox is said where it is
// declared.
type mailbox[T any] struct {
	mu     sync.Mutex
	items  []T
	closed bool
	wake   signal // there may be items
}

func newMailbox[T any]() *mailbox[T] { return &mailbox[T]{wake: newSignal()} }

// put adds an item, and wakes the goroutine that takes it.
func (m *mailbox[T]) put(x T) bool {
	defer m.wake.raise()
	return m.add(x)
}

// add reports whether the item was taken: a closed mailbox takes none.
func (m *mailbox[T]) add(x T) bool {
	m.mu.Lock()
	defer m.mu.Unlock()
	if !m.closed {
		m.items = append(m.items, x)
	}
	return !m.closed
}

// close makes the mailbox refuse items. Those that are in it can still be taken.
func (m *mailbox[T]) close() {
	m.mu.Lock()
	m.closed = true
	m.mu.Unlock()
	m.wake.raise()
}

// take returns all items, and whether no more will come. buf is what an earlier call returned: the
// mailbox collects the next items in it.
func (m *mailbox[T]) take(buf []T) (items []T, closed bool) {
	m.mu.Lock()
	defer m.mu.Unlock()
	items = m.items
	clear(buf)
	m.items = buf[:0]
	return items, m.closed
}

// takeIf is take for a goroutine that can handle only some batches. It leaves any other batch.
func (m *mailbox[T]) takeIf(buf []T, fits func([]T) bool) (items []T, taken bool) {
	m.mu.Lock()
	defer m.mu.Unlock()
	if !fits(m.items) {
		return buf, false
	}
	items = m.items
	clear(buf)
	m.items = buf[:0]
	return items, true
}
