package pebble

import (
	"bytes"
	"slices"
	"sync/atomic"

	"github.com/cockroachdb/pebble/v2"

	"github.com/cairn-kv/cairn/internal/storage/engine"
)

// splitter says where a new table ends. It gives new records tables of their own. These overlap no
// other table, so pebble moves them down the levels and does not copy them.
//
// A flush also has deletions of old records, keys of the other spaces, and chunks of Index. A table
// with both would overlap the tables before it, and pebble would merge all of them again and again.
type splitter struct {
	flushed atomic.Pointer[[]byte] // a bound above all records that flushes have written
}

// end implements pebble.SpanPolicyFunc.
func (s *splitter) end(start []byte) (policy pebble.SpanPolicy, end []byte, err error) {
	if bound := s.flushed.Load(); bound != nil && bytes.Compare(start, *bound) < 0 {
		return policy, *bound, nil
	}
	for _, space := range []engine.Space{engine.Key + 1, engine.Index} {
		if bound := []byte{byte(space)}; bytes.Compare(start, bound) < 0 {
			return policy, bound, nil
		}
	}
	return policy, nil, nil
}

// wrote is told of the tables of a flush. Pebble runs one flush at a time.
func (s *splitter) wrote(tables []pebble.TableInfo) {
	for i := range tables {
		last, bound := tables[i].Largest.UserKey, s.flushed.Load()
		if inKey(last) && (bound == nil || bytes.Compare(last, *bound) >= 0) {
			s.flushed.Store(new(append(slices.Clone(last), 0)))
		}
	}
}

// inKey reports whether a key on disk belongs to the space Key.
func inKey(key []byte) bool { return len(key) > 0 && key[0] == byte(engine.Key) }
