package vfs

import (
	"os"
	"path/filepath"
	"strings"
	"syscall"
	"testing"

	"github.com/stretchr/testify/require"
)

const someMounts = "overlay / overlay rw 0 0\n" +
	"/dev/sdb /data/member2 ext4 rw 0 0\n" +
	"/dev/sdc /my\\040data/member/wal xfs rw 0 0\n"

func TestMountTable(t *testing.T) {
	for dir, want := range map[string]string{
		"/data/member":        "",
		"/data/member2":       "/data/member2",
		"/my data/member":     "/my data/member/wal",
		"/my data/member/wal": "/my data/member/wal",
		"/data/member2/wal":   "",
	} {
		require.Equal(t, want, mountIn(someMounts, dir), dir)
	}
}

func FuzzMountTable(f *testing.F) {
	f.Add(someMounts, "/my data")
	f.Fuzz(func(t *testing.T, table, dir string) {
		if point := mountIn(table, dir); point != "" {
			require.True(t, strings.HasPrefix(point+"/", dir+"/"))
		}
	})
}

func TestPlaceOfALink(t *testing.T) {
	dir := t.TempDir()
	link := filepath.Join(dir, "link")
	require.NoError(t, os.Symlink("nowhere", link))
	require.Equal(t, Place{Link: "nowhere"}, PlaceOf(OS(), link+"/"))
	require.False(t, PlaceOf(OS(), filepath.Join(dir, "missing")).Pinned())
}

func TestOnlyAHeldLockIsLocked(t *testing.T) {
	name := filepath.Join(t.TempDir(), "LOCK")
	lock, err := OS().Lock(name)
	require.NoError(t, err)
	_, err = OS().Lock(name)
	require.True(t, IsLocked(err), err)
	require.NoError(t, lock.Close())

	require.True(t, IsLocked(syscall.EACCES))
	for _, errno := range []error{syscall.EACCES, syscall.EROFS, syscall.EPERM, syscall.ENOSPC} {
		require.False(t, IsLocked(&os.PathError{Op: "open", Path: name, Err: errno}), errno)
	}
	require.False(t, IsLocked(syscall.ENOLCK))
}
