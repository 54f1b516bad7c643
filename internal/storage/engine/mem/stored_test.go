package mem_test

import (
	"math/rand/v2"
	"syscall"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/cairn-kv/cairn/internal/storage/engine"
	"github.com/cairn-kv/cairn/internal/storage/engine/mem"
	"github.com/cairn-kv/cairn/internal/storage/vfs"
	"github.com/cairn-kv/cairn/internal/storage/vfs/vfstest"
)

const dir = "db"

type storedHarness struct{ disk *vfstest.Memory }

func (h *storedHarness) Open(t *testing.T) engine.Engine {
	e, err := mem.Open(h.disk, dir)
	require.NoError(t, err)
	return e
}

func (h *storedHarness) Crash(t *testing.T, e engine.Engine, seed uint64) engine.Engine {
	rng := rand.New(rand.NewPCG(seed, 0))
	m := e.(*mem.Engine)
	if rng.IntN(2) == 0 {
		require.NoError(t, m.FlushPart(rng.IntN(m.Unflushed()+2)))
	}
	h.disk = h.disk.Crash(seed, vfstest.Loss{KeepPercent: rng.IntN(100), TornPercent: 20})
	return h.Open(t)
}

func put(t *testing.T, e *mem.Engine, key, value string) {
	b := e.NewBatch()
	b.Set(engine.Key, []byte(key), []byte(value))
	require.NoError(t, e.Commit(b))
}

// A flush that a crash or an error interrupts leaves the content of the one before.
func TestFlushIsWholeOrNot(t *testing.T) {
	ops := []vfstest.Op{vfstest.OpCreate, vfstest.OpWrite, vfstest.OpSync, vfstest.OpRename,
		vfstest.OpSyncDir}
	for _, op := range ops {
		for seed := range uint64(10) {
			disk := vfstest.NewMemory()
			faults := vfstest.NewFaults(disk, seed)
			e, err := mem.Open(faults, dir)
			require.NoError(t, err)
			put(t, e, "k", "old")
			require.NoError(t, e.Flush())
			put(t, e, "k", "new")
			faults.Add(vfstest.Rule{Op: op, Err: syscall.EIO, Partial: true})
			require.ErrorIs(t, e.Flush(), syscall.EIO)
			e, err = mem.Open(disk.Crash(seed, vfstest.Loss{KeepPercent: 50, TornPercent: 20}), dir)
			require.NoError(t, err)
			v, _, err := e.Get(engine.Key, []byte("k"))
			require.NoError(t, err)
			require.Contains(t, []string{"old", "new"}, string(v))
		}
	}
}

// A changed bit anywhere is noticed.
func TestDamageIsNoticed(t *testing.T) {
	disk := vfstest.NewMemory()
	e, err := mem.Open(disk, dir)
	require.NoError(t, err)
	put(t, e, "k", "v")
	require.NoError(t, e.Flush())
	data, err := vfs.ReadFile(disk, "db/content", 1000)
	require.NoError(t, err)
	for i := range data {
		damaged := append([]byte(nil), data...)
		damaged[i] ^= 4
		require.NoError(t, vfs.WriteFile(disk, "db/content", damaged))
		_, err := mem.Open(disk, dir)
		require.ErrorIs(t, err, mem.ErrDamaged)
	}
}
