package mvcc

import (
	"hash/crc32"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/cairn-kv/cairn/internal/storage/engine"
	"github.com/cairn-kv/cairn/internal/storage/engine/mem"
	"github.com/cairn-kv/cairn/internal/wire"
)

// TestHashVectors checks hashes that etcd has computed (v3-grpc.md section 16.6).
func TestHashVectors(t *testing.T) {
	eng := mem.New()
	s, err := Open(eng, nil)
	require.NoError(t, err)
	tx := func(f func(b engine.Batch)) {
		b := eng.NewBatch()
		f(b)
		s.End()
		require.NoError(t, eng.Commit(b))
	}
	check := func(rev int64, want uint32, compacted int64) {
		t.Helper()
		view := eng.View()
		defer view.Release()
		v := s.View()
		require.Equal(t, compacted, v.CompactRev())
		got, err := v.HashKV(view, rev, v.CompactRev())
		require.NoError(t, err)
		require.Equal(t, want, got)
	}
	compact := func(rev int64) {
		tx(func(b engine.Batch) { require.NoError(t, s.Compact(b, rev)) })
		for done := false; !done; {
			b := eng.NewBatch()
			_, done, err = s.Step(b, 1)
			require.NoError(t, err)
			require.NoError(t, eng.Commit(b))
		}
	}
	check(1, 1084519789, -1)
	tx(func(b engine.Batch) { s.Put(b, []byte("a"), []byte("b"), 0) })
	check(2, 3628877040, -1)
	tx(func(b engine.Batch) { s.Put(b, []byte("a"), []byte("c"), 0) })
	check(3, 2695939337, -1)
	tx(func(b engine.Batch) { s.Delete(b, wire.One("a")) })
	check(4, 849889012, -1)
	tx(func(b engine.Batch) { s.Put(b, []byte("x"), nil, 0) })
	check(5, 1320377550, -1)
	compact(4)
	check(5, 318548823, 4)
	tx(func(b engine.Batch) { s.Put(b, []byte("x"), []byte("y"), 0) })
	check(6, 1616350342, 4)
	compact(5)
	check(6, 244783480, 5)
}

// compat/mixed compares these rules with a real etcd.
func TestOnlyEtcdsHashHasTheNewestRaise(t *testing.T) {
	eng := mem.New()
	s, err := Open(eng, nil)
	require.NoError(t, err)
	tx := func(f func(b engine.Batch)) {
		b := eng.NewBatch()
		f(b)
		s.End()
		require.NoError(t, eng.Commit(b))
	}
	hashOf := func(revs ...int64) uint32 {
		sum := crc32.Checksum([]byte(engine.Key.Bucket()), castagnoli)
		for _, rev := range revs {
			require.NoError(t, eng.Scan(engine.Key, revisionKey(rev), revisionKey(rev+1),
				func(key, value []byte) bool {
					sum = addRecord(sum, key, value)
					return true
				}))
		}
		return sum
	}
	check := func(want uint32) {
		t.Helper()
		view := eng.View()
		defer view.Release()
		got, err := s.View().Hash(view, 0, s.View().CompactRev(), nil)
		require.NoError(t, err)
		require.Equal(t, want, got)
	}
	tx(func(b engine.Batch) { s.Put(b, []byte("a"), []byte("b"), 0) })
	tx(func(b engine.Batch) { require.NoError(t, s.Raise(b, 10)) })
	check(hashOf(2, 12))
	tx(func(b engine.Batch) { require.NoError(t, s.Raise(b, 10)) })
	tx(func(b engine.Batch) { s.Put(b, []byte("c"), []byte("d"), 0) })
	check(hashOf(2, 22, 23))

	// Without a key, the record of the raise still counts.
	tx(func(b engine.Batch) { s.Delete(b, wire.ParseRange([]byte("a"), []byte("z"))) })
	check(hashOf(22, 23, 24))
}

// A compaction keeps a tombstone at its own revision, and removes the earlier ones.
func TestTheTallyHasWhatACompactionLeaves(t *testing.T) {
	eng := mem.New()
	s, err := Open(eng, nil)
	require.NoError(t, err)
	tx := func(f func(b engine.Batch)) {
		b := eng.NewBatch()
		f(b)
		s.End()
		require.NoError(t, eng.Commit(b))
	}
	for _, key := range []string{"lives", "lives", "early", "last"} {
		tx(func(b engine.Batch) { s.Put(b, []byte(key), []byte("v"), 0) })
	}
	tx(func(b engine.Batch) { s.Delete(b, wire.One("early")) })
	tx(func(b engine.Batch) { s.Delete(b, wire.One("last")) })

	var counted, left engine.Tally
	records, rev := eng.View(), s.View().Rev()
	defer records.Release()
	_, err = s.View().Hash(records, rev, -1, &counted)
	require.NoError(t, err)

	tx(func(b engine.Batch) { require.NoError(t, s.Compact(b, rev)) })
	for done := false; !done; {
		b := eng.NewBatch()
		_, done, err = s.Step(b, 1)
		require.NoError(t, err)
		require.NoError(t, eng.Commit(b))
	}
	require.NoError(t, eng.Scan(engine.Key, nil, nil, func(key, value []byte) bool {
		left.Add(key, value, true)
		return true
	}))
	require.EqualValues(t, 2, left.Parts[0].Records)
	require.Equal(t, left, counted)
}
