package datadir

import (
	"os"
	"path/filepath"
	"slices"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/cairn-kv/cairn/internal/state/notes"
	"github.com/cairn-kv/cairn/internal/storage/vfs"
	"github.com/cairn-kv/cairn/internal/storage/vfs/vfstest"
)

func TestNotesFile(t *testing.T) {
	fixture, err := os.ReadFile("testdata/notes-1")
	require.NoError(t, err)
	d := Dir{FS: vfstest.NewMemory(), Path: "/data"}
	require.NoError(t, d.now().Create())
	got, err := d.Notes(7)
	require.NoError(t, err)
	require.Zero(t, got, "there is no file")

	want := notes.Notes{Revisions: []notes.Revision{{Revision: 5, AgeMillis: 61_000}},
		RaisedNoSpace: true}
	require.NoError(t, d.SaveNotes(7, want))
	path := filepath.Join(d.now().Home, notesFile)
	b, err := vfs.ReadFile(d.FS, path, maxSummed)
	require.NoError(t, err)
	require.Equal(t, string(fixture), string(b))
	got, err = d.Notes(7)
	require.NoError(t, err)
	require.Equal(t, want, got)
	got, err = d.Notes(8)
	require.NoError(t, err)
	require.Zero(t, got, "of another cluster")

	// A wrong number would compact too much.
	for i := range fixture {
		damaged := slices.Clone(fixture)
		damaged[i] ^= 1
		require.NoError(t, vfs.WriteFile(d.FS, path, damaged))
		got, err = d.Notes(7)
		require.ErrorContains(t, err, "damaged", "byte %d", i)
		require.Zero(t, got)
	}
}

func TestNotesWithTheLimitOfTheIndex(t *testing.T) {
	fixture, err := os.ReadFile("testdata/notes-1-index")
	require.NoError(t, err)
	d := Dir{FS: vfstest.NewMemory(), Path: "/data"}
	require.NoError(t, d.now().Create())
	require.NoError(t, vfs.WriteFile(d.FS, filepath.Join(d.now().Home, notesFile), fixture))

	got, err := d.Notes(7)
	require.NoError(t, err)
	require.Equal(t, notes.Notes{RaisedNoSpace: true, ReachedIndexLimit: 64 << 20}, got)
	require.False(t, got.Equal(notes.Notes{RaisedNoSpace: true}), "a new limit has to be saved")
}

func TestNotesWithTheTimeOfTheLastCheck(t *testing.T) {
	fixture, err := os.ReadFile("testdata/notes-1-checked")
	require.NoError(t, err)
	d := Dir{FS: vfstest.NewMemory(), Path: "/data"}
	require.NoError(t, d.now().Create())
	require.NoError(t, vfs.WriteFile(d.FS, filepath.Join(d.now().Home, notesFile), fixture))

	got, err := d.Notes(7)
	require.NoError(t, err)
	require.Equal(t, notes.Notes{CheckedAt: 1798761600}, got)
	require.False(t, got.Equal(notes.Notes{}), "a new time has to be saved")
}
