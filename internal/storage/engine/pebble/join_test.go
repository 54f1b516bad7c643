package pebble

import (
	"context"
	"math/rand/v2"
	"slices"
	"strings"
	"sync/atomic"
	"syscall"
	"testing"

	"github.com/cockroachdb/pebble/v2"
	"github.com/stretchr/testify/require"

	"github.com/cairn-kv/cairn/internal/storage/engine"
	"github.com/cairn-kv/cairn/internal/storage/vfs"
	"github.com/cairn-kv/cairn/internal/storage/vfs/vfstest"
)

// agingStore writes to an engine as a member does: records and pages of the journal in ascending
// order, and a change of Meta with each of them.
type agingStore struct {
	*Engine
	t      *testing.T
	noise  *rand.ChaCha8
	next   int // number of the next record
	oldest int // the records from 1 to before this one are deleted
}

func openAgingStore(t *testing.T, fs vfs.FS, o Options) *agingStore {
	e, err := Open(fs, "/db", o)
	require.NoError(t, err)
	s := &agingStore{Engine: e, t: t, noise: rand.NewChaCha8([32]byte{}), oldest: 1}
	t.Cleanup(func() { require.NoError(t, s.Close()) })
	return s
}

// flushRecord flushes one record, and waits for the work that follows.
func (s *agingStore) flushRecord(size int) {
	value := make([]byte, size)
	_, _ = s.noise.Read(value)
	b := s.NewBatch()
	b.Set(engine.Key, recordKey(s.next), value)
	b.Set(engine.Meta, []byte("consistent_index"), recordKey(s.next))
	b.Set(engine.Index, append([]byte{engine.Journal}, recordKey(s.next)...), nil)
	s.next++
	require.NoError(s.t, s.Commit(b))
	require.NoError(s.t, s.Flush())
	s.defragmenter.wg.Wait()
}

// compactHistory deletes all records but the first one and the newest ones.
func (s *agingStore) compactHistory(keep int) {
	b := s.NewBatch()
	for ; s.oldest < s.next-keep; s.oldest++ {
		b.Delete(engine.Key, recordKey(s.oldest))
	}
	b.DeleteRange(engine.Index, []byte{engine.Journal}, nil)
	require.NoError(s.t, s.Commit(b))
}

func (s *agingStore) countTables() int {
	tables, err := s.tables(allKeys)
	require.NoError(s.t, err)
	return len(tables)
}

// tableLimit is what the bytes need, and the surplus of records, Meta and the journal.
func (s *agingStore) tableLimit() int {
	return 3*maxSurplus + int(s.Size().InUse/(s.opts.TargetFileSizes[1]/2))
}

func (s *agingStore) requireRecords() {
	var got []byte
	require.NoError(s.t, s.Scan(engine.Key, nil, nil, func(key, _ []byte) bool {
		got = append(got, key...)
		return true
	}))
	want := recordKey(0)
	for n := s.oldest; n < s.next; n++ {
		want = append(want, recordKey(n)...)
	}
	require.Equal(s.t, want, got)
}

// withSmallTables leaves a table for each record, as 0.6.0 did.
func withSmallTables(t *testing.T, fs vfs.FS, records int) {
	o := pebbleOptions(fs, Options{}.withDefaults(), nil)
	o.Logger = newFailure(func() {})
	var split atomic.Bool
	o.Experimental.SpanPolicyFunc = func(start []byte) (_ pebble.SpanPolicy, end []byte, _ error) {
		if split.Load() {
			end = append(slices.Clone(start), 0)
		}
		return pebble.SpanPolicy{}, end, nil
	}
	db, err := pebble.Open("/db", o)
	require.NoError(t, err)
	for range 2 { // the merge of two flushes writes the tables
		b := db.NewBatch()
		for n := range records {
			require.NoError(t, b.Set(appendKey(nil, engine.Key, recordKey(n)), []byte("v"), nil))
		}
		require.NoError(t, b.Commit(pebble.NoSync))
		require.NoError(t, db.Flush())
	}
	split.Store(true)
	require.NoError(t, db.Compact(t.Context(), allKeys.lo, allKeys.hi, false))
	require.NoError(t, db.Close())
}

func TestTablesFollowTheSize(t *testing.T) {
	for name, c := range map[string]struct{ size, burst, compactEvery int }{
		"quiet":                     {10, 10, 0},
		"quiet, with compactions":   {10, 10, 45},
		"a compaction at each time": {10, 10, 1},
		"steady":                    {10_000, 10_000, 0},
		"bursts":                    {10, 40_000, 0},
		"bursts, with compactions":  {10, 40_000, 45},
	} {
		t.Run(name, func(t *testing.T) {
			s := openAgingStore(t, vfstest.NewMemory(), Options{MemTableSize: 1 << 20})
			for n := 1; n <= 150; n++ {
				if n%10 == 0 {
					s.flushRecord(c.burst)
				} else {
					s.flushRecord(c.size)
				}
				if c.compactEvery > 0 && n%c.compactEvery == 0 {
					s.compactHistory(5)
				}
				require.LessOrEqual(t, s.countTables(), s.tableLimit(), "after %d flushes", n)
			}
			s.requireRecords()
		})
	}
}

func TestAViewOutlastsAJoin(t *testing.T) {
	s := openAgingStore(t, vfstest.NewMemory(), Options{})
	s.flushRecord(10)
	s.flushRecord(10)
	view := s.View()
	defer view.Release()
	for range 100 {
		s.flushRecord(10)
		s.compactHistory(50)
	}
	require.LessOrEqual(t, s.countTables(), s.tableLimit())
	s.requireRecords()
	seen := 0
	require.NoError(t, view.Scan(engine.Key, nil, nil, func(_, _ []byte) bool {
		seen++
		return true
	}))
	require.Equal(t, 2, seen)
}

func TestDefragmentJoinsTables(t *testing.T) {
	fs := vfstest.NewMemory()
	withSmallTables(t, fs, 100)
	s := openAgingStore(t, fs, Options{})
	s.next = 100
	require.Equal(t, 100, s.countTables())
	require.NoError(t, s.Defragment(t.Context()))
	require.Equal(t, 1, s.countTables())
	s.requireRecords()
}

// A merge of deletions is followed by a read of the database, which a join does not need.
func TestAMarkerIsNoDeletion(t *testing.T) {
	s := openAgingStore(t, vfstest.NewMemory(), Options{})
	s.flushRecord(10)
	release := s.HoldDefragmenter(t)
	defer release()
	bound := *s.splitter.flushed.Load()
	require.NoError(t, s.rewrite(t.Context(), []byte{byte(engine.Key)}, bound))
	require.Zero(t, s.defragmenter.garbage.deleted)
	require.Equal(t, bound, *s.splitter.flushed.Load())
}

func TestAFailedJoinLeavesOneMarker(t *testing.T) {
	fs := vfstest.NewFaults(vfstest.NewMemory(), 1)
	withSmallTables(t, fs, 30)
	s := openAgingStore(t, fs, Options{})
	s.next = 30
	names, err := fs.List("/db")
	require.NoError(t, err)
	for _, name := range names {
		if strings.HasSuffix(name, ".sst") {
			fs.Add(vfstest.Rule{Op: vfstest.OpRead, Path: name, Err: syscall.ENOMEM})
		}
	}
	for range 4 {
		require.ErrorIs(t, s.joinTables(t.Context(), false), syscall.ENOMEM)
	}
	s.defragmenter.wg.Wait()
	require.Equal(t, 31, s.countTables())
	fs.Clear()
	s.flushRecord(10)
	require.Less(t, s.countTables(), 10)
	s.requireRecords()
}

// Pebble ends a table by the size that its last block has before the compression. So a merge writes
// a small table for each large value that compresses well, and another join gains nothing.
func TestAJoinDoesNotRepeatWhatItCannotImprove(t *testing.T) {
	s := openAgingStore(t, vfstest.NewMemory(), Options{MemTableSize: 1 << 20})
	s.HoldDefragmenter(t) // for ever: a join without an end would let this test hang
	flush := func(value []byte) {
		b := s.NewBatch()
		b.Set(engine.Key, recordKey(s.next), value)
		s.next++
		require.NoError(t, s.Commit(b))
		require.NoError(t, s.Flush())
		s.moveFresh(t.Context())
	}
	for range 2 * maxSurplus {
		flush(make([]byte, 2*s.opts.TargetFileSizes[1]))
	}
	require.NoError(t, s.joinTables(t.Context(), false))
	joined, err := s.tables(allKeys)
	require.NoError(t, err)
	flushes := s.db.Metrics().Flush.Count
	require.NoError(t, s.joinTables(t.Context(), false))
	require.Equal(t, flushes, s.db.Metrics().Flush.Count, "a marker starts the next join")

	for range 2 * maxSurplus {
		flush([]byte("small"))
	}
	require.NoError(t, s.joinTables(t.Context(), false))
	now, err := s.tables(allKeys)
	require.NoError(t, err)
	require.Len(t, now, len(joined)+1)
	require.Equal(t, joined[0].FileNum, now[0].FileNum, "the full tables were copied again")
	s.requireRecords()
}

// stepContext runs a function before each step of a merge, which asks for Err there.
type stepContext struct {
	context.Context
	beforeStep func()
}

func (c stepContext) Err() error {
	c.beforeStep()
	return c.Context.Err()
}

// The defragmenter has other work, so it must not follow a writer for ever.
func TestAJoinEndsIfSmallTablesComeFasterThanTheyGo(t *testing.T) {
	s := openAgingStore(t, vfstest.NewMemory(), Options{})
	s.HoldDefragmenter(t)
	crowd := func() {
		for range 2 * maxSurplus {
			b := s.NewBatch()
			b.Set(engine.Key, recordKey(s.next), []byte("small"))
			s.next++
			require.NoError(t, s.Commit(b))
			require.NoError(t, s.Flush())
			s.moveFresh(t.Context())
		}
	}
	crowd()

	steps := 0
	require.NoError(t, s.joinTables(stepContext{t.Context(), func() {
		steps++
		require.Less(t, steps, 10, "the join goes on without progress")
		crowd()
	}}, false))
	crowded, _, err := s.findCrowded()
	require.NoError(t, err)
	require.NotEmpty(t, crowded)
	s.requireRecords()
}

func TestDeletionsBesideAMarkerWaitForTheirMerge(t *testing.T) {
	s := openAgingStore(t, vfstest.NewMemory(), Options{})
	for range 5 {
		s.flushRecord(10)
	}
	defer s.HoldDefragmenter(t)()
	s.compactHistory(3)
	lo := appendKey(nil, engine.Key, recordKey(3))
	require.NoError(t, s.rewrite(t.Context(), lo, *s.splitter.flushed.Load()))
	require.Equal(t, appendKey(nil, engine.Key, recordKey(1)), s.defragmenter.garbage.deleted.lo)
}

func TestFlushesWithoutRecordsAreJoined(t *testing.T) {
	s := openAgingStore(t, vfstest.NewMemory(), Options{})
	for n := range 3 * maxSurplus {
		b := s.NewBatch()
		b.Set(engine.Index, append([]byte{engine.Journal}, recordKey(n)...), nil)
		require.NoError(t, s.Commit(b))
		require.NoError(t, s.Flush())
		s.defragmenter.wg.Wait()
		require.LessOrEqual(t, s.countTables(), maxSurplus)
	}
}
