package peer

import (
	"errors"
	"io"

	"github.com/cairn-kv/cairn/internal/base/memory"
)

// errFull is the error for a message that exceeds the memory limit. The sender may try again.
var errFull = errors.New("peer: too many large messages are being received")

// memoryLimit limits the memory of all messages that are being received. A nil memoryLimit has no
// limit.
type memoryLimit struct{ *memory.Pool }

func (m *memoryLimit) take(n int) bool { return m == nil || m.TryAdd(int64(n), m.Size) }

// give releases memory that take or read has reserved. For a slice, n is its capacity.
func (m *memoryLimit) give(n int) {
	if m != nil {
		m.Add(-int64(n))
	}
}

// read reads n bytes. It reserves and allocates memory as they arrive. The memory stays reserved
// unless there is an error.
func (m *memoryLimit) read(r io.Reader, n int) ([]byte, error) {
	b, err := m.readUpTo(r, n)
	if err == nil && len(b) < n {
		m.give(cap(b))
		return nil, io.ErrUnexpectedEOF
	}
	return b, err
}

// readUpTo is read for a body that may end before n bytes.
func (m *memoryLimit) readUpTo(r io.Reader, n int) ([]byte, error) {
	size := min(n, firstRead)
	if m != nil {
		size = min(n, readBuffer)
	}
	if !m.take(size) {
		return nil, errFull
	}
	b := make([]byte, 0, size)
	for len(b) < n {
		if len(b) == cap(b) {
			size = min(n, 4*cap(b))
			if !m.take(size) {
				m.give(cap(b))
				return nil, errFull
			}
			old := b
			b = append(make([]byte, 0, size), old...)
			m.give(cap(old))
		}
		k, err := r.Read(b[len(b):cap(b)])
		b = b[:len(b)+k]
		if errors.Is(err, io.EOF) {
			break
		}
		if err != nil {
			m.give(cap(b))
			return nil, err
		}
	}
	return b, nil
}
