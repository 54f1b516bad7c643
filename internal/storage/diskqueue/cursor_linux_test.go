package diskqueue

import (
	"os"
	"testing"

	"github.com/stretchr/testify/require"
	"golang.org/x/sys/unix"

	"github.com/cairn-kv/cairn/test/testtime"
)

func TestADiskHasAQueueWhileALogRunsOnIt(t *testing.T) {
	dir := t.TempDir()
	f, err := os.Create(dir + "/table")
	require.NoError(t, err)
	elsewhere, err := os.Open("/proc")
	require.NoError(t, err)
	q, releaseFirst := ForLog(dir)
	_, releaseSecond := ForLog(dir)
	require.NotNil(t, q)
	require.Nil(t, Of(elsewhere))
	releaseFirst()
	require.Same(t, q, Of(f))
	releaseSecond()
	require.Nil(t, Of(f))
	require.NoError(t, f.Close())
	require.NoError(t, elsewhere.Close())
}

func TestACursorMovesWholePiecesAndKeepsItsError(t *testing.T) {
	dir := t.TempDir()
	q, release := ForLog(dir)
	defer release()
	piece := q.Piece(0)
	f, err := os.Create(dir + "/table")
	require.NoError(t, err)
	require.NoError(t, f.Truncate(3*piece))
	reader := NewCursor(f, nil)
	reader.ReadAhead(piece+1, piece+2, 3*piece)
	require.Equal(t, 2*piece, reader.at)

	c := NewCursor(f, nil)
	require.NoError(t, c.WriteBack(3*piece-1))
	require.Equal(t, 2*piece, c.at)
	require.NoError(t, f.Close())
	require.Error(t, c.WriteBack(3*piece))
	require.Error(t, c.WriteBack(3*piece), "the kernel would not report it again")
}

func TestAllOfALargePieceIsReadIn(t *testing.T) {
	const size = 16 << 20 // more than a device takes in one request
	name := t.TempDir() + "/table"
	require.NoError(t, os.WriteFile(name, make([]byte, size), 0o600))
	f, err := os.Open(name)
	require.NoError(t, err)
	require.NoError(t, f.Sync())
	require.NoError(t, unix.Fadvise(int(f.Fd()), 0, 0, unix.FADV_DONTNEED))
	require.NoError(t, readIn(f, 0, size))
	// The disk may finish its requests in any order.
	testtime.Until(t, "the piece in the cache", func() bool { return isCached(f, 0, size) })
	require.NoError(t, f.Close())
}
