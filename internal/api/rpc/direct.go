package rpc

import "google.golang.org/grpc"

// SendDirectly lets SendMsg write short messages to the socket itself, which saves waking a worker.
// It costs a system call for each message, so it is for a handler that gathers its responses.
//
// SendMsg waits no more than before: a worker writes what the socket does not take at once.
func SendDirectly(st grpc.ServerStream) {
	if s := unwrap(st); s != nil {
		s.conn.mu.Lock()
		defer s.conn.mu.Unlock()
		s.direct = s.conn.raw != nil
	}
}

// SendThroughWorkers ends the effect of SendDirectly.
func SendThroughWorkers(st grpc.ServerStream) {
	if s := unwrap(st); s != nil {
		s.conn.mu.Lock()
		defer s.conn.mu.Unlock()
		s.direct = false
	}
}

// tryWrite writes short output without waiting for the socket. It releases c.mu meanwhile. The
// caller has to call a worker for what is left.
func (c *conn) tryWrite() {
	if !c.canWrite() || c.hasRest || c.hasMuchOutput() || c.hangsUp {
		return
	}
	c.writing = true
	var err error
	called, sent := c.raw.TryWrite(func() { err = c.writeBuffer() })
	c.hasRest = called && (!sent || err != nil) // the worker then meets the error, too
	if c.ended {
		c.flush() // no worker comes any more, and the end has set a deadline for the GOAWAY
		return
	}
	c.writing = false
}

// writeRest waits until the socket has taken the rest of tryWrite. It releases c.mu meanwhile.
func (c *conn) writeRest() error {
	c.hasRest = false
	c.mu.Unlock()
	defer c.mu.Lock()
	return c.raw.Flush()
}
