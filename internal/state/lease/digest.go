package lease

import "github.com/cairn-kv/cairn/internal/state/digest"

// Digest returns the checksum of all leases. The hash of the keyspace covers their keys.
func (t *Table) Digest() digest.Sum { return t.leases.Sum() }

// maxRaisedTTL is 1.5 times the longest election timeout, in seconds. A member raises a short TTL
// by its own timeout, so healthy members may differ below this value.
const maxRaisedTTL = 75

// digest leaves out the remaining time, which an etcd does not always store.
func (l Lease) digest() digest.Sum {
	return digest.Sum('l').Uint(uint64(l.ID)).Uint(uint64(max(l.TTL, maxRaisedTTL)))
}
