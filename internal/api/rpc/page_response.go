package rpc

import (
	"net/http"
	"strconv"
	"strings"
	"time"

	"golang.org/x/net/http/httpguts"
	"golang.org/x/net/http2"
	"google.golang.org/grpc/mem"
)

// Header implements http.ResponseWriter.
func (p *page) Header() http.Header { return p.header }

// WriteHeader implements http.ResponseWriter.
func (p *page) WriteHeader(status int) {
	if p.status == 0 && status >= http.StatusOK {
		p.status, p.fields = status, p.header.Clone()
	}
}

func (p *page) hasBody() bool {
	return p.request.Method != http.MethodHead && p.status != http.StatusNoContent &&
		p.status != http.StatusNotModified
}

// Write implements http.ResponseWriter.
func (p *page) Write(b []byte) (written int, err error) {
	if p.WriteHeader(http.StatusOK); !p.hasBody() {
		return len(b), nil
	}
	for written < len(b) && err == nil {
		n := min(len(b)-written, maxFrameBytes-len(p.buf))
		p.buf = append(p.buf, b[written:written+n]...)
		if written += n; len(p.buf) == maxFrameBytes {
			err = p.send()
		}
	}
	return written, err
}

// Flush implements http.Flusher.
func (p *page) Flush() { _ = p.FlushError() }

// FlushError is for http.ResponseController. A page that flushes may wait for changes next.
func (p *page) FlushError() error {
	p.WriteHeader(http.StatusOK)
	p.stopBuilding()
	return p.send()
}

// end sends the rest of the response, and waits until all of it is in the output.
func (p *page) end() error {
	if p.WriteHeader(http.StatusOK); p.fields != nil && p.hasBody() {
		p.fields.Set("Content-Length", strconv.Itoa(len(p.buf)))
	}
	if err := p.send(); err != nil {
		return err
	}
	p.stream.conn.mu.Lock()
	defer p.stream.conn.mu.Unlock()
	return p.await(&p.writeBy, func() bool { return p.stream.queued == 0 })
}

// send passes the headers and the buffer on to the stream.
func (p *page) send() error {
	s, c := p.stream, p.stream.conn
	c.mu.Lock()
	defer c.mu.Unlock()
	defer c.callWorker()
	if err := p.await(&p.writeBy, func() bool { return s.queued < maxQueued }); err != nil {
		c.resetStream(s, http2.ErrCodeInternal) // the response has a gap
		return err
	}
	if p.fields != nil {
		p.writeFields()
	}
	if len(p.buf) > 0 {
		s.enqueue(mem.SliceBuffer(p.buf))
		p.buf = nil
	}
	return nil
}

// writeFields appends the headers to the output. It adds those that net/http adds.
func (p *page) writeFields() {
	c := p.stream.conn
	if _, set := p.fields["Content-Type"]; !set && len(p.buf) > 0 {
		p.fields.Set("Content-Type", http.DetectContentType(p.buf))
	}
	if _, set := p.fields["Date"]; !set {
		p.fields.Set("Date", time.Now().UTC().Format(http.TimeFormat))
	}
	c.encodeField(":status", strconv.Itoa(p.status))
	for name, values := range p.fields { // in any order
		name = strings.ToLower(name)
		for _, v := range values {
			if validName(name) && !onlyHTTP1(name) && httpguts.ValidHeaderFieldValue(v) {
				c.encodeField(name, v)
			}
		}
	}
	c.writeFields(p.stream.id, 0)
	p.stream.headerSent, p.fields = true, nil
	p.stream.noteResponse()
}
