package engine

import (
	"bytes"
	"slices"
)

// A Tally has at most maxTallyParts parts. The first ones have minTallyPart bytes.
const (
	maxTallyParts = 256
	minTallyPart  = 64 << 10
)

// Tally counts the records that stay, from the first record up to the last one that it has seen. A
// caller that reads the records anyway fills it, so that a Weigher need not read them again.
type Tally struct {
	// Parts follow each other in the order of the keys. They have about the same size.
	Parts     []TallyPart
	doublings int // of the size of a part
}

// TallyPart counts the records between the part before it and Last, which it includes.
type TallyPart struct {
	Last    []byte
	Records int64
	Bytes   int64 // of their keys and values
}

// Add is told of each record of the space Key, in ascending order.
func (t *Tally) Add(key, value []byte, stays bool) {
	part := t.partFor(key)
	if stays {
		part.Records++
		part.Bytes += int64(len(key) + len(value))
	}
}

// partFor returns the last part, which then ends at a key.
func (t *Tally) partFor(key []byte) *TallyPart {
	if len(t.Parts) == 0 || t.Parts[len(t.Parts)-1].Bytes >= minTallyPart<<t.doublings {
		t.beginPart()
	}
	part := &t.Parts[len(t.Parts)-1]
	part.Last = append(part.Last[:0], key...)
	return part
}

func (t *Tally) beginPart() {
	if len(t.Parts) == maxTallyParts {
		for i := range maxTallyParts / 2 {
			a, b := t.Parts[2*i], t.Parts[2*i+1]
			t.Parts[i] = TallyPart{b.Last, a.Records + b.Records, a.Bytes + b.Bytes}
		}
		t.Parts = t.Parts[:maxTallyParts/2]
		t.doublings++
	}
	t.Parts = append(t.Parts, TallyPart{})
}

// Remove takes a record out that was counted.
func (t *Tally) Remove(key []byte, size int64) {
	i, _ := slices.BinarySearchFunc(t.Parts, key, func(p TallyPart, key []byte) int {
		return bytes.Compare(p.Last, key)
	})
	if i < len(t.Parts) {
		t.Parts[i].Records--
		t.Parts[i].Bytes -= size
	}
}

// Copy returns a tally of the same records, with room for more. It joins parts that have shrunk.
func (t *Tally) Copy() *Tally {
	var total int64
	for _, p := range t.Parts {
		total += p.Bytes
	}
	c := new(Tally)
	for total > maxTallyParts/2*minTallyPart<<c.doublings {
		c.doublings++
	}

	for _, p := range t.Parts {
		part := c.partFor(p.Last)
		part.Records += p.Records
		part.Bytes += p.Bytes
	}
	return c
}
