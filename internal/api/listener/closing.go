package listener

import (
	"cmp"
	"errors"
	"log/slog"
	"os"

	"github.com/cairn-kv/cairn/internal/base/errno"
	"github.com/cairn-kv/cairn/internal/base/logging"
)

// logs has the warnings of one listener. Each kind has a limit of its own.
type logs struct {
	rejected logging.Repeated // connections that were never served
	closed   logging.Repeated
}

func newLogs(to *slog.Logger) *logs {
	to = cmp.Or(to, slog.New(slog.DiscardHandler))
	l := new(logs)
	l.rejected.Log, l.closed.Log = to, to
	return l
}

var noLogs = newLogs(nil)

// failed notes the error of a read or a write.
func (c *Conn) failed(err error) {
	if errors.Is(err, os.ErrDeadlineExceeded) || c.broken.Swap(true) {
		return
	}
	if errno.IsConnectionTimedOut(err) {
		c.logEnd("the other side acknowledges no data")
	}
}

func (c *Conn) logEnd(reason string) {
	c.logs.closed.Warn("closing a connection", "remote-addr", c.addr.String(), "reason", reason)
}

// OnEvict lets the HTTP/2 server end the connection when another client needs its place.
func (c *Conn) OnEvict(end func(reason string)) { c.onEvict.Store(&end) }

func (c *Conn) evict(reason string) {
	if end := c.onEvict.Load(); end != nil {
		(*end)(reason)
		return
	}
	c.logEnd(reason)
	_ = c.Close()
}

// Close closes the connection and calls the functions that were given to OnEnd.
func (c *Conn) Close() error {
	defer c.addr.end()
	c.mu.Lock()
	c.closed = true
	conn := c.Conn
	c.mu.Unlock()
	return conn.Close()
}
