package lease

import (
	"encoding/binary"
	"iter"
	"math"
	"slices"
	"strings"

	"github.com/cairn-kv/cairn/internal/base/ordered"
	"github.com/cairn-kv/cairn/internal/wire"
)

// attachment says that a key has a lease.
type attachment struct {
	lease int64
	key   string
}

func (a attachment) less(b attachment) bool {
	return a.lease < b.lease || a.lease == b.lease && a.key < b.key
}

// attachments is a sorted set. It packs its elements into pages, because a pointer for each key
// would make each garbage collection long.
type attachments struct {
	pages ordered.Set[slot]
	epoch uint64 // a page of another epoch belongs to a frozen set, too
}

// slot has the page for all attachments from its bound to that of the next slot.
type slot struct {
	bound attachment
	*page
}

// page has attachments in ascending order. Each has a head, and then its key.
type page struct {
	epoch uint64
	bytes []byte
	count int // of attachments
}

const (
	leaseSize = 8
	headSize  = leaseSize + 4 // the lease, and the length of the key
	maxPage   = 1536          // bytes; a larger page is split
)

// lowest is the bound of the first slot, which is never removed.
var lowest = attachment{lease: math.MinInt64}

func newAttachments() attachments {
	pages := ordered.New(16, func(a, b slot) bool { return a.bound.less(b.bound) })
	pages.Set(slot{lowest, &page{}})
	return attachments{pages: pages}
}

// freeze returns a copy that never changes.
func (s *attachments) freeze() attachments {
	s.epoch++
	return attachments{pages: s.pages.Copy()}
}

// read returns the attachment at a position, and the position of the next one.
func (p *page) read(at int) (a attachment, next int) {
	head := p.bytes[at : at+headSize]
	next = at + headSize + int(binary.LittleEndian.Uint32(head[leaseSize:]))
	return attachment{int64(binary.LittleEndian.Uint64(head)),
		wire.BytesString(p.bytes[at+headSize : next])}, next
}

// find returns the slot of an attachment, and the position that it has or would have there.
func (s *attachments) find(a attachment) (in slot, at int, found bool) {
	in, _ = s.pages.Floor(slot{bound: a})
	for at < len(in.bytes) {
		other, next := in.read(at)
		if !other.less(a) {
			return in, at, other == a
		}
		at = next
	}
	return in, at, false
}

// own returns the page of a slot in a form that may change, with room for more bytes.
func (s *attachments) own(in slot, more int) *page {
	if in.epoch != s.epoch {
		room := slices.Grow([]byte(nil), len(in.bytes)+more)
		in.page = &page{s.epoch, append(room, in.bytes...), in.count}
		s.pages.Set(in)
	}
	in.bytes = slices.Grow(in.bytes, more)
	return in.page
}

func (s *attachments) add(a attachment) {
	in, at, found := s.find(a)
	if found {
		return
	}
	size := headSize + len(a.key)
	p := s.own(in, size)
	p.bytes = p.bytes[:len(p.bytes)+size]
	copy(p.bytes[at+size:], p.bytes[at:])
	binary.LittleEndian.PutUint64(p.bytes[at:], uint64(a.lease))
	binary.LittleEndian.PutUint32(p.bytes[at+leaseSize:], uint32(len(a.key)))
	copy(p.bytes[at+headSize:], a.key)
	p.count++
	s.split(p)
}

// split divides a page until each part is small, or has only one attachment.
func (s *attachments) split(p *page) {
	if len(p.bytes) <= maxPage {
		return
	}
	last, cut := p.read(0)
	if cut == len(p.bytes) {
		return
	}
	first, next := p.read(cut)
	kept := 1
	for ; cut < len(p.bytes)/2 && next < len(p.bytes); kept++ {
		last, cut = first, next
		first, next = p.read(cut)
	}
	right := &page{s.epoch, slices.Clone(p.bytes[cut:]), p.count - kept}
	s.pages.Set(slot{boundBetween(last, first), right})
	p.bytes, p.count = slices.Clone(p.bytes[:cut]), kept
	s.split(p)
	s.split(right)
}

// boundBetween returns the shortest bound that is above low, and not above high.
func boundBetween(low, high attachment) attachment {
	if low.lease != high.lease {
		return attachment{lease: high.lease}
	}
	return attachment{high.lease, strings.Clone(high.key[:wire.CommonPrefix(low.key, high.key)+1])}
}

func (s *attachments) remove(a attachment) {
	in, at, found := s.find(a)
	size := headSize + len(a.key)
	switch {
	case !found:
	case size == len(in.bytes) && in.bound != lowest:
		s.pages.Delete(in)
	default:
		p := s.own(in, 0)
		p.count--
		if p.bytes = slices.Delete(p.bytes, at, at+size); len(p.bytes) < cap(p.bytes)/4 {
			p.bytes = slices.Clone(p.bytes)
		}
	}
}

// keys returns the keys of a lease that are not below from. They are valid until the set changes.
func (s *attachments) keys(lease int64, from string) iter.Seq[string] {
	return func(yield func(string) bool) {
		first, at, _ := s.find(attachment{lease, from})
		s.pages.Ascend(first, func(in slot) bool {
			for at < len(in.bytes) {
				var a attachment
				if a, at = in.read(at); a.lease != lease || !yield(a.key) {
					return false
				}
			}
			at = 0
			return true
		})
	}
}
