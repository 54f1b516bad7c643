package wal

// turn is a mutex for holders that wait for the disk. A goroutine that waits for a sync.Mutex stops
// virtual time, so the holder's sync would never end in a test.
type turn chan struct{}

func newTurn() turn { return make(turn, 1) }

func (t turn) Lock() { t <- struct{}{} }

func (t turn) Unlock() { <-t }
