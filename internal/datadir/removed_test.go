package datadir

import (
	"os"
	"path/filepath"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/cairn-kv/cairn/internal/datadir/layout"
)

func TestARemovalIsStoredInVersion1(t *testing.T) {
	fixture, err := os.ReadFile("testdata/removed-1")
	require.NoError(t, err)
	d := Dir{Path: t.TempDir()}.now()
	require.NoError(t, os.Mkdir(filepath.Join(d.Path, layout.MemberDir), 0o700))
	want := Removal{Member: 0xa95f55332dc2fccd, History: 0x5f3a09c1d2e47b68}
	require.NoError(t, d.SaveRemoval(want))
	saved, err := os.ReadFile(d.RemovalPath())
	require.NoError(t, err)
	require.Equal(t, fixture, saved)
	got, err := d.Removal()
	require.NoError(t, err)
	require.Equal(t, want, got)

	for n := range fixture {
		require.NoError(t, os.WriteFile(d.RemovalPath(), fixture[:n], 0o600))
		_, err = d.Removal()
		require.ErrorContains(t, err, "damaged")
	}
	for range 2 {
		require.NoError(t, d.ClearRemoval())
		got, err = d.Removal()
		require.NoError(t, err)
		require.Zero(t, got)
	}
}

func TestARemovalCoversOnlyItsOwnData(t *testing.T) {
	require.True(t, Removal{1, 7}.Covers(1, 7))
	require.True(t, Removal{1, 0}.Covers(1, 7))
	require.True(t, Removal{1, 7}.Covers(1, 0))
	require.False(t, Removal{1, 7}.Covers(1, 8), "an earlier release has forced a new cluster")
	require.False(t, Removal{1, 7}.Covers(2, 7))
	require.False(t, Removal{}.Covers(1, 0))
}

func FuzzRemoval(f *testing.F) {
	f.Add(Removal{1, 7}.text())
	f.Add("cairn removed 2\nmember 1\nhistory 7\n")
	f.Fuzz(func(t *testing.T, text string) {
		if r, ok := parseRemoval(text); ok {
			require.Regexp(t, `^cairn removed 1\nmember `+r.Member.String()+`\nhistory \w+\n$`, text)
		}
	})
}
