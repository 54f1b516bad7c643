package http1

import (
	"bytes"
	"strings"
)

// head is the first line and the headers of a request. It refers to the buffer that was read.
type head struct {
	method        []byte
	target        []byte
	host          []byte
	contentType   []byte
	authorization []byte
	userAgent     []byte
	length        int // length of the body
	size          int // length of the head
}

var methods = []string{"GET", "PUT", "POST", "DELETE"}

type verdict int

const (
	incomplete verdict = iota
	plain
	foreign // for another server
)

var headEnd = []byte("\r\n\r\n")

// parse reads the head of a request. Requests that are not completely plain are foreign.
func parse(b []byte, prefix string, h *head) verdict {
	end := bytes.Index(b[:min(len(b), maxHead)], headEnd)
	if end < 0 {
		if len(b) >= maxHead || bareLine(b) {
			return foreign
		}
		return incomplete
	}
	*h = head{length: -1, size: end + len(headEnd)}
	line, rest := cutLine(b[:end+2])
	if !h.first(line, prefix) {
		return foreign
	}
	for len(rest) > 0 {
		line, rest = cutLine(rest)
		if !h.header(line) {
			return foreign
		}
	}
	body := string(h.method) == "PUT" || string(h.method) == "POST"
	if h.host == nil || h.length > maxBody || h.length > 0 && !body {
		return foreign
	}
	h.length = max(h.length, 0)
	return plain
}

// bareLine reports whether a line ends without a carriage return. The end of such a head cannot
// be found by its empty line.
func bareLine(b []byte) bool {
	for i, c := range b {
		if c == '\n' && (i == 0 || b[i-1] != '\r') {
			return true
		}
	}
	return false
}

// cutLine splits b after its first line end. The caller knows that there is one.
func cutLine(b []byte) (line, rest []byte) {
	i := bytes.IndexByte(b, '\n')
	if i < 1 || b[i-1] != '\r' {
		// the line has no carriage return; an empty line is not a valid first line or header
		return nil, nil
	}
	return b[:i-1], b[i+1:]
}

func (h *head) first(line []byte, prefix string) bool {
	method, rest, _ := bytes.Cut(line, []byte(" "))
	target, version, _ := bytes.Cut(rest, []byte(" "))
	if string(version) != "HTTP/1.1" || len(target) < len(prefix) ||
		string(target[:len(prefix)]) != prefix {
		return false
	}
	h.method, h.target = method, target
	path := target
	if i := bytes.IndexByte(target, '?'); i >= 0 {
		path = target[:i]
		for _, c := range target[i+1:] {
			if c <= ' ' || c >= 0x7f || c == '#' {
				return false
			}
		}
	}
	if !plainPath(path) || len(path) > len(prefix) && path[len(prefix)] != '/' {
		return false
	}
	for _, m := range methods {
		if string(method) == m {
			return true
		}
	}
	return false
}

// plainPath reports whether a path is clean and has no escapes.
func plainPath(p []byte) bool {
	for i, c := range p {
		switch {
		case c == '/':
			if i > 0 && p[i-1] == '/' {
				return false
			}
		case c == '.':
			if p[i-1] == '/' {
				return false
			}
		case 'a' <= c && c <= 'z',
			'A' <= c && c <= 'Z',
			'0' <= c && c <= '9',
			c == '-',
			c == '_',
			c == '~',
			c == ':',
			c == '@':
		default:
			return false
		}
	}
	return true
}

// header reads one header. The headers that it ignores do not change the response.
func (h *head) header(line []byte) bool {
	name, value, ok := bytes.Cut(line, []byte(":"))
	if !ok || len(name) == 0 || len(name) > len("accept-encoding") {
		return false
	}
	for _, c := range value {
		if c < ' ' && c != '\t' || c >= 0x7f {
			return false
		}
	}
	value = bytes.Trim(value, " \t")
	var lower [len("accept-encoding")]byte
	for i, c := range name {
		if 'A' <= c && c <= 'Z' {
			c += 'a' - 'A'
		}
		lower[i] = c
	}
	switch string(lower[:len(name)]) {
	case "host":
		if h.host != nil || len(value) == 0 || !plainHost(value) {
			return false
		}
		h.host = value
	case "content-length":
		if h.length >= 0 || len(value) == 0 || len(value) > 6 {
			return false
		}
		h.length = 0
		for _, c := range value {
			if c < '0' || c > '9' {
				return false
			}
			h.length = 10*h.length + int(c-'0')
		}
	case "content-type":
		if h.contentType != nil || len(value) == 0 {
			return false
		}
		h.contentType = value
	case "authorization":
		if h.authorization != nil || len(value) == 0 {
			return false
		}
		h.authorization = value
	case "connection":
		return strings.EqualFold(string(value), "keep-alive")
	case "user-agent":
		if h.userAgent != nil || len(value) == 0 {
			return false
		}
		h.userAgent = value
	case "accept", "accept-encoding", "cache-control", "pragma":
	default:
		return false
	}
	return true
}

func plainHost(b []byte) bool {
	for _, c := range b {
		switch {
		case 'a' <= c && c <= 'z',
			'A' <= c && c <= 'Z',
			'0' <= c && c <= '9',
			c == '-',
			c == '_',
			c == '.',
			c == ':',
			c == '[',
			c == ']':
		default:
			return false
		}
	}
	return true
}
