package virtual

import (
	"bytes"
	"context"
	"net"
	"sync"
	"sync/atomic"
)

// callTraffic knows how members send their renewals and reports. It sees nothing through TLS.
type callTraffic struct {
	streams  sync.Map // its keys are the open *dialedConn that are streams of calls
	requests atomic.Int64
}

// dialedConn is a connection that a member has opened.
type dialedConn struct {
	net.Conn
	traffic *callTraffic
	stalled atomic.Bool
}

type dialer = func(ctx context.Context, network, addr string) (net.Conn, error)

func (c *callTraffic) observe(dial dialer) dialer {
	return func(ctx context.Context, network, addr string) (net.Conn, error) {
		conn, err := dial(ctx, network, addr)
		if err != nil {
			return nil, err
		}
		return &dialedConn{Conn: conn, traffic: c}, nil
	}
}

func (c *dialedConn) Write(b []byte) (int, error) {
	begins := func(request string) bool { return bytes.HasPrefix(b, []byte(request)) }
	switch {
	case c.stalled.Load():
		return len(b), nil
	case begins("GET /raft/stream/calls/"):
		c.traffic.streams.Store(c, nil)
	case begins("POST /leases/many "), begins("POST /leases "), begins("GET /cairn/progress "):
		c.traffic.requests.Add(1)
	}
	return c.Conn.Write(b)
}

func (c *dialedConn) Close() error {
	c.traffic.streams.Delete(c)
	return c.Conn.Close()
}

// CallRequests returns how many HTTP requests have carried renewals or reports.
func (c *Cluster) CallRequests() int64 { return c.calls.requests.Load() }

// CallStreams returns the number of open streams of calls.
func (c *Cluster) CallStreams() (n int64) {
	for range c.calls.streams.Range {
		n++
	}
	return n
}

// BreakCalls ends the streams of calls, and no other connection.
func (c *Cluster) BreakCalls() {
	for conn := range c.calls.streams.Range {
		_ = conn.(*dialedConn).Close()
	}
}

// StallCalls loses all further questions on the present streams of calls, as a firewall does that
// has forgotten a connection.
func (c *Cluster) StallCalls() {
	for conn := range c.calls.streams.Range {
		conn.(*dialedConn).stalled.Store(true)
	}
}
