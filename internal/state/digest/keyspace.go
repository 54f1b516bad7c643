package digest

// Report is what a member tells of its state after a log entry.
type Report struct {
	// Tables covers the v2 keys, the leases, the users and the limits.
	Tables uint32
	// Keyspace covers the revision, the compaction, and what the entries behind Since have written.
	Keyspace uint32
	Since    uint64
}

// A Keyspace has a mark for each markEvery entries. A report looks back on at most maxWindow
// entries, so that a member that is further on still has its first mark.
const (
	markEvery = 1 << 10
	maxWindow = markEvery * maxChanges / 2
)

// Keyspace remembers what the log has done to the v3 keys since the database was opened. Nothing
// is stored, so members compare what they have written between two entries that all remember.
// Later calls of Add do not affect a copy.
type Keyspace struct {
	recent History[keyspaceSums]
	marks  History[Sum] // keyspaceSums.writes
}

type keyspaceSums struct {
	revisions Sum
	writes    Sum
}

// Add records the state after each entry. writes is the total of the checksums of all writes.
func (k *Keyspace) Add(index uint64, rev, compacted int64, writes Sum) {
	revisions := Sum(0).Uint(uint64(rev)).Uint(uint64(max(0, compacted)))
	k.recent.Add(index, keyspaceSums{revisions, writes})
	if index%markEvery == 0 {
		k.marks.Add(index, writes)
	}
}

// Between returns Report.Keyspace and Report.Since for an entry. from is the first entry from since
// on that k remembers. ok is false if it does not remember index.
func (k Keyspace) Between(since, index uint64) (sum uint32, from uint64, ok bool) {
	last, ok := k.recent.At(index)
	if !ok {
		return 0, 0, false
	}
	since = max(min(since, index), index-min(index, maxWindow))
	from, before := k.firstFrom(since)
	return last.revisions.Uint(uint64(last.writes - before)).Short(), from, true
}

func (k Keyspace) firstFrom(since uint64) (index uint64, writes Sum) {
	index = max(since, k.recent[0].index)
	if len(k.marks) > 0 {
		mark := (max(since, k.marks[0].index) + markEvery - 1) / markEvery * markEvery
		if mark < index {
			writes, _ = k.marks.At(mark)
			return mark, writes
		}
	}
	sums, _ := k.recent.At(index)
	return index, sums.writes
}
