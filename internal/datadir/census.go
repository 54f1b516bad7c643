package datadir

import (
	"bytes"

	"github.com/cairn-kv/cairn/internal/state/mvcc"
	"github.com/cairn-kv/cairn/internal/storage/engine"
	"github.com/cairn-kv/cairn/internal/storage/snapshot"
	"github.com/cairn-kv/cairn/internal/wire"
)

// census checks and counts the records of keys while a restore copies them. So the restore reads
// them once, and builds no index. It needs 8 bytes of memory for each record.
type census struct {
	err    error // of the first damaged record
	rev    int64
	newest []byte // the engine's key of a record with the revision rev
	keys   snapshot.KeyCounter
	gaps   snapshot.GapFinder
}

// add takes the next record. It returns false from the first damaged one on.
func (c *census) add(key, value []byte) bool {
	if c.err != nil {
		return false
	}
	var f wire.Fields
	rev, tomb, err := mvcc.CheckRecord(key, value, &f)
	if err != nil {
		c.err = err
		return false
	}
	c.gaps.Add(key, value)
	if rev.Main >= c.rev {
		c.rev, c.newest = rev.Main, append(c.newest[:0], key...)
	}
	if f.Key != "" {
		c.keys.Add(wire.StringBytes(f.Key), tomb)
	}
	return true
}

// newestOf returns an engine that hides all records but the newest. A machine on it knows the
// revision and everything except the keys. That is enough for machine.Found.
func (c *census) newestOf(eng engine.Engine) engine.Engine { return recordsFrom{eng, c.newest} }

type recordsFrom struct {
	engine.Engine
	first []byte
}

func (e recordsFrom) Scan(s engine.Space, lo, hi []byte, fn func(k, v []byte) bool) error {
	if s == engine.Key && bytes.Compare(lo, e.first) < 0 {
		lo = e.first
	}
	return e.Engine.Scan(s, lo, hi, fn)
}

// checkGaps refuses a file that has lost records. The file of a rescue has what its member had.
func (r *restore) checkGaps() error {
	if r.rescued {
		return nil
	}
	warning, err := r.file.CheckGaps(r.records.gaps)
	if warning != "" {
		r.result.Notes = append(r.result.Notes, warning)
	}
	return err
}
