package pebble

import (
	"bytes"
	"fmt"
	"sync/atomic"
	"syscall"
	"testing"

	"github.com/stretchr/testify/require"
	"google.golang.org/grpc/codes"
	"google.golang.org/grpc/status"

	"github.com/cairn-kv/cairn/internal/storage/engine"
	"github.com/cairn-kv/cairn/internal/storage/vfs"
	"github.com/cairn-kv/cairn/internal/storage/vfs/vfstest"
)

// withBadBlock returns an engine with a damaged pair "k" in one space, and a sound one in others.
func withBadBlock(t *testing.T, bad engine.Space, deleted bool) *Engine {
	fs := vfstest.NewMemory()
	e, err := Open(fs, "db", Options{})
	require.NoError(t, err)
	b := e.NewBatch()
	for _, s := range []engine.Space{engine.Key, engine.Meta, engine.Index} {
		b.Set(s, []byte("a"), nil)
		b.Set(s, []byte("k"), []byte("value of "+s.String()))
	}
	require.NoError(t, e.Commit(b))
	require.NoError(t, e.Flush())
	if deleted {
		b = e.NewBatch()
		b.DeleteRange(bad, []byte("b"), nil)
		require.NoError(t, e.Commit(b))
		require.NoError(t, e.Flush())
	}
	require.NoError(t, e.Check())
	require.NoError(t, e.Close())
	names, err := fs.List("db")
	require.NoError(t, err)
	for _, name := range names {
		data, err := vfs.ReadFile(fs, "db/"+name, 1<<20)
		require.NoError(t, err)
		if at := bytes.Index(data, []byte("value of "+bad.String())); at >= 0 {
			data[at] ^= 3
			require.NoError(t, vfs.WriteFile(fs, "db/"+name, data))
		}
	}
	e, err = Open(fs, "db", Options{ReadOnly: deleted})
	require.NoError(t, err)
	t.Cleanup(func() { require.NoError(t, e.Close()) })
	return e
}

func TestDamageReachesReaderAndOwner(t *testing.T) {
	e := withBadBlock(t, engine.Key, false)
	_, _, err := e.Record([]byte("k"))
	require.Equal(t, codes.DataLoss, status.Code(err))
	require.ErrorContains(t, err, ".sst")
	require.NotContains(t, status.Convert(err).Message(), ".sst")
	require.Equal(t, 1, e.badBlocks.count, "pebble's text names the block")
	var told atomic.Pointer[engine.Damage]
	e.Monitor().SetOwner(engine.Owner{Damaged: told.Store})
	require.Nil(t, told.Swap(nil).Drop)
	require.True(t, engine.IsDamage(e.Scan(engine.Key, nil, nil, nil)))
	require.NotNil(t, told.Load())
}

func TestADamagedIndexIsDropped(t *testing.T) {
	e := withBadBlock(t, engine.Index, false)
	var d *engine.Damage
	require.ErrorAs(t, e.Check(), &d)
	require.NoError(t, d.Drop())
	require.NoError(t, e.Defragment(t.Context()))
	require.NoError(t, e.Check())
	_, ok, err := e.Get(engine.Meta, []byte("k"))
	require.NoError(t, err)
	require.True(t, ok)
}

func TestCheckReadsDeletedPairs(t *testing.T) {
	e := withBadBlock(t, engine.Meta, true)
	require.True(t, engine.IsDamage(e.Check()))
}

func TestAnEngineWithAnOwnerOutlastsAFullDisk(t *testing.T) {
	for _, file := range []string{".sst", "MANIFEST", "temporary"} {
		t.Run(file, func(t *testing.T) {
			fs := vfstest.NewFaults(vfstest.NewMemory(), 1)
			e, err := Open(fs, "db", Options{MemTableSize: 256 << 10})
			require.NoError(t, err)
			var waited atomic.Bool
			e.Monitor().SetOwner(engine.Owner{AwaitSpace: func() bool {
				waited.Store(true)
				fs.Clear()
				return true
			}})
			fs.Add(vfstest.Rule{Op: vfstest.OpWrite, Path: file, Err: syscall.ENOSPC,
				Partial: true})
			const pairs = 10
			for i := range pairs {
				b := e.NewBatch()
				b.SetAll(engine.Key, func(yield func(k, v []byte) bool) {
					yield(fmt.Append(nil, i), make([]byte, i*10_000))
				})
				require.NoError(t, e.Commit(b))
				_ = e.Flush() // it fails while the disk is full
			}
			require.True(t, waited.Load())
			require.NoError(t, e.Flush())
			require.NoError(t, e.Close())
			e, err = Open(fs, "db", Options{})
			require.NoError(t, err)
			n := 0
			count := func(_, _ []byte) bool { n++; return true }
			require.NoError(t, e.Scan(engine.Key, nil, nil, count))
			require.Equal(t, pairs, n)
			require.NoError(t, e.Close())
		})
	}
}
