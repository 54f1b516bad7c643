package pebble

import (
	"bytes"
	"sync/atomic"

	"github.com/cockroachdb/pebble/v2"

	"github.com/cairn-kv/cairn/internal/storage/engine"
)

// splitter says where a new table ends. It gives new records tables of their own. These overlap no
// other table, so pebble moves them down the levels and does not copy them.
//
// A flush also has deletions of old records, keys of the other spaces, and chunks of Index. A table
// with new records and any of these would overlap other tables, and pebble would merge all of them
// again and again.
type splitter struct {
	flushed atomic.Pointer[[]byte] // a bound above all records that flushes have written
}

// fixedBounds are keys at which each flush and each merge ends a table.
var fixedBounds = [][]byte{{byte(engine.Key + 1)}, {byte(engine.Index)},
	{byte(engine.Index), engine.Journal}}

// end implements pebble.SpanPolicyFunc.
func (s *splitter) end(start []byte) (policy pebble.SpanPolicy, end []byte, err error) {
	if bound := s.flushed.Load(); bound != nil && bytes.Compare(start, *bound) < 0 {
		return policy, *bound, nil
	}
	for _, bound := range fixedBounds {
		if bytes.Compare(start, bound) < 0 {
			return policy, bound, nil
		}
	}
	return policy, nil, nil
}

// hasFlushed reports whether a key on disk lies below the records that only memtables have.
func (s *splitter) hasFlushed(key []byte) bool {
	bound := s.flushed.Load()
	return bound != nil && bytes.Compare(key, *bound) < 0
}

// add is told of each table of records that a flush has written, in order. It reports whether the
// table has new records. Otherwise it has deletions of older ones.
func (s *splitter) add(table bounds) (isNew bool) {
	if bound := s.flushed.Load(); bound != nil && bytes.Compare(table.hi, *bound) <= 0 {
		return false
	}
	s.flushed.Store(&table.hi)
	return true
}
