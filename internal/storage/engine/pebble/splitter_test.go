package pebble

import (
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/cairn-kv/cairn/internal/storage/engine"
	"github.com/cairn-kv/cairn/internal/storage/vfs/vfstest"
)

func TestNewRecordsGetTablesOfTheirOwn(t *testing.T) {
	fs := vfstest.NewMemory()
	e, err := Open(fs, "/db", Options{})
	require.NoError(t, err)
	defer func() { require.NoError(t, e.Close()) }()
	e.defragmenter.stop() // the tables stay in level 0
	flush := func(deleted, first, last string) {
		b := e.NewBatch()
		b.Delete(engine.Key, []byte(deleted))
		b.Set(engine.Key, []byte(first), nil)
		b.Set(engine.Key, []byte(last), nil)
		b.Set(engine.Meta, []byte(last), nil)
		b.Set(engine.Index, []byte(last), nil)
		require.NoError(t, e.Commit(b))
		require.NoError(t, e.Flush())
	}
	flush("a", "b", "c")
	flush("c", "d", "e")
	require.NoError(t, e.Close())
	e, err = Open(fs, "/db", Options{})
	require.NoError(t, err)
	e.defragmenter.stop()
	flush("d", "f", "g")

	levels, err := e.db.SSTables()
	require.NoError(t, err)
	var got []string
	for _, level := range levels {
		for _, table := range level {
			lo, hi := table.Smallest.UserKey, table.Largest.UserKey
			got = append(got, engine.Space(lo[0]).String()+" "+string(lo[1:])+"-"+string(hi[1:]))
		}
	}
	require.ElementsMatch(t, []string{"key a-c", "meta c-c", "index c-c",
		"key c-c", "key d-e", "meta e-e", "index e-e",
		"key d-d", "key f-g", "meta g-g", "index g-g"}, got)
}
