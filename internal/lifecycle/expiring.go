package lifecycle

import (
	"maps"
	"sync"
	"time"
)

// expiringMap remembers for a while what other processes have told this one. It has at most
// maxCallers entries: a full map ignores new keys. Any goroutine may use it, also the zero value.
type expiringMap[K comparable, V any] struct {
	mu      sync.Mutex
	entries map[K]expiringEntry[V]
}

type expiringEntry[V any] struct {
	value    V
	noted    time.Time
	lifetime time.Duration
}

func (m *expiringMap[K, V]) put(key K, value V, lifetime time.Duration) {
	m.mu.Lock()
	defer m.mu.Unlock()
	if m.entries == nil {
		m.entries = map[K]expiringEntry[V]{}
	}
	m.expire()
	delete(m.entries, key)
	if len(m.entries) < maxCallers {
		m.entries[key] = expiringEntry[V]{value, time.Now(), lifetime}
	}
}

func (m *expiringMap[K, V]) remove(key K) {
	m.mu.Lock()
	defer m.mu.Unlock()
	delete(m.entries, key)
}

// current returns a copy of the entries that have not expired.
func (m *expiringMap[K, V]) current() map[K]expiringEntry[V] {
	m.mu.Lock()
	defer m.mu.Unlock()
	m.expire()
	return maps.Clone(m.entries)
}

func (m *expiringMap[K, V]) expire() {
	maps.DeleteFunc(m.entries, func(_ K, e expiringEntry[V]) bool {
		return time.Since(e.noted) > e.lifetime
	})
}
