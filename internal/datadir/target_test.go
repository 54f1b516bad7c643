//go:build unix

package datadir

import (
	"io"
	"os"
	"path/filepath"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/cairn-kv/cairn/internal/storage/vfs"
	"github.com/cairn-kv/cairn/internal/storage/vfs/vfstest"
)

// These tests use the real file system, because only there a directory has a lock.

func restoreInto(t *testing.T, to Dir) error {
	r := restoration(newMembers("a")...)
	r.File = etcd34
	_, err := to.Restore(t.Context(), r)
	return err
}

// eachWriter runs a test for each command that makes a member in a target directory.
func eachWriter(t *testing.T, test func(t *testing.T, write func(to Dir) error)) {
	writers := map[string]func(t *testing.T, from, to Dir) error{
		"restore": func(t *testing.T, _, to Dir) error { return restoreInto(t, to) },
		"backup":  func(_ *testing.T, from, to Dir) error { return Backup(from, to) },
		"export": func(t *testing.T, from, to Dir) error {
			o := Export{To: to.Path, Version: "3.7", Log: smallLog.Log}
			_, err := from.Export(t.Context(), o)
			return err
		},
	}
	for name, write := range writers {
		t.Run(name, func(t *testing.T) {
			source := t.TempDir()
			require.NoError(t, restoreInto(t, Dir{Path: source}))
			test(t, func(to Dir) error { return write(t, Dir{FS: to.FS, Path: source}, to) })
		})
	}
}

// A member that waits for its cluster scans its directory again and again. If it sees a staging
// directory, even for a moment, it gives up its lock and exits.
func TestARefusedWriterMakesNothingBesideAWaitingMember(t *testing.T) {
	for name, existing := range map[string]string{"empty": ".", "with member": "member"} {
		t.Run(name, func(t *testing.T) {
			eachWriter(t, func(t *testing.T, write func(Dir) error) {
				fs := vfstest.NewFaults(vfs.OS(), 1)
				to := Dir{FS: fs, Path: t.TempDir()}
				require.NoError(t, os.MkdirAll(filepath.Join(to.Path, existing), vfs.DirMode))
				lock, err := to.Reserve()
				require.NoError(t, err)

				err = write(to)
				require.ErrorIs(t, err, errInUse)
				require.ErrorContains(t, err, "choose another directory")
				require.Zero(t, fs.Count(vfstest.OpMkdir), "directories that the writer has made")

				require.NoError(t, lock.Close())
				require.NoError(t, write(to))
				require.NotZero(t, fs.Count(vfstest.OpMkdir))
				lock, err = to.Reserve()
				require.NoError(t, err, "the writer has released its lock")
				require.NoError(t, lock.Close())
			})
		})
	}
}

// racingFS lets another process act once, just before a writer locks its target.
type racingFS struct {
	vfs.FS
	target string
	other  func()
}

func (r *racingFS) OpenDir(name string) (vfs.File, error) {
	if other := r.other; name == r.target && other != nil {
		r.other = nil
		other()
	}
	return r.FS.OpenDir(name)
}

func TestARefusedWriterKeepsTheDirectoryThatAnotherProcessHasLocked(t *testing.T) {
	eachWriter(t, func(t *testing.T, write func(Dir) error) {
		target := filepath.Join(t.TempDir(), "new")
		var lock io.Closer
		fs := &racingFS{FS: vfs.OS(), target: target, other: func() {
			var err error
			lock, err = Dir{Path: target}.Reserve()
			require.NoError(t, err)
		}}
		require.ErrorIs(t, write(Dir{FS: fs, Path: target}), errInUse)
		require.DirExists(t, target)
		require.NoError(t, lock.Close())
	})
}

func TestAWriterKeepsTheMemberThatAnotherProcessHasJustMade(t *testing.T) {
	eachWriter(t, func(t *testing.T, write func(Dir) error) {
		target := filepath.Join(t.TempDir(), "new")
		var before []string
		fs := &racingFS{FS: vfs.OS(), target: target, other: func() {
			require.NoError(t, restoreInto(t, Dir{Path: target}))
			before = everything(t, vfs.OS(), target)
		}}
		require.Error(t, write(Dir{FS: fs, Path: target}))
		require.ElementsMatch(t, before, everything(t, vfs.OS(), target))
	})
}

func TestAWriterThatComesTooLateReleasesItsLock(t *testing.T) {
	eachWriter(t, func(t *testing.T, write func(Dir) error) {
		to := Dir{Path: t.TempDir()}
		fs := &racingFS{FS: vfs.OS(), target: to.Path, other: func() {
			require.NoError(t, restoreInto(t, to))
		}}
		require.Error(t, write(Dir{FS: fs, Path: to.Path}))
		lock, err := to.Reserve()
		require.NoError(t, err)
		require.NoError(t, lock.Close())
	})
}

// watchedFS calls a function before each rename.
type watchedFS struct {
	vfs.FS
	beforeRename func(from string)
}

func (w watchedFS) Rename(from, to string) error {
	w.beforeRename(from)
	return w.FS.Rename(from, to)
}

func TestAWriterHoldsItsLockUntilTheMemberHasItsName(t *testing.T) {
	eachWriter(t, func(t *testing.T, write func(Dir) error) {
		target := t.TempDir()
		var refusal error
		fs := watchedFS{FS: vfs.OS(), beforeRename: func(from string) {
			if filepath.Dir(from) == target {
				var lock io.Closer
				lock, refusal = Dir{Path: target}.Reserve()
				release(&lock)
			}
		}}
		require.NoError(t, write(Dir{FS: fs, Path: target}))
		require.ErrorIs(t, refusal, errInUse)
	})
}

func TestAWriterThatCannotLockLeavesNoDirectory(t *testing.T) {
	eachWriter(t, func(t *testing.T, write func(Dir) error) {
		parent := t.TempDir()
		fs := vfstest.NewFaults(vfs.OS(), 1)
		fs.Add(vfstest.Rule{Op: vfstest.OpMkdir, Path: "inner-dir", Err: os.ErrPermission})
		to := Dir{FS: fs, Path: filepath.Join(parent, "outer-dir", "inner-dir")}
		require.ErrorIs(t, write(to), os.ErrPermission)
		require.NoDirExists(t, filepath.Dir(to.Path))
	})
}

// With a directory member/, which may be a volume, the copy is made inside of it.
func TestABackupUsesTheDirectoryAsItIsUnderTheLock(t *testing.T) {
	source, target := t.TempDir(), t.TempDir()
	require.NoError(t, restoreInto(t, Dir{Path: source}))
	fs := &racingFS{FS: vfs.OS(), target: target, other: func() {
		require.NoError(t, os.Mkdir(filepath.Join(target, "member"), vfs.DirMode))
	}}
	require.NoError(t, Backup(Dir{FS: fs, Path: source}, Dir{Path: target}))
	made, err := Dir{Path: target}.Scan()
	require.NoError(t, err)
	require.True(t, made.HasMember)
}

// All files of a data directory are below its cleaned path, so the lock must be there, too.
func TestAWriterAcceptsATargetWithTwoDots(t *testing.T) {
	eachWriter(t, func(t *testing.T, write func(Dir) error) {
		parent := t.TempDir()
		require.NoError(t, write(Dir{Path: parent + "/missing/../new"}))
		require.NotEmpty(t, everything(t, vfs.OS(), filepath.Join(parent, "new")))
	})
}
