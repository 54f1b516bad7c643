// Package slowlock has a mutex for holders that wait for a disk or a connection.
//
// A goroutine that waits for a sync.Mutex stops the virtual time of a test, so the wait of the
// holder would never end. A goroutine that waits for a channel lets the time go on.
package slowlock

// Mutex is a lock. Only New makes a usable one.
type Mutex chan struct{}

// New returns a mutex that nobody holds.
func New() Mutex { return make(Mutex, 1) }

// Lock waits until nobody holds m, and takes it.
func (m Mutex) Lock() { m <- struct{}{} }

// Unlock releases m.
func (m Mutex) Unlock() { <-m }
