package mvcc

import (
	"fmt"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/cairn-kv/cairn/internal/storage/engine"
	"github.com/cairn-kv/cairn/internal/storage/engine/mem"
	"github.com/cairn-kv/cairn/internal/wire"
)

// numbered is a store whose keys are numbers.
type numbered struct {
	*Store
	t   *testing.T
	eng engine.Engine
}

// newNumbered returns a store with n keys of revision 2, which is compacted at revision 3.
func newNumbered(t *testing.T, n int) numbered {
	eng := mem.New()
	store, err := Open(eng, nil)
	require.NoError(t, err)
	s := numbered{store, t, eng}
	s.putFirst(n)
	s.write(func(b engine.Batch) { s.Put(b, []byte("last"), nil, 0) })
	s.compact()
	for done := false; !done; {
		_, done = s.step(n)
	}
	return s
}

func (s numbered) write(f func(engine.Batch)) {
	b := s.eng.NewBatch()
	f(b)
	s.End()
	require.NoError(s.t, s.eng.Commit(b))
}

func (s numbered) putFirst(n int) {
	s.write(func(b engine.Batch) {
		for i := range n {
			s.Put(b, fmt.Appendf(nil, "%04d", i), nil, 0)
		}
	})
}

func (s numbered) compact() {
	s.write(func(b engine.Batch) { require.NoError(s.t, s.Compact(b, s.Rev())) })
}

func (s numbered) step(n int) (removed int, done bool) {
	b := s.eng.NewBatch()
	removed, done, err := s.Step(b, n)
	require.NoError(s.t, err)
	require.NoError(s.t, s.eng.Commit(b))
	return removed, done
}

func (s numbered) readRemoved(limit int) ([]Removed, error) {
	records := s.eng.View()
	defer records.Release()
	return s.View().ReadRemoved(records, 3, s.Rev(), limit, new(engine.Tally))
}

func TestTheListOfRemovedRecordsHasALimit(t *testing.T) {
	s := newNumbered(t, 10)
	s.putFirst(3)
	s.putFirst(2)
	removed, err := s.readRemoved(5)
	require.NoError(t, err)
	require.Len(t, removed, 5)
	_, err = s.readRemoved(4)
	require.Equal(t, ErrTooManyRemoved, err)
}

// A hash without that record would accuse a sound member.
func TestALostRecordGivesNoListOfRemovedOnes(t *testing.T) {
	for _, keys := range []int{2, 2 * scansPerGet} { // a scan, and single reads
		s := newNumbered(t, keys)
		s.putFirst(1)
		s.write(func(b engine.Batch) {
			b.Delete(engine.Key, wire.AppendRevKey(nil, wire.Rev{Main: 2}, false))
		})
		_, err := s.readRemoved(10)
		require.Equal(t, errMissingRecord, err, keys)
	}
}

func TestAStepOfACompactionIsBounded(t *testing.T) {
	for name, keys := range map[string]int{"by its records": 1000, "by the index": 20} {
		s := newNumbered(t, keys)
		s.write(func(b engine.Batch) { s.Delete(b, wire.Range{Lo: "0000", Hi: "0010"}) })
		s.write(func(b engine.Batch) { s.Put(b, []byte("later"), nil, 0) })
		s.compact()
		require.False(t, s.Behind())

		total := 0
		for done := false; !done; {
			var removed int
			removed, done = s.step(2)
			require.LessOrEqual(t, removed, 4, "%s: two keys, each with a tombstone", name)
			total += removed
		}
		require.Equal(t, 20, total, name)
	}
}

func TestAStoreKnowsThatACompactionWaits(t *testing.T) {
	s := newNumbered(t, 1)
	for _, behind := range []bool{false, true} {
		s.putFirst(1)
		s.compact()
		require.Equal(t, behind, s.Behind())
	}
}
