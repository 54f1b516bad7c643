package pebble

import (
	"io"
	"sync"
)

// tableWrite is the size of a write to a table, in bytes. The kernel needs much less time for
// large, aligned writes than for one write of each block.
const tableWrite = 512 << 10

var tableBuffers = sync.Pool{New: func() any { return new([tableWrite]byte) }}

// piece collects the bytes of the next write to a table.
type piece struct {
	buf  *[tableWrite]byte // nil if used is 0
	used int
}

// add appends p. When the piece is full, it calls flush, which must take the piece.
func (c *piece) add(p []byte, flush func() error) error {
	for len(p) > 0 {
		if c.buf == nil {
			c.buf = tableBuffers.Get().(*[tableWrite]byte)
		}
		n := copy(c.buf[c.used:], p)
		p = p[n:]
		if c.used += n; c.used == tableWrite {
			if err := flush(); err != nil {
				return err
			}
		}
	}
	return nil
}

// take returns the piece, and begins an empty one.
func (c *piece) take() (taken piece) {
	taken, *c = *c, piece{}
	return taken
}

// writeTo writes a piece that was taken and is not empty.
func (c piece) writeTo(w io.Writer) error {
	defer tableBuffers.Put(c.buf)
	_, err := w.Write(c.buf[:c.used])
	return err
}
