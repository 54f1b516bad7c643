package rpc

import (
	"context"
	"time"
)

// graceForStreams is the time that ended streams have to tell their clients. Some clients do not
// read.
const graceForStreams = 500 * time.Millisecond

// Shutdown stops the server when each unary call has arrived and its client has the response, or
// when the context ends. The caller has ended the streams. busy reports whether calls run that the
// server does not see as unary.
func (s *Server) Shutdown(ctx context.Context, busy func() bool) {
	s.wantsReceipts.Store(true)
	done := make(chan struct{})
	go func() {
		s.GracefulStop()
		close(done)
	}()

	ticker := time.NewTicker(graceForStreams)
	defer ticker.Stop()
	for waiting := true; waiting; {
		select {
		case <-done:
			waiting = false
		case <-ticker.C:
			waiting = busy() || s.owesResponse()
		case <-ctx.Done():
			waiting = false
		}
	}

	s.Stop()
	<-done
}

func (s *Server) owesResponse() (owes bool) {
	s.mu.Lock()
	defer s.mu.Unlock()
	for c := range s.conns {
		c.unlessEnded(func() { owes = owes || c.owesResponse() })
	}
	return owes
}

func (c *conn) owesResponse() bool {
	mayArrive := c.maxID > c.lastID || c.request.partial
	if mayArrive || c.receipt != receiptNone {
		return true
	}
	for _, s := range c.streams {
		if s.hasOneResponse() {
			return true
		}
	}
	return false
}

func (s *stream) hasOneResponse() bool {
	return s.method != nil && (s.method.unary != nil || s.method.parts)
}

// receiptState says whether the client has read all responses. A written response may still be in
// the kernel, which drops it if the client sends anything to a closed socket. So a ping follows it.
type receiptState uint8

const (
	receiptNone     receiptState = iota
	receiptAwaited               // a ping follows the last response
	receiptOutdated              // more responses have followed that ping
)

var receiptPing = [8]byte{'r', 'e', 'c', 'e', 'i', 'p', 't'}

func (c *conn) askForReceipt() {
	if c.receipt != receiptNone {
		c.receipt = receiptOutdated
		return
	}
	c.receipt = receiptAwaited
	_ = c.frames.WritePing(false, receiptPing)
}

func (c *conn) takeReceipt() {
	outdated := c.receipt == receiptOutdated
	c.receipt = receiptNone
	if outdated {
		c.askForReceipt()
	}
}
