package snapshot

import "hash/maphash"

// KeyCounter counts the keys that exist after a sequence of records. It needs 8 bytes of memory for
// each record. The result is for people: two keys with the same 63 bits of hash count as one.
type KeyCounter struct {
	// changes has the hash of the key of each record, in the order of revisions. The lowest bit is
	// set for a deletion. The highest byte chooses the list, so that each fits into a CPU cache.
	changes [256][]uint64
}

var keySeed = maphash.MakeSeed()

// Add takes the key of the next record.
func (c *KeyCounter) Add(key []byte, deleted bool) {
	h := maphash.Bytes(keySeed, key) &^ 1
	if deleted {
		h |= 1
	}
	c.changes[h>>56] = append(c.changes[h>>56], h)
}

// Live returns the number of keys that exist at the end.
func (c *KeyCounter) Live() (n int) {
	live := map[uint64]struct{}{}
	for _, list := range c.changes {
		clear(live)
		for _, h := range list {
			if h&1 == 0 {
				live[h] = struct{}{}
			} else {
				delete(live, h&^1)
			}
		}
		n += len(live)
	}
	return n
}
