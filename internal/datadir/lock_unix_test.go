//go:build unix

package datadir

import (
	"os"
	"path/filepath"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/cairn-kv/cairn/internal/storage/vfs"
	"github.com/cairn-kv/cairn/internal/storage/vfs/vfstest"
)

// A member that waits for its cluster scans its directory again and again. If it sees the staging
// directory of a restore, even for a moment, it gives up its lock and exits.
func TestARefusedRestoreMakesNothingBesideAWaitingMember(t *testing.T) {
	for name, existing := range map[string]string{"empty": ".", "with member": "member"} {
		t.Run(name, func(t *testing.T) {
			fs := vfstest.NewFaults(vfs.OS(), 1)
			d := Dir{FS: fs, Path: t.TempDir()}
			require.NoError(t, os.MkdirAll(filepath.Join(d.Path, existing), vfs.DirMode))
			r := restoration(newMembers("a")...)
			r.File = etcd34
			lock, err := d.Reserve()
			require.NoError(t, err)

			_, err = d.Restore(t.Context(), r)
			require.ErrorIs(t, err, errInUse)
			require.Zero(t, fs.Count(vfstest.OpMkdir), "directories that the restore has made")

			require.NoError(t, lock.Close())
			_, err = d.Restore(t.Context(), r)
			require.NoError(t, err)
			require.NotZero(t, fs.Count(vfstest.OpMkdir))
		})
	}
}
