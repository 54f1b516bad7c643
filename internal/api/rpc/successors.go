package rpc

import "net"

// DrainSuccessors drains the connections that the client of this call may have opened since: the
// younger ones of its host. It spares a connection that has an open call without the metadata mark,
// because that is of another library. It reports whether it has drained any.
func (c *Call) DrainSuccessors(mark string) bool {
	var successors []*conn
	server := c.conn.server
	server.mu.Lock()
	for other := range server.conns {
		if other.maySucceed(c.conn, mark) {
			successors = append(successors, other)
		}
	}
	server.mu.Unlock()

	for _, other := range successors {
		other.drain()
	}
	return len(successors) > 0
}

func (c *conn) maySucceed(earlier *conn, mark string) bool {
	c.mu.Lock() // unlessEnded would send the settings of a connection that Config.Accepted delays
	defer c.mu.Unlock()
	if c.ended || c.draining || !c.began.After(earlier.began) {
		return false
	}
	if c.remoteHost() != earlier.remoteHost() {
		return false
	}
	for _, s := range c.streams {
		if s.call.values == nil || len(s.call.values.metadata[mark]) == 0 {
			return false
		}
	}
	return true
}

// remoteHost is "" for all clients of a Unix socket.
func (c *conn) remoteHost() string {
	host, _, _ := net.SplitHostPort(c.socket.RemoteAddr().String())
	return host
}
