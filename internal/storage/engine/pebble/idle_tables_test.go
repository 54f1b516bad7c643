package pebble

import (
	"errors"
	"testing"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"github.com/cairn-kv/cairn/internal/storage/vfs"
	"github.com/cairn-kv/cairn/internal/storage/vfs/vfstest"
	"github.com/cairn-kv/cairn/test/testtime"
)

func countOpenFiles(e *Engine) (n int) {
	for range e.files.all.Range {
		n++
	}
	return n
}

func TestATableStaysOpenForTheNextRead(t *testing.T) {
	e := openVerified(t, vfstest.NewMemory()).Engine
	writePods(t, e, 0, 20)
	require.NoError(t, e.Flush())

	requirePods(t, e, 3)
	require.Len(t, e.catalog.idle.tables, 1)
	first := e.catalog.idle.tables[0]
	requirePods(t, e, 15)
	require.Len(t, e.catalog.idle.tables, 1)
	require.Same(t, first, e.catalog.idle.tables[0])

	require.NoError(t, e.Close())
	require.Empty(t, e.catalog.idle.tables)
}

func TestOnlyTheLastUsedTablesStayOpen(t *testing.T) {
	e := openVerified(t, vfstest.NewMemory()).Engine
	e.catalog.idle.most = 2
	for i := range 3 {
		writePods(t, e, i, i+1)
		require.NoError(t, e.Flush())
	}
	e.SettledSize(t)
	requirePods(t, e, 0, 1)
	require.Len(t, e.catalog.idle.tables, 2)
	open, first := countOpenFiles(e), e.catalog.idle.tables[0]

	requirePods(t, e, 0)
	requirePods(t, e, 2)
	require.Len(t, e.catalog.idle.tables, 2)
	require.Same(t, first, e.catalog.idle.tables[0])
	require.Equal(t, open, countOpenFiles(e))
}

// Windows removes no open file, and other systems would keep its space.
func TestTheRemovalOfAFileClosesItsIdleTables(t *testing.T) {
	fs := &removalFS{FS: vfstest.NewMemory()}
	v := openVerified(t, fs)
	writePods(t, v.Engine, 0, 3)
	require.NoError(t, v.Flush())
	table := v.file(".sst")
	require.NoError(t, v.Records(1, recordKey, func([]byte) bool {
		requirePods(t, v.Engine, 0) // two reads at once leave two tables
		return true
	}))
	require.Len(t, v.catalog.idle.tables, 2)
	idle := append([]*openTable(nil), v.catalog.idle.tables...)

	fs.around.Store(new(func(path string, remove func()) {
		if path == table {
			for _, closed := range idle {
				_, err := closed.file.ReadAt(make([]byte, 1), 0)
				assert.Error(t, err)
			}
		}
		remove()
	}))
	replaceTables(t, v.Engine)
	testtime.Until(t, "the removal", func() bool {
		_, err := fs.Stat(table)
		return vfs.IsNotExist(err)
	})
	require.Nil(t, v.catalog.idle.take(table))
}

func TestIdleTablesCountAsOpenFiles(t *testing.T) {
	for _, files := range []int{10, 64, 1024, 16_384} {
		o := Options{OpenFiles: files}.withDefaults()
		require.Equal(t, files, pebbleOptions(nil, o, nil).MaxOpenFiles+o.idleFiles())
		require.LessOrEqual(t, o.idleFiles(), mostIdleFiles)
	}
}

// After a final failure, Close does not wait for reads. A member then starts again in its process.
func TestAReadThatOutlastsCloseLeavesNothingOpen(t *testing.T) {
	e := openVerified(t, vfstest.NewMemory()).Engine
	writePods(t, e, 0, 20)
	require.NoError(t, e.Flush())
	requirePods(t, e, 0)
	e.fail.note(errors.New("broken"), true)

	key := func(i int) []byte { return recordKey(19 * i) } // in two blocks
	require.NoError(t, e.Records(2, key, func([]byte) bool {
		_ = e.Close() // it reports the failure
		return true
	}))
	require.Zero(t, countOpenFiles(e))
}

// The fault may be that of the open file, so the next read must open it anew.
func TestATableIsClosedAfterAnUnsoundRead(t *testing.T) {
	v := openVerified(t, vfstest.NewMemory())
	writePods(t, v.Engine, 0, 1)
	require.NoError(t, v.Flush())
	v.SettledSize(t)
	open := countOpenFiles(v.Engine)

	requirePods(t, v.Engine, 0)
	require.Panics(t, func() {
		v.recordsUncached(1, recordKey, func([]byte) bool { panic("a defect") })
	})
	require.Equal(t, open, countOpenFiles(v.Engine), "after a panic")

	requirePods(t, v.Engine, 0)
	require.True(t, v.flip(v.file(".sst"), 100))
	require.Zero(t, v.recordsUncached(1, recordKey, nil))
	require.Equal(t, open, countOpenFiles(v.Engine), "after damage")
}

func TestATableWithUnsoundPropertiesIsClosedAndRemembered(t *testing.T) {
	v := openVerified(t, vfstest.NewMemory())
	writePods(t, v.Engine, 0, 1)
	require.NoError(t, v.Flush())
	v.SettledSize(t)
	open, path := countOpenFiles(v.Engine), v.file(".sst")
	table, err := v.openTable(path)
	require.NoError(t, err)
	layout, err := table.reader.Layout()
	table.close()
	require.NoError(t, err)
	properties := int64(layout.Properties.Offset)
	require.True(t, v.flip(path, properties))

	require.Zero(t, v.recordsUncached(1, recordKey, nil))
	require.Equal(t, open, countOpenFiles(v.Engine))
	_, known := v.badBlocks.known.Load(blockPlace{path, properties})
	require.True(t, known, "the iterator must not search the block for a flipped bit again")
}
