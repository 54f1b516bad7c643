package pebble

import (
	"context"
	"fmt"
	"strings"
	"sync"
	"sync/atomic"
	"syscall"
	"testing"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"github.com/cairn-kv/cairn/internal/storage/diskqueue"
	"github.com/cairn-kv/cairn/internal/storage/engine"
	"github.com/cairn-kv/cairn/internal/storage/vfs"
	"github.com/cairn-kv/cairn/internal/storage/vfs/vfstest"
)

// verifiedEngine is an engine whose owner notes the damage.
type verifiedEngine struct {
	*Engine
	t    *testing.T
	told atomic.Pointer[engine.Damage]
}

func openVerified(t *testing.T, fs vfs.FS) *verifiedEngine {
	e, err := Open(fs, "db", Options{})
	require.NoError(t, err)
	t.Cleanup(func() { require.NoError(t, e.Close()) })
	v := &verifiedEngine{Engine: e, t: t}
	e.Monitor().SetOwner(engine.Owner{Damaged: v.told.Store})
	return v
}

func (v *verifiedEngine) verify() error {
	return v.Verify(vfs.NewUncachedReader(v.t.Context(), nil))
}

// writeTable also deletes a range, and keeps an old value for a view. Each has its own block.
func (v *verifiedEngine) writeTable(s engine.Space) {
	for i := range 2 {
		b := v.NewBatch()
		b.Set(s, []byte("k"), fmt.Append(nil, "value ", i))
		b.DeleteRange(s, []byte("x"), []byte("y"))
		require.NoError(v.t, v.Commit(b))
		v.t.Cleanup(v.View().Release) // without it, a merge would replace the table
	}
	require.NoError(v.t, v.Flush())
}

func (v *verifiedEngine) file(part string) (path string) {
	names, err := v.fs.List("db")
	require.NoError(v.t, err)
	for _, name := range names {
		if strings.Contains(name, part) && !strings.HasPrefix(name, "marker") {
			path = max(path, "db/"+name)
		}
	}
	require.NotEmpty(v.t, path, part)
	return path
}

// flip inverts a byte of a file. It returns false behind the end.
func (v *verifiedEngine) flip(path string, at int64) bool {
	f, err := v.fs.OpenReadWrite(path, vfs.Unspecified)
	require.NoError(v.t, err)
	defer func() { require.NoError(v.t, f.Close()) }()
	b := []byte{0}
	if n, _ := f.ReadAt(b, at); n == 0 {
		return false
	}
	_, err = f.WriteAt([]byte{^b[0]}, at)
	require.NoError(v.t, err)
	return true
}

func TestVerifyFindsEachChangedByteThatTheCacheHides(t *testing.T) {
	fs := vfstest.NewMemory()
	v := openVerified(t, fs)
	v.writeTable(engine.Key)
	for _, restarted := range []bool{false, true} {
		if restarted { // the manifest is that of the last run
			require.NoError(t, v.Close())
			v = openVerified(t, fs)
		}
		require.NoError(t, v.Scan(engine.Key, nil, nil, func(_, _ []byte) bool { return true }))
		cached := v.db.Metrics().BlockCache.Count

		for _, part := range []string{".sst", manifestPrefix, optionsPrefix} {
			path := v.file(part)
			for at := int64(0); v.flip(path, at); at++ {
				err := v.verify()
				require.True(t, engine.IsDamage(err), "%s at %d: %v", path, at, err)
				require.ErrorContains(t, err, path)
				require.Same(t, err, v.told.Swap(nil))
				v.flip(path, at)
			}
			require.NoError(t, v.verify())
		}
		require.Equal(t, cached, v.db.Metrics().BlockCache.Count)
	}
}

func TestTheCacheKeepsTheLastSoundCopy(t *testing.T) {
	v := openVerified(t, vfstest.NewMemory())
	v.writeTable(engine.Key)
	for _, damaged := range []bool{false, true} {
		require.Equal(t, damaged, engine.IsDamage(v.verify()))
		value, _, err := v.Get(engine.Key, []byte("k"))
		require.NoError(t, err)
		require.Equal(t, "value 1", string(value))
		v.flip(v.file(".sst"), 10)
	}
}

func TestVerifyFindsAMissingFile(t *testing.T) {
	for _, part := range []string{".sst", manifestPrefix, optionsPrefix} {
		fs := vfstest.NewFaults(vfstest.NewMemory(), 1)
		v := openVerified(t, fs)
		v.writeTable(engine.Key)
		fs.Add(vfstest.Rule{Op: vfstest.OpOpen, Path: part, Err: syscall.ENOENT})
		require.True(t, engine.IsDamage(v.verify()), part)
	}
}

func TestADamagedIndexFailsNoVerification(t *testing.T) {
	v := openVerified(t, vfstest.NewMemory())
	v.writeTable(engine.Index)
	v.flip(v.file(".sst"), 10)
	require.NoError(t, v.verify())
	require.NoError(t, v.told.Swap(nil).Drop())
	require.NoError(t, v.verify())
	require.Nil(t, v.told.Load())
}

func TestVerifyBlamesAFileOnlyForItsOwnLastingFault(t *testing.T) {
	for _, c := range []struct {
		rule          vfstest.Rule
		fails, damage bool
	}{
		{vfstest.Rule{Op: vfstest.OpRead, Err: syscall.EIO, Times: 1}, false, false},
		{vfstest.Rule{Op: vfstest.OpRead, Err: syscall.EIO}, true, true},
		{vfstest.Rule{Op: vfstest.OpOpen, Err: syscall.EMFILE}, true, false},
	} {
		c.rule.Path = manifestPrefix // pebble does not read it meanwhile
		fs := vfstest.NewFaults(vfstest.NewMemory(), 1)
		v := openVerified(t, fs)
		v.writeTable(engine.Key)
		fs.Add(c.rule)
		err := v.verify()
		require.Equal(t, c.fails, err != nil, err)
		require.Equal(t, c.damage, v.told.Load() != nil, err)
	}

	v := openVerified(t, vfstest.NewMemory())
	ctx, cancel := context.WithCancel(t.Context())
	cancel()
	require.Equal(t, context.Canceled, v.Verify(vfs.NewUncachedReader(ctx, nil)))
	require.Nil(t, v.told.Load())
}

func TestVerifyAccusesNoEngineThatReplacesItsFiles(t *testing.T) {
	v := openVerified(t, vfstest.NewMemory())
	var done atomic.Bool
	var verifying sync.WaitGroup
	defer verifying.Wait()
	defer done.Store(true)
	verifying.Go(func() {
		for !done.Load() && assert.NoError(t, v.verify()) {
		}
	})
	for i := range 100 {
		b := v.NewBatch()
		b.Set(engine.Key, fmt.Append(nil, i%3), nil)
		b.Delete(engine.Key, fmt.Append(nil, (i+1)%3))
		require.NoError(t, v.Commit(b))
		require.NoError(t, v.Defragment(t.Context()))
	}
}

func TestAFileThatVerifyHasOpenIsRemovedLater(t *testing.T) {
	v := openVerified(t, vfstest.NewMemory())
	const path = "db/obsolete"
	require.NoError(t, vfs.WriteFile(v.fs, path, nil))
	fault, err := v.lastingFault(vfs.NewUncachedReader(t.Context(), nil), path,
		func(*vfs.UncachedFile) error { return v.opts.FS.Remove(path) })
	require.NoError(t, fault)
	require.NoError(t, err)
	_, err = v.fs.Stat(path)
	require.True(t, vfs.IsNotExist(err), err)
}

// verifyWhileReplacing calls replace before the first read of a file, and then damages that file.
func (v *verifiedEngine) verifyWhileReplacing(path string, replace func()) error {
	replaced := false
	err := v.Verify(vfs.NewUncachedReader(v.t.Context(), func() diskqueue.Debt {
		if v.catalog.changePins(path, func(*pins) {}).count > 0 && !replaced {
			replaced = true
			replace()
			require.True(v.t, v.flip(path, 10))
		}
		return 0
	}))
	require.True(v.t, replaced)
	return err
}

func TestAFaultInAReplacedTableIsNoDamage(t *testing.T) {
	v := openVerified(t, vfstest.NewMemory())
	overwrite := func() {
		b := v.NewBatch()
		b.Set(engine.Key, []byte("k"), nil)
		require.NoError(t, v.Commit(b))
		require.NoError(t, v.Flush())
	}
	overwrite()
	require.NoError(t, v.verifyWhileReplacing(v.file(".sst"), func() {
		overwrite()
		require.NoError(t, v.compact(t.Context(), allKeys.lo, allKeys.hi))
	}))
	require.Nil(t, v.told.Load())
}

func TestAFaultInAReplacedManifestIsNoDamage(t *testing.T) {
	v := openVerified(t, vfstest.NewMemory())
	require.NoError(t, v.verifyWhileReplacing(v.file(manifestPrefix), func() {
		next, err := v.opts.FS.Create("db/"+manifestPrefix+"999999", vfs.Unspecified)
		require.NoError(t, err)
		require.NoError(t, next.Close())
	}))
	require.Nil(t, v.told.Load())
}
