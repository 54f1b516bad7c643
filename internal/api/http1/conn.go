package http1

import (
	"bytes"
	"context"
	"crypto/tls"
	"errors"
	"io"
	"net"
	"net/http"
	"net/url"
	"os"
	"runtime/debug"
	"slices"
	"sync/atomic"
	"time"
)

// conn is one connection. One goroutine serves it. While a response waits, another goroutine
// watches whether the client closes the connection.
type conn struct {
	net.Conn
	s      *Server
	ctx    context.Context
	cancel context.CancelFunc

	buf     []byte // bytes that were read, but not handled yet
	renewed time.Time
	due     time.Time   // deadline of the request that has begun
	busy    atomic.Bool // a request is being answered
	counts  counter     // nil if the connection does not count requests

	head head
	req  *http.Request
	url  url.URL
	body bytes.Reader
	w    answer

	agent [1]string // User-Agent of the last request

	watched bool // a goroutine watches whether the client closes the connection
	left    chan struct{}
	early   []byte // the bytes that the watching goroutine has read
}

// counter is implemented by connections that count the requests that are being answered.
type counter interface{ Busy(more int) }

// firstBuffer is the size of a connection's first buffer. Most requests are shorter.
const firstBuffer = 512

func newConn(s *Server, nc net.Conn, read []byte) *conn {
	c := &conn{Conn: nc, s: s, buf: make([]byte, 0, max(firstBuffer, len(read)))}
	c.buf = append(c.buf, read...)
	c.ctx, c.cancel = context.WithCancel(
		context.WithValue(s.ctx, http.LocalAddrContextKey, nc.LocalAddr()))
	c.req = (&http.Request{Proto: "HTTP/1.1", ProtoMajor: 1, ProtoMinor: 1,
		RemoteAddr: nc.RemoteAddr().String(), URL: &c.url,
		Header: http.Header{}}).WithContext(c.ctx)
	if s, ok := nc.(interface{ ConnectionState() tls.ConnectionState }); ok {
		if state := s.ConnectionState(); state.HandshakeComplete {
			c.req.TLS = &state
		}
	}
	c.counts, _ = nc.(counter)
	c.w = answer{c: c, header: http.Header{}}
	return c
}

// serve answers requests until the connection ends, or sends a request that has to be passed on.
func (c *conn) serve() (pass bool) {
	defer func() {
		if p := recover(); p != nil && p != http.ErrAbortHandler {
			c.s.cfg.Logger.Error("a request has caused a panic", "remote-addr", c.req.RemoteAddr, "panic", p,
				"stack", string(debug.Stack()))
			pass = false
		}
	}()
	for {
		switch parse(c.buf, c.s.cfg.Prefix, &c.head) {
		case foreign:
			return c.SetReadDeadline(time.Time{}) == nil
		case incomplete:
			if c.fill() != nil {
				return false
			}
			continue
		}
		for len(c.buf) < c.head.size+c.head.length {
			if c.fill() != nil {
				return false
			}
			parse(c.buf, c.s.cfg.Prefix, &c.head) // the buffer may have moved
		}
		if !c.answer() || c.s.closing.Load() {
			return false
		}
	}
}

// fill reads more bytes. The time between requests is longer than the time within a request.
func (c *conn) fill() error {
	begun := len(c.buf) > 0
	if now := time.Now(); begun {
		c.renewed = time.Time{}
		if c.due.IsZero() { // all parts of a request share one deadline
			c.due = now.Add(c.s.requestWithin)
		}
		if err := c.SetReadDeadline(c.due); err != nil {
			return err
		}
	} else if now.Sub(c.renewed) > idleRenewed {
		c.renewed = now
		if err := c.SetReadDeadline(now.Add(idleWithin)); err != nil {
			return err
		}
	}
	if len(c.buf) == cap(c.buf) {
		c.buf = append(make([]byte, 0, 2*cap(c.buf)+firstBuffer), c.buf...)
	}
	if c.s.closing.Load() {
		return net.ErrClosed
	}
	n, err := c.Read(c.buf[len(c.buf):cap(c.buf)])
	c.buf = c.buf[:len(c.buf)+n]
	if n > 0 {
		return nil
	}
	return err
}

// interrupt closes the connection unless a complete request is being answered.
func (c *conn) interrupt() {
	if !c.busy.Load() {
		_ = c.Close()
	}
}

// answer answers the first request in the buffer, and removes it from the buffer.
func (c *conn) answer() bool {
	h, r := &c.head, c.req
	target := string(h.target)
	path, query := target, ""
	for i := range len(target) {
		if target[i] == '?' {
			path, query = target[:i], target[i+1:]
			break
		}
	}
	c.url = url.URL{Path: path, RawQuery: query}
	r.RequestURI, r.Method = target, method(h.method)
	if r.Host != string(h.host) {
		r.Host = string(h.host)
	}
	clear(r.Header)
	if h.contentType != nil {
		r.Header["Content-Type"] = []string{string(h.contentType)}
	}
	if h.authorization != nil {
		r.Header["Authorization"] = []string{string(h.authorization)}
	}
	if h.userAgent != nil {
		if c.agent[0] != string(h.userAgent) {
			c.agent[0] = string(h.userAgent)
		}
		r.Header["User-Agent"] = c.agent[:]
	}
	r.ContentLength = int64(h.length)
	if r.Body = http.NoBody; h.length > 0 {
		c.body.Reset(c.buf[h.size : h.size+h.length])
		r.Body = io.NopCloser(&c.body)
	}
	r.Form, r.PostForm, r.Pattern = nil, nil, ""
	c.due = time.Time{}
	c.busy.Store(true)
	defer c.busy.Store(false)
	if c.counts != nil {
		c.counts.Busy(1)
		defer c.counts.Busy(-1)
	}
	c.w.begin()
	c.s.cfg.Handler.ServeHTTP(&c.w, r)
	err := c.w.end()
	if !c.unwatch() || err != nil {
		return false
	}
	left := c.buf[h.size+h.length:]
	if cap(c.buf) > maxKept {
		c.buf = append(make([]byte, 0, max(firstBuffer, len(left))), left...)
	} else {
		c.buf = c.buf[:copy(c.buf, left)]
	}
	c.buf, c.early = append(c.buf, c.early...), nil
	return true
}

// method returns the method as a string, without a copy.
func method(b []byte) string {
	for _, m := range methods {
		if string(b) == m {
			return m
		}
	}
	panic("http1: an unknown method") // parse has accepted the method
}

// maxEarly limits the bytes of later requests that watch reads while a response waits.
const maxEarly = 4096

// watch notices when the client closes the connection while its response waits. Requests that the
// client sends early are kept. After maxEarly bytes of them, the client is assumed to be there.
func (c *conn) watch() {
	if c.watched {
		return
	}
	c.watched, c.renewed = true, time.Time{}
	c.left = make(chan struct{})
	_ = c.SetReadDeadline(time.Time{})
	room := maxEarly - (len(c.buf) - c.head.size - c.head.length)
	go func() {
		defer close(c.left)
		for len(c.early) < room {
			c.early = slices.Grow(c.early, 1)
			n, err := c.Read(c.early[len(c.early):cap(c.early)])
			c.early = c.early[:len(c.early)+n]
			if err != nil {
				if !errors.Is(err, os.ErrDeadlineExceeded) {
					c.cancel()
				}
				return
			}
		}
	}()
}

// longAgo is a deadline that has passed.
var longAgo = time.Unix(1, 0)

// unwatch stops watching, and reports whether the client is still there.
func (c *conn) unwatch() bool {
	if !c.watched {
		return true
	}
	c.watched = false
	_ = c.SetReadDeadline(longAgo)
	<-c.left
	return c.ctx.Err() == nil && c.SetReadDeadline(time.Time{}) == nil
}
