package listener

import (
	"cmp"
	"errors"
	"log/slog"
	"os"
	"syscall"
	"time"

	"golang.org/x/net/http2"

	"github.com/cairn-kv/cairn/internal/base/logging"
)

// leaveWithin is the time that an HTTP/2 client has to read GOAWAY and to close its connection.
const leaveWithin = time.Second

// logs has the warnings of one listener. Each kind has a limit of its own.
type logs struct {
	rejected logging.Repeated // connections that were never served
	closed   logging.Repeated
	streams  logging.Repeated
}

func newLogs(to *slog.Logger) *logs {
	to = cmp.Or(to, slog.New(slog.DiscardHandler))
	l := new(logs)
	l.rejected.Log, l.closed.Log, l.streams.Log = to, to, to
	return l
}

var noLogs = newLogs(nil)

func (c *Conn) logEnd(reason string) {
	c.logs.closed.Warn("closing a connection", "remote-addr", c.addr.String(),
		"reason", logging.Shown(reason))
}

// failed notes the error of a read or a write.
func (c *Conn) failed(err error) {
	if errors.Is(err, os.ErrDeadlineExceeded) || c.broken.Swap(true) {
		return
	}
	if errors.Is(err, syscall.ETIMEDOUT) {
		c.logEnd("the other side acknowledges no data")
	}
}

// explain tells the log and an HTTP/2 client why the connection is about to end.
func (c *Conn) explain(code http2.ErrCode, reason string) {
	if f := c.frames.Load(); f == nil || f.goAway(code, reason) {
		c.logEnd(reason)
	}
}

// end closes the connection, after an HTTP/2 client has had the time to read the reason.
func (c *Conn) end(code http2.ErrCode, reason string) {
	c.explain(code, reason)
	if f := c.frames.Load(); f != nil {
		select {
		case <-f.ended:
		case <-time.After(leaveWithin):
		}
	}
	_ = c.Close()
}

// CloseFor is Close for a server that has a reason.
func (c *Conn) CloseFor(reason string) {
	c.explain(http2.ErrCodeNo, reason)
	_ = c.Close()
}

// Close closes the connection and calls the functions that were given to OnEnd.
func (c *Conn) Close() error {
	defer c.addr.end()
	if c.frames.Load() != nil && !c.broken.Load() { // grpc-go does not tell its reason
		c.explain(http2.ErrCodeNo,
			"the server stops, a frame is malformed, or a ping got no answer")
	}
	c.mu.Lock()
	c.closed = true
	conn := c.Conn
	c.mu.Unlock()
	return conn.Close()
}
