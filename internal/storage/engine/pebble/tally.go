package pebble

import (
	"bytes"
	"slices"

	"github.com/cockroachdb/pebble/v2"

	"github.com/cairn-kv/cairn/internal/storage/engine"
)

// keyOverhead is what pebble's count of raw bytes adds to a key: the space, and a sequence number.
const keyOverhead = 1 + 8

// UseTally implements engine.Weigher.
func (e *Engine) UseTally(t *engine.Tally) { e.scale.tally.Store(t) }

// weighTally is weighTables without a read of the records. It takes the compression of each part
// from the tables that have this part.
func (e *Engine) weighTally(t *engine.Tally) error {
	if err := e.enter(); err != nil {
		return err
	}
	defer e.leave()
	all := bounds{lo: []byte{byte(engine.Key)}, hi: aboveRecord(t.Parts[len(t.Parts)-1].Last)}
	levels, err := e.db.SSTables(pebble.WithKeyRangeFilter(all.lo, all.hi), pebble.WithProperties())
	if err != nil {
		return e.wrap("weigh", err)
	}
	tables := slices.Concat(levels...)
	var live float64
	lo := all.lo
	for _, part := range t.Parts {
		hi := aboveRecord(part.Last)
		raw := part.Bytes + part.Records*keyOverhead
		live += float64(raw) * storedPerRawByte(tables, bounds{lo, hi})
		lo = hi
	}
	e.scale.last.Store(&weight{all, int64(live)})
	e.size.stale.Store(true)
	return nil
}

func aboveRecord(key []byte) []byte { return append(appendKey(nil, engine.Key, key), 0) }

// storedPerRawByte returns the compression of the tables that have records in a range.
func storedPerRawByte(tables []pebble.SSTableInfo, b bounds) float64 {
	var stored, raw uint64
	for i := range tables {
		t := &tables[i]
		overlaps := bytes.Compare(t.Smallest.UserKey, b.hi) < 0 &&
			bytes.Compare(t.Largest.UserKey, b.lo) >= 0
		if overlaps && t.Properties.RawValueSize > 0 {
			stored += t.Size
			raw += t.Properties.RawKeySize + t.Properties.RawValueSize
		}
	}
	return float64(stored) / float64(max(1, raw))
}
