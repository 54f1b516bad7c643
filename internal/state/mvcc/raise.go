package mvcc

import (
	"fmt"
	"math"

	"github.com/cairn-kv/cairn/internal/storage/engine"
	"github.com/cairn-kv/cairn/internal/wire"
)

// maxRevision leaves room for the revisions that come later.
const maxRevision = math.MaxInt64 / 2

// plausible reports whether a store can have reached a revision that was read from a disk. The next
// writes could overflow a higher one.
func plausible(rev int64) bool { return rev <= maxRevision+maxRevision/2 }

// Raise raises the revision, and compacts everything up to the new one. A restored keyspace needs
// it if clients know higher revisions than the backup has: they then read all keys again.
func (s *Store) Raise(b engine.Batch, by uint64) error {
	if by > maxRevision || s.rev > maxRevision-int64(by) {
		return fmt.Errorf("mvcc: revision %d cannot be raised by %d: the highest one is %d", s.rev,
			by, int64(maxRevision))
	}
	s.rev += int64(by)
	s.journal.skip = true
	// A record without a key does nothing but hold the revision.
	b.Set(engine.Key, wire.AppendRevKey(nil, wire.Rev{Main: s.rev}, false), nil)
	return s.Compact(b, s.rev)
}
