package peer

import (
	"io"
	"runtime"
	"sync"

	"github.com/cairn-kv/cairn/internal/base/rawio"
)

const (
	// maxUnsentCalls bounds the bytes that wait for the socket. The other side reads nothing then,
	// because it never has that many calls open.
	maxUnsentCalls = 1 << 20
	// From manyCalls open calls on, their frames wait a moment, so that they share a write.
	manyCalls = 4
)

// callWriter writes the frames of one side of a stream of calls. Any goroutine may send, and none
// waits. A failure closes the socket, and so the reader of the stream learns of it.
type callWriter struct {
	conn  io.Writer
	raw   *rawio.Conn       // the socket of conn
	spawn func(func()) bool // Transport.spawn

	mu      sync.Mutex
	unsent  []byte
	writing bool   // a goroutine owns batch, and will also write unsent
	batch   []byte // empty once it is written
}

// send writes a frame. open is the number of other calls that have no reply yet.
func (w *callWriter) send(f callFrame, open int) {
	w.mu.Lock()
	if len(w.unsent) > maxUnsentCalls {
		w.mu.Unlock()
		w.close()
		return
	}
	if w.writing {
		w.unsent = f.appendTo(w.unsent)
		w.mu.Unlock()
		return
	}
	w.writing = true
	w.mu.Unlock()

	w.batch = f.appendTo(w.batch)
	if open < manyCalls {
		if _, sent := w.raw.TryWrite(w.write); sent && !w.takeUnsent() {
			return
		}
	}
	if !w.spawn(w.drain) {
		w.close()
	}
}

// drain writes until nothing is left. The socket may make it wait.
func (w *callWriter) drain() {
	runtime.Gosched() // the goroutines that are ready add their frames
	w.mu.Lock()
	w.batch, w.unsent = append(w.batch, w.unsent...), w.unsent[:0]
	w.mu.Unlock()
	if w.raw.Flush() != nil {
		w.close()
	}
	for more := true; more; more = w.takeUnsent() {
		w.write()
	}
}

func (w *callWriter) write() {
	if len(w.batch) > 0 {
		if _, err := w.conn.Write(w.batch); err != nil {
			w.close()
		}
	}
	w.batch = w.batch[:0]
	if cap(w.batch) > maxCallBody {
		w.batch = nil
	}
}

// takeUnsent moves the waiting frames to batch. If there are none, the caller no longer writes.
func (w *callWriter) takeUnsent() bool {
	w.mu.Lock()
	defer w.mu.Unlock()
	w.batch, w.unsent = w.unsent, w.batch
	w.writing = len(w.batch) > 0
	return w.writing
}

// close goes below TLS, which would wait to send its last record.
func (w *callWriter) close() { _ = w.raw.Close() }
