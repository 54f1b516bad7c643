package machine

import (
	"cmp"
	"errors"
	"slices"
	"sync/atomic"

	"github.com/cairn-kv/cairn/internal/state/mvcc"
	"github.com/cairn-kv/cairn/internal/storage/engine"
)

// etcd tells the hash from before each of its last keepHashes compactions. To compute it in advance
// would read the whole database. So a compaction lists what it removes, and the hash is computed
// when somebody asks: see docs/decisions/integrity.md#a-light-check-and-a-deep-one.
const keepHashes = 10

// All lists of removed records together may take 1/removedShare of the memory of the keyspace.
const removedShare = 32

// pastCompaction is a compaction that has begun to remove records.
type pastCompaction struct {
	from     int64
	to       int64
	finished bool
	hash     *atomic.Pointer[KVHash] // has nil until somebody has computed it
	// listed is set if this compaction and all later ones have their lists.
	listed  bool
	removed []mvcc.Removed
}

// pastCompactions has the oldest one first. Views share it, so it never changes in place.
type pastCompactions []pastCompaction

// with adds a compaction, and drops the oldest lists beyond limit records.
func (p pastCompactions) with(next pastCompaction, limit int) pastCompactions {
	p = append(slices.Clone(p), next)
	listed := true
	for i := len(p) - 1; i >= 0; i-- {
		limit -= len(p[i].removed)
		listed = listed && p[i].listed && limit >= 0
		if !listed {
			p[i].listed, p[i].removed = false, nil
		}
	}
	return p
}

// from returns the finished compaction at rev and all later ones, or nil. compacted is the
// compaction before it, and nil stands for any.
func (p pastCompactions) from(rev int64, compacted *int64) pastCompactions {
	for i, c := range p {
		if c.finished && rev > 0 && c.to == rev && (compacted == nil || c.from == *compacted) {
			return p[i:]
		}
	}
	return nil
}

// hash computes the hash of the first compaction.
func (p pastCompactions) hash(records engine.View) (KVHash, error) {
	c := p[0]
	// The hash leaves out the older records that this compaction has removed itself.
	removed := slices.Clone(c.removed[len(mvcc.UpTo(c.removed, c.from)):])
	for _, later := range p[1:] {
		removed = append(removed, mvcc.UpTo(later.removed, c.to)...)
	}

	sum, err := mvcc.HashBefore(records, c.to, removed)
	if err != nil {
		return KVHash{}, err
	}
	hash := KVHash{Hash: sum, Rev: c.to, CompactRev: c.from}
	c.hash.Store(&hash)
	return hash, nil
}

// KnownHash returns the hash from before the compaction at rev, if that needs no read. compacted
// is as for Hasher.
func (v *View) KnownHash(rev int64, compacted *int64) (KVHash, bool) {
	p := v.compactions.from(rev, compacted)
	if p == nil || p[0].hash.Load() == nil {
		return KVHash{}, false
	}
	return *p[0].hash.Load(), true
}

// Hasher returns the function that hashes the keyspace at a revision, 0 for the present one. The
// hash is that after the compaction at compacted, and nil stands for any. For the revision of a
// recent compaction, the hash from before it comes first. The function needs a view of the engine
// at the same moment as v.
func (v *View) Hasher(rev int64, compacted *int64) (func(engine.View) (KVHash, error), error) {
	if hash, ok := v.KnownHash(rev, compacted); ok {
		return func(engine.View) (KVHash, error) { return hash, nil }, nil
	}
	if p := v.compactions.from(rev, compacted); p != nil && p[0].listed {
		return p.hash, nil
	}
	present := func(records engine.View) (KVHash, error) { return v.HashKV(records, rev) }
	return present, cmp.Or(v.KV.CheckRev(rev), v.CheckCompacted(compacted))
}

// Compaction describes a finished compaction whose hash the member can tell.
type Compaction struct {
	From int64
	To   int64
	// Hashed is set if that needs no read.
	Hashed bool
}

// LastCompaction returns the newest Compaction, or the zero value.
func (v *View) LastCompaction() Compaction {
	for _, c := range slices.Backward(v.compactions) {
		hashed := c.hash.Load() != nil
		if c.finished && (hashed || c.listed) {
			return Compaction{From: c.from, To: c.to, Hashed: hashed}
		}
	}
	return Compaction{}
}

// pendingCompaction is the compaction that CompactStep works on.
type pendingCompaction struct {
	prepared bool
	removing bool
	read     atomic.Pointer[compactionRead]
}

// compactionRead is what the read before a compaction has found. The zero value knows nothing.
type compactionRead struct {
	survivors *engine.Tally
	hash      *KVHash
	listed    bool
	removed   []mvcc.Removed
}

// PrepareCompaction is called before CompactStep. Once for each compaction it returns a function,
// which must be called, on any goroutine. That reads the records through paced, for the hash and
// for the size in use. A compaction that was pending at Open has none: records may be gone.
func (m *Machine) PrepareCompaction(paced func(engine.View) engine.View) func() error {
	from, to, pending := m.kv.Pending()
	if !pending || m.pending.prepared || m.pending.removing || m.kv.Resumed() {
		return nil
	}
	m.pending.prepared = true
	records, kv, before := m.eng.View(), m.View().KV, m.survivors
	return func() error {
		defer records.Release()
		read, err := readCompaction(kv, paced(records), from, to, before)
		if err == nil {
			m.pending.read.Store(&read)
		}
		return err
	}
}

func maxRemoved(kv mvcc.View) int {
	return int(kv.Memory().Budget / removedShare / mvcc.RemovedBytes)
}

// readCompaction reads all records only if nobody knows what the last compaction has left, if the
// list would be too long, or if no key lives: the hash has other rules then.
func readCompaction(
	kv mvcc.View, records engine.View, from, to int64, before *engine.Tally,
) (read compactionRead, err error) {
	if before != nil {
		read.survivors = before.Copy()
		read.removed, err = kv.ReadRemoved(records, from, to, maxRemoved(kv), read.survivors)
		if err != nil && !errors.Is(err, mvcc.ErrTooManyRemoved) {
			return read, err
		}
		read.listed = err == nil
	}
	if read.listed && kv.AnyAt(to) {
		return read, nil
	}

	read.survivors = new(engine.Tally)
	hash, err := hashKV(kv, records, to, from, read.survivors)
	read.hash = &hash
	return read, err
}

// beginRemoval shows the list of the pending compaction before its first record goes.
func (m *Machine) beginRemoval() {
	from, to, pending := m.kv.Pending()
	if !pending || m.pending.removing {
		return
	}
	m.pending.removing = true

	read := cmp.Or(m.pending.read.Swap(nil), new(compactionRead))
	next := pastCompaction{from: from, to: to, hash: new(atomic.Pointer[KVHash]),
		listed: read.listed, removed: read.removed}
	next.hash.Store(read.hash)
	m.compactions = m.compactions.with(next, maxRemoved(m.View().KV))
	m.survivors = read.survivors
	m.publish()
}

func (m *Machine) endRemoval() {
	if !m.pending.removing {
		return
	}
	m.pending.prepared, m.pending.removing = false, false
	m.compactions = slices.Clone(m.compactions[max(0, len(m.compactions)-keepHashes):])
	m.compactions[len(m.compactions)-1].finished = true
}
