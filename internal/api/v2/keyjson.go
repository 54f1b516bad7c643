package v2

import (
	"encoding/json"
	"strconv"
	"strings"
	"time"
	"unicode/utf8"

	"github.com/cairn-kv/cairn/internal/state/v2tree"
)

// This file encodes the JSON of the v2 API by hand. The order of the fields and the omitted
// fields are part of the protocol (v2-http.md sections 1.3 and 5), and every request needs this
// code.

// appendString appends a JSON string with the same escapes as etcd.
func appendString(b []byte, s string) []byte {
	for i := range len(s) {
		if c := s[i]; c < 0x20 || c >= 0x7f || c == '"' || c == '\\' || c == '<' || c == '>' ||
			c == '&' {
			return appendEscaped(b, s)
		}
	}
	b = append(b, '"')
	b = append(b, s...)
	return append(b, '"')
}

// appendEscaped writes each byte that is not UTF-8 as an escape, as etcd does. encoding/json would
// write the replacement character itself.
func appendEscaped(b []byte, s string) []byte {
	appendValid := func(text string) {
		q, err := json.Marshal(text)
		if err != nil {
			panic(err) // a string has a JSON form
		}
		b = append(b, q[1:len(q)-1]...)
	}
	b = append(b, '"')
	from := 0
	for i, r := range s {
		if r != utf8.RuneError || strings.HasPrefix(s[i:], "\ufffd") {
			continue
		}
		if from < i {
			appendValid(s[from:i])
		}
		b, from = append(b, `\ufffd`...), i+1
	}
	appendValid(s[from:])
	return append(b, '"')
}

// sink sends the parts of a long response. A nil sink keeps the response in one part.
type sink struct {
	write func([]byte) error
	err   error // of write
}

// A part is sent when it has passFrom bytes.
const passFrom = 64 << 10

// pass sends b if it is long enough, and returns the buffer for what follows.
func (s *sink) pass(b []byte) []byte {
	if s == nil || len(b) < passFrom {
		return b
	}
	if s.err == nil {
		s.err = s.write(b)
	}
	return b[:0]
}

// appendValue is appendString for a text that may be long: a byte can take six in JSON.
func appendValue(b []byte, s string, out *sink) []byte {
	if len(s) <= passFrom {
		return appendString(b, s)
	}
	b = append(b, '"')
	var quoted []byte
	for s != "" {
		n := min(len(s), passFrom/4)
		for i := 1; i < utf8.UTFMax && n < len(s) && !utf8.RuneStart(s[n]); i++ {
			n++
		}
		quoted, s = appendString(quoted[:0], s[:n]), s[n:]
		b = out.pass(append(b, quoted[1:len(quoted)-1]...))
	}
	return append(b, '"')
}

// object writes the fields of a JSON object.
type object struct {
	b    []byte
	some bool
}

func (o *object) field(name string) {
	if o.some {
		o.b = append(o.b, ',')
	} else {
		o.b = append(o.b, '{')
	}
	o.some = true
	o.b = append(o.b, '"')
	o.b = append(o.b, name...)
	o.b = append(o.b, '"', ':')
}

func (o *object) end() []byte {
	if !o.some {
		o.b = append(o.b, '{')
	}
	return append(o.b, '}')
}

// appendNode appends a node. now is the time to which its time to live refers. children, if it is
// not nil, appends the nodes of a directory, and reports whether there are any.
func appendNode(b []byte, n *v2tree.Node, value bool, now int64, out *sink,
	children func([]byte) ([]byte, bool)) []byte {
	o := object{b: b}
	if n.Path != "/" {
		o.field("key")
		o.b = appendString(o.b, n.Path)
	}
	if value && !n.Dir {
		o.field("value")
		o.b = appendValue(o.b, n.Value, out)
	}
	if n.Dir {
		o.field("dir")
		o.b = append(o.b, "true"...)
	}
	if n.Expires != 0 {
		o.field("expiration")
		o.b = append(o.b, '"')
		o.b = time.Unix(0, n.Expires).UTC().AppendFormat(o.b, time.RFC3339Nano)
		o.b = append(o.b, '"')
		if ttl := secondsUntil(n.Expires, now); ttl != 0 {
			o.field("ttl")
			o.b = strconv.AppendInt(o.b, ttl, 10)
		}
	}
	if children != nil {
		mark := len(o.b)
		some := o.some
		o.field("nodes")
		o.b = append(o.b, '[')
		var visible bool
		if o.b, visible = children(o.b); !visible {
			o.b, o.some = o.b[:mark], some // all nodes are hidden
		} else {
			o.b = append(o.b, ']')
		}
	}
	for _, f := range []struct {
		name string
		v    uint64
	}{{"modifiedIndex", n.Modified}, {"createdIndex", n.Created}} {
		if f.v != 0 {
			o.field(f.name)
			o.b = strconv.AppendUint(o.b, f.v, 10)
		}
	}
	return o.end()
}

// secondsUntil returns the seconds from now until at, rounded up (T-02).
func secondsUntil(at, now int64) int64 {
	d := at - now
	s := d / int64(time.Second)
	if d%int64(time.Second) > 0 {
		s++
	}
	return s
}

// appendEvent appends an event in the form that the writer and all watchers get. Times to live
// refer to the time of the event (W-11), or to now if that is unknown.
func appendEvent(b []byte, e *v2tree.Event, now int64, out *sink) []byte {
	if e.Time != 0 {
		now = e.Time
	}
	o := object{b: b}
	o.field("action")
	o.b = append(o.b, '"')
	o.b = append(o.b, e.Action.String()...)
	o.b = append(o.b, '"')
	o.field("node")
	o.b = appendNode(o.b, e.Node, !e.Action.Removes(), now, out, nil)
	if e.Prev != nil {
		o.field("prevNode")
		o.b = appendNode(o.b, e.Prev, true, now, out, nil)
	}
	return append(o.end(), '\n')
}

// listing writes the response to a GET. It sends large responses in parts, so that they are never
// in memory as a whole.
type listing struct {
	v         *v2tree.View
	recursive bool
	now       int64
	out       sink
}

// appendGet appends the last part of the response.
func (l *listing) appendGet(b []byte, n *v2tree.Node) []byte {
	b = append(b, `{"action":"get","node":`...)
	if n.Dir {
		b = appendNode(b, n, true, l.now, &l.out, func(b []byte) ([]byte, bool) {
			return l.appendChildren(b, n.Path)
		})
	} else {
		b = appendNode(b, n, true, l.now, &l.out, nil)
	}
	return append(b, '}', '\n')
}

// appendChildren appends the nodes of a directory, ordered by name: the elements of the array
// without its brackets.
func (l *listing) appendChildren(b []byte, dir string) (_ []byte, some bool) {
	l.v.Each(dir, false, func(n *v2tree.Node, _ int) bool {
		if some {
			b = append(b, ',')
		}
		some = true
		var inner func([]byte) ([]byte, bool)
		if l.recursive && n.Dir {
			inner = func(b []byte) ([]byte, bool) { return l.appendChildren(b, n.Path) }
		}
		b = l.out.pass(appendNode(b, n, true, l.now, &l.out, inner))
		return l.out.err == nil
	})
	return b, some
}
