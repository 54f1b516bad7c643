package watch

import (
	"google.golang.org/protobuf/encoding/protowire"

	"github.com/cairn-kv/cairn/internal/wire"
)

// payload is the encoded events of one response, and the response's revision and flags.
type payload struct {
	bufs  [][]byte
	size  int
	rev   int64 // revision of the last event
	flags flags
}

type flags uint8

const (
	flagCreated flags = 1 << iota
	flagCanceled
	flagFragment
)

const (
	// Events of less than copyBelow bytes are copied into one buffer. Larger ones are sent by
	// reference.
	copyBelow   = 4 << 10
	splitAround = 1 << 20 // a response of this size gets no further revision
)

// pack encodes events into few responses. It divides the events of one revision only if the
// response would reach fragment bytes. 0 means that they are never divided.
func pack(evs []*Event, prior bool, fragment int) (out []payload) {
	for len(evs) > 0 {
		size, n := 0, 0
		for n < len(evs) {
			m := n
			for m < len(evs) && evs[m].change.Rev.Main == evs[n].change.Rev.Main {
				size += len(evs[m].encoding(prior))
				m++
			}
			n = m
			if size >= splitAround {
				break
			}
		}
		if fragment > 0 && size >= fragment && n > 1 {
			out = append(out, fragments(evs[:n], prior, fragment)...)
		} else {
			out = append(out, join(evs[:n], prior, size))
		}
		evs = evs[n:]
	}
	return out
}

func fragments(evs []*Event, prior bool, limit int) (out []payload) {
	rev := evs[len(evs)-1].change.Rev.Main
	for len(evs) > 0 {
		size, n := len(evs[0].encoding(prior)), 1
		for n < len(evs) && size+len(evs[n].encoding(prior)) < limit {
			size += len(evs[n].encoding(prior))
			n++
		}
		p := join(evs[:n], prior, size)
		p.rev = rev
		if evs = evs[n:]; len(evs) > 0 {
			p.flags = flagFragment
		}
		out = append(out, p)
	}
	return out
}

func join(evs []*Event, prior bool, size int) payload {
	p := payload{size: size, rev: evs[len(evs)-1].change.Rev.Main}
	var run []byte
	for _, e := range evs {
		b := e.encoding(prior)
		if len(evs) == 1 || len(b) >= copyBelow {
			if len(run) > 0 {
				p.bufs = append(p.bufs, run)
				run = nil
			}
			p.bufs = append(p.bufs, b)
			continue
		}
		if cap(run)-len(run) < len(b) {
			if len(run) > 0 {
				p.bufs = append(p.bufs, run)
			}
			run = make([]byte, 0, min(max(size, len(b)), 64<<10))
		}
		run = append(run, b...)
		size -= len(b)
	}
	if len(run) > 0 {
		p.bufs = append(p.bufs, run)
	}
	return p
}

// Field numbers of WatchResponse.
const (
	respHeader     = 1
	respWatchID    = 2
	respCreated    = 3
	respCanceled   = 4
	respCompactRev = 5
	respReason     = 6
	respFragment   = 7
)

const (
	headRoom = 64 // largest size of a response without events
	// Up to copyPayload bytes of events are copied behind the fields of each response, because one
	// buffer costs less than two.
	copyPayload = 512
)

// response encodes the response to one watcher. Only Round calls it.
func (s *Stream) response(rev, id int64, f flags, p payload) *wire.Frame {
	if h := s.header(rev); h != s.lastHeader || s.encodedHeader == nil {
		s.lastHeader, s.encodedHeader = h, wire.AppendHeader(s.encodedHeader[:0], respHeader, h)
	}
	b := appendWatcher(append(s.scratch[:0], s.encodedHeader...), id, f)
	fr := &s.last
	clear(fr.Bufs)
	*fr = wire.Frame{Bufs: fr.Bufs[:0]}
	if p.size > copyPayload {
		fr.Add(b)
		for _, x := range p.bufs {
			fr.Add(x)
		}
	} else {
		for _, x := range p.bufs {
			b = append(b, x...)
		}
		fr.Add(b)
	}
	s.scratch = b
	return fr
}

func (s *Stream) head(rev, id int64, f flags) []byte {
	b := wire.AppendHeader(make([]byte, 0, headRoom), respHeader, s.header(rev))
	return appendWatcher(b, id, f)
}

func (s *Stream) header(rev int64) wire.Header {
	return wire.Header{ClusterID: s.cfg.ClusterID, MemberID: s.cfg.MemberID, Revision: rev,
		Term: s.cfg.Term()}
}

func appendWatcher(b []byte, id int64, f flags) []byte {
	b = wire.AppendUint(b, respWatchID, uint64(id))
	for _, x := range []struct {
		flag  flags
		field protowire.Number
	}{{flagCreated, respCreated}, {flagCanceled, respCanceled}, {flagFragment, respFragment}} {
		if f&x.flag != 0 {
			b = wire.AppendUint(b, x.field, 1)
		}
	}
	return b
}

func (s *Stream) frame(b []byte) *wire.Frame {
	f := &wire.Frame{}
	f.Add(b)
	return f
}

func (s *Stream) created(rev, id int64) *wire.Frame { return s.frame(s.head(rev, id, flagCreated)) }

func (s *Stream) canceled(rev, id int64) *wire.Frame {
	return s.frame(s.head(rev, id, flagCanceled))
}

// refusal encodes the response that refuses a watcher. Clients expect it to be created and canceled
// at once.
func (s *Stream) refusal(rev int64, reason string) *wire.Frame {
	return s.frame(wire.AppendString(s.head(rev, refusedID, flagCreated|flagCanceled), respReason,
		reason))
}

// compacted encodes the response that ends a watcher whose revisions are compacted. Its header has
// no revision.
func (s *Stream) compacted(id, compactRev int64) *wire.Frame {
	return s.frame(wire.AppendUint(s.head(0, id, flagCanceled), respCompactRev, uint64(compactRev)))
}
