package wal

import (
	"encoding/hex"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/cairn-kv/cairn/internal/storage/vfs"
	"github.com/cairn-kv/cairn/internal/storage/vfs/vfstest"
)

func TestALogWithoutItsNewestSegmentIsRefused(t *testing.T) {
	for name, o := range map[string]Options{"this": noting, "an older": {SegmentSize: 1024}} {
		t.Run(name+" release has made the cut", func(t *testing.T) {
			fs, path, _ := closedLog(t, o, 30)
			if !o.NoteSize {
				l, _ := mustOpen(t, fs, noting)
				require.NoError(t, l.Close())
			}
			fs = fs.Crash(0, vfstest.Loss{})
			require.NoError(t, fs.Rename(path, "/m/lost"))
			_, err := Verify(fs, "/m/wal")
			require.ErrorContains(t, err, "the next segment is missing")
			_, _, err = Open(fs, "/m/wal", noting)
			require.ErrorAs(t, err, new(*CorruptError))
			require.NotEmpty(t, Salvage(fs, "/m/wal", 0, 0).Entries)

			l, rec := mustOpen(t, fs, Options{Prefix: true})
			require.NotEmpty(t, rec.Entries)
			require.NoError(t, l.Close())

			require.NoError(t, fs.Rename("/m/lost", path))
			rec, err = Load(fs, "/m/wal")
			require.NoError(t, err)
			require.Equal(t, "1:1-30 ", show(t, rec.Entries))
		})
	}
}

func TestATornTrailerIsWrittenAgain(t *testing.T) {
	fs, _, _ := closedLog(t, noting, 30)
	path := "/m/wal/" + segmentName(0, 0)
	whole, err := vfs.ReadFile(fs, path, 1<<20)
	require.NoError(t, err)
	require.Equal(t, "0000000000000000636169726e20686173206e6578742031",
		hex.EncodeToString(whole[len(whole)-24:]))
	for lost := range len(trailer) + 1 {
		require.NoError(t, fs.Truncate(path, int64(len(whole)-lost)))
		l, rec := mustOpen(t, fs, noting)
		require.Equal(t, "1:1-30 ", show(t, rec.Entries))
		require.NoError(t, l.Close())
		now, err := vfs.ReadFile(fs, path, 1<<20)
		require.NoError(t, err)
		require.Equal(t, whole, now)
	}
}

func TestAReaderAcceptsACutBesideIt(t *testing.T) {
	fs := newFS(t)
	l := mustCreate(t, fs, noting)
	require.NoError(t, l.Append(nil, run(1, 1, 30), true))
	require.NoError(t, Read(fs, "/m/wal", func(*Record) error {
		if len(l.segments) > 1 {
			return nil
		}
		return l.Append(nil, run(1, 31, 31), true)
	}))
	require.NoError(t, l.Close())
}
