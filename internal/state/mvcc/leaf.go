package mvcc

import (
	"bytes"
	"encoding/binary"
	"math/bits"

	"github.com/cairn-kv/cairn/internal/wire"
)

// leafSlots has room for the item that makes a leaf split.
const leafSlots = maxLeaf + 1

// items are the items of a leaf, in the order of their keys.
type items struct {
	hists *histories // nil if no item has a history
	used  int        // number of items
	// tags has a hash of the key of each item. The keys are all over the memory, so each key that a
	// search does not read saves a cache miss.
	tags [leafSlots]byte
	refs [leafSlots]ref
}

type histories [leafSlots]*history

// noItems belongs to inner nodes and marks. It never changes.
var noItems items

// tagOf is a hash of a key. Equal tags of different keys only cost time.
func tagOf(key string) byte {
	mix := func(n uint64) uint64 {
		hi, lo := bits.Mul64(n, 0x9e3779b97f4a7c15)
		return hi ^ lo
	}
	b, h := wire.StringBytes(key), uint64(0)
	for ; len(b) >= 8; b = b[8:] {
		h = mix(h ^ binary.LittleEndian.Uint64(b))
	}
	for _, c := range b {
		h = bits.RotateLeft64(h, 8) ^ uint64(c)
	}
	return byte(mix(h) >> 32)
}

func (l *items) item(d directory, i int) item { return item{d.record(l.refs[i]), l.hist(i)} }

func (l *items) key(d directory, i int) string { return d.record(l.refs[i]).kv.Key() }

func (l *items) hist(i int) *history {
	if l.hists == nil {
		return nil
	}
	return l.hists[i]
}

// touch loads the records into the cache of the processor. The loop is so short that the processor
// loads many records at the same time. The result only keeps the compiler from removing the loop.
//
//go:noinline
func (l *items) touch(d directory) (sum byte) {
	for _, r := range l.refs[:l.used] {
		kv := d.record(r).kv
		sum += kv[0] + kv[len(kv)-1]
	}
	return sum
}

// find returns the position of the first item whose key is not below key.
func (l *items) find(d directory, key string) int {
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
func (l *items) lookup(d directory, key string, tag byte) int {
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
func (l *items) set(i int, it item) {
	l.refs[i] = it.ref
	l.setHist(i, it.hist)
}

func (l *items) setHist(i int, h *history) {
	if l.hists == nil {
		if h == nil {
			return
		}
		l.hists = new(histories)
	}
	if l.hists[i] = h; h == nil && *l.hists == (histories{}) {
		l.hists = nil
	}
}

func (l *items) insert(i int, tag byte, it item) {
	l.shift(i+1, i)
	l.tags[i] = tag
	l.set(i, it)
}

// push adds an item at the end.
func (l *items) push(tag byte, r ref, h *history) {
	l.tags[l.used], l.refs[l.used] = tag, r
	if h != nil {
		l.setHist(l.used, h)
	}
	l.used++
}

func (l *items) remove(i int) {
	l.shift(i, i+1)
	l.setHist(l.used, nil)
}

// shift moves the items from a position on to another position.
func (l *items) shift(to, from int) {
	copy(l.tags[to:], l.tags[from:l.used])
	copy(l.refs[to:], l.refs[from:l.used])
	if l.hists != nil {
		copy(l.hists[to:], l.hists[from:l.used])
	}
	l.used += to - from
}

// take moves the items of another leaf from a position on to the end of l.
func (l *items) take(other *items, from int) {
	for i := from; i < other.used; i++ {
		l.push(other.tags[i], other.refs[i], other.hist(i))
		other.setHist(i, nil)
	}
	other.used = from
}

// copyFrom makes l a copy of other that shares nothing that changes.
func (l *items) copyFrom(other *items) {
	if *l = *other; l.hists != nil {
		l.hists = new(*other.hists)
	}
}
