package watch

import (
	"google.golang.org/protobuf/encoding/protowire"

	"github.com/cairn-kv/cairn/internal/wire"
)

// payload is the encoded events of one response, and the response's revision and flags.
type payload struct {
	bufs   [][]byte
	size   int
	rev    int64 // revision of the header
	last   int64 // revision of the last event; 0 for a fragment that others follow
	events int
	flags  flags
	holder wire.Holder // from Config.Reserve; nil for most responses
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
	runBytes    = 64 << 10 // largest buffer of copied events
	splitAround = 1 << 20  // a response of this size gets no further revision
)

// pack encodes events into few responses. fragment is as in packer.
func pack(evs []*Event, prior bool, fragment int) []payload {
	p := packer{fragment: fragment}
	for _, e := range evs {
		p.expected += len(e.encoding(prior))
	}
	for _, e := range evs {
		p.add(e.change.Rev.Main, e.encoding(prior))
	}
	return p.end()
}

// packer joins encoded events to few responses. It divides the events of one revision only if the
// response would reach fragment bytes.
type packer struct {
	fragment int       // 0 means that the events of a revision are never divided
	apart    bool      // each revision has its own response
	expected int       // bytes of the events that are known to follow
	parts    []payload // complete responses and fragments
	first    int       // position in parts at which the open response begins
	size     int       // of the open response, with all its fragments
	open     payload   // last fragment of the open response, without run
	run      []byte    // copies of its last events
}

func (p *packer) add(rev int64, event []byte) {
	switch {
	case (p.apart || p.size >= splitAround) && rev != p.open.rev:
		p.end()
	case p.fragment > 0 && p.open.size > 0 && p.open.size+len(event) >= p.fragment:
		p.endPart(flagFragment)
	}
	p.size += len(event)
	p.open.size += len(event)
	p.open.events++
	p.open.rev = rev
	if len(event) >= copyBelow || len(event) == p.expected && len(p.run) == 0 {
		p.endRun()
		p.open.bufs = append(p.open.bufs, event)
	} else {
		if cap(p.run)-len(p.run) < len(event) {
			p.endRun()
			p.run = make([]byte, 0, min(max(p.expected, p.size), runBytes))
		}
		p.run = append(p.run, event...)
	}
	p.expected -= len(event)
}

// endRun adds run to the open fragment. The next run uses the rest of its buffer.
func (p *packer) endRun() {
	if n := len(p.run); n > 0 {
		p.open.bufs, p.run = append(p.open.bufs, p.run[:n:n]), p.run[n:]
	}
}

func (p *packer) endPart(f flags) {
	p.endRun()
	p.open.flags = f
	p.parts, p.open = append(p.parts, p.open), payload{}
}

// end completes the open response, and returns all responses.
func (p *packer) end() []payload {
	if rev := p.open.rev; p.size > 0 {
		p.open.last = rev
		p.endPart(0)
		for ; p.first < len(p.parts); p.first++ {
			p.parts[p.first].rev = rev // all fragments have the same header
		}
		p.size = 0
	}
	return p.parts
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
	*fr = wire.Frame{Bufs: fr.Bufs[:0], Holder: p.holder}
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
func (s *Stream) refusal(rev, compactRev int64, reason string) *wire.Frame {
	b := s.head(rev, refusedID, flagCreated|flagCanceled)
	b = wire.AppendUint(b, respCompactRev, uint64(compactRev))
	return s.frame(wire.AppendString(b, respReason, reason))
}

// compacted encodes the response that ends a watcher whose revisions are compacted. Its header has
// no revision.
func (s *Stream) compacted(id, compactRev int64, reason string) *wire.Frame {
	b := wire.AppendUint(s.head(0, id, flagCanceled), respCompactRev, uint64(compactRev))
	return s.frame(wire.AppendString(b, respReason, reason))
}
