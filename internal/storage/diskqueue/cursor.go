package diskqueue

// Cursor moves one file between the page cache and the disk, in order and in pieces. Without it,
// the kernel would do that in bursts. One goroutine uses it at a time.
type Cursor struct {
	queue *Queue
	file  File
	debt  func() Debt
	at    int64 // the end of the last piece
	err   error
}

// NewCursor returns a cursor at the start of a file. debt may be nil.
func NewCursor(f File, debt func() Debt) *Cursor {
	if debt == nil {
		debt = func() Debt { return 0 }
	}
	return &Cursor{queue: Of(f), file: f, debt: debt}
}

// Queued reports whether the file shares its disk with a log.
func (c *Cursor) Queued() bool { return c.queue != nil }

// WriteBack sends the whole pieces before an offset to the disk. That does not make them durable.
// After an error, the caller must give the file up: the kernel reports a lost write only once, so
// a later sync may succeed.
func (c *Cursor) WriteBack(end int64) error {
	for c.queue != nil && c.err == nil {
		debt := c.debt()
		n := c.queue.Piece(debt)
		if c.at+n > end {
			break
		}
		c.err = c.queue.Do(debt, func() error { return writeBack(c.file, c.at, n) })
		c.at += n
	}
	return c.err
}

// Sync runs a sync of the file in its turn. It costs the disk several requests, for the journal.
func (c *Cursor) Sync(sync func() error) error { return c.queue.Do(c.debt(), sync) }

// ReadAhead brings a range of a file of the given size into the page cache, with the rest of its
// last piece. What is there already takes no turn. The read that follows reports any error.
func (c *Cursor) ReadAhead(from, to, size int64) {
	c.at = max(c.at, from-from%MinPiece)
	for c.at < min(to, size) {
		debt := c.debt()
		n := min(c.queue.Piece(debt), size-c.at)
		if !isCached(c.file, c.at, n) {
			_ = c.queue.Do(debt, func() error { return readIn(c.file, c.at, n) })
		}
		c.at += n
	}
}
