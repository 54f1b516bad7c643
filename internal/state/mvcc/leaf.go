package mvcc

import (
	"bytes"
	"encoding/binary"
	"math/bits"

	"github.com/cairn-kv/cairn/internal/wire"
)

// leafSlots has room for the item that makes a leaf split.
const leafSlots = maxLeaf + 1

// leaf is a node with items, in the order of their keys.
//
// A leaf gets room for histories with the first one, and loses it when the last one is removed. So
// the methods that return a leaf may return a copy. The caller must then use the copy instead.
type leaf struct {
	node
	used int // number of items
	// tags has a hash of the key of each item. The keys are all over the memory, so each key that a
	// search does not read saves a cache miss.
	tags [leafSlots]byte
	refs [leafSlots]ref
}

type histories [leafSlots]*history

// tagOf is a hash of a key. Equal tags of different keys only cost time.
func tagOf(key string) byte {
	mix := func(n uint64) uint64 {
		hi, lo := bits.Mul64(n, 0x9e3779b97f4a7c15)
		return hi ^ lo
	}
	b, h := wire.StringBytes(key), uint64(0)
	if len(b) < 8 {
		return byte(mix(mix(headOf(key))) >> 32)
	}
	for i := 8; i < len(b); i += 8 {
		h = mix(h ^ binary.LittleEndian.Uint64(b[i-8:i]))
	}
	return byte(mix(h^binary.BigEndian.Uint64(b[len(b)-8:])) >> 32)
}

func (l *leaf) item(d directory, i int) item { return item{d.record(l.refs[i]), l.hist(i)} }

func (l *leaf) key(d directory, i int) string { return d.record(l.refs[i]).kv.Key() }

func (l *leaf) hist(i int) *history {
	if hists := l.histories(); hists != nil {
		return hists[i]
	}
	return nil
}

func (l *leaf) hasHistory() bool { return l.histories() != nil && *l.histories() != histories{} }

// touch loads the records into the cache of the processor. The loop is so short that the processor
// loads many records at the same time. The result only keeps the compiler from removing the loop.
//
//go:noinline
func (l *leaf) touch(d directory) (sum byte) {
	for _, r := range l.refs[:l.used] {
		kv := d.record(r).kv
		sum += kv[0] + kv[len(kv)-1]
	}
	return sum
}

// find returns the position of the first item whose key is not below key.
func (l *leaf) find(d directory, key string) int {
	if key == "" {
		return 0
	}
	lo, hi := 0, l.used
	for lo < hi {
		if m := int(uint(lo+hi) >> 1); l.key(d, m) < key {
			lo = m + 1
		} else {
			hi = m
		}
	}
	return lo
}

// lookup returns the position of the item with a key and its tag, or -1.
func (l *leaf) lookup(d directory, key string, tag byte) int {
	for i := 0; ; i++ {
		skip := bytes.IndexByte(l.tags[i:l.used], tag)
		if skip < 0 {
			return -1
		}
		if i += skip; l.key(d, i) == key {
			return i
		}
	}
}

// set replaces item i by one with the same key.
func (l *leaf) set(i int, it item) *leaf {
	l.refs[i] = it.ref
	return l.setHist(i, it.hist)
}

func (l *leaf) setHist(i int, h *history) *leaf {
	if h == l.hist(i) {
		return l
	}
	if l.histories() == nil {
		l = l.copy(l.epoch, true)
	}
	if l.histories()[i] = h; h == nil && !l.hasHistory() {
		return l.copy(l.epoch, false)
	}
	return l
}

func (l *leaf) insert(i int, tag byte, it item) *leaf {
	l.shift(i+1, i)
	l.tags[i] = tag
	return l.set(i, it)
}

// push adds an item without a history at the end.
func (l *leaf) push(tag byte, r ref) {
	l.tags[l.used], l.refs[l.used] = tag, r
	l.used++
}

func (l *leaf) remove(i int) *leaf {
	l = l.setHist(i, nil)
	l.shift(i, i+1)
	return l
}

// shift moves the items from a position on to another position.
func (l *leaf) shift(to, from int) {
	copy(l.tags[to:], l.tags[from:l.used])
	copy(l.refs[to:], l.refs[from:l.used])
	if hists := l.histories(); hists != nil {
		n := copy(hists[to:], hists[from:l.used])
		clear(hists[to+n:])
	}
	l.used += to - from
}

// take moves the items of another leaf from a position on to the end of l.
func (l *leaf) take(other *leaf, from int) *leaf {
	for i := from; i < other.used; i++ {
		l.push(other.tags[i], other.refs[i])
		l = l.setHist(l.used-1, other.hist(i))
	}
	other.shift(from, other.used)
	return l
}

// copy returns a leaf with the same items and weight.
func (l *leaf) copy(epoch uint64, withHistories bool) *leaf {
	c := newLeaf(epoch, withHistories)
	c.weight, c.used, c.tags, c.refs = l.weight, l.used, l.tags, l.refs
	if withHistories && l.histories() != nil {
		*c.histories() = *l.histories()
	}
	return c
}
