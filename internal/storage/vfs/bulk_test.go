package vfs

import (
	"bytes"
	"os"
	"slices"
	"syscall"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/cairn-kv/cairn/internal/storage/diskqueue"
)

func TestABulkFileLosesNoByteAndNoError(t *testing.T) {
	name := t.TempDir() + "/table"
	plain, err := OS().Create(name, Unspecified)
	require.NoError(t, err)
	var lost error
	var sent int64
	f := &bulkFile{File: plain, writeBack: func(end int64) error {
		require.LessOrEqual(t, end-sent, int64(diskqueue.MinPiece))
		sent = end
		return lost
	}}
	f.inTurn = diskqueue.NewCursor(plain, nil).Sync
	want := bytes.Repeat([]byte("1234567"), diskqueue.MinPiece)
	for part := range slices.Chunk(want, 333_333) {
		n, err := f.Write(part)
		require.NoError(t, err)
		require.Equal(t, len(part), n)
	}
	got, err := os.ReadFile(name)
	require.NoError(t, err)
	require.True(t, bytes.Equal(want, got))

	lost = syscall.EIO
	_, err = f.Write(want)
	require.ErrorIs(t, err, lost)
	require.ErrorIs(t, f.Sync(), lost)
	require.ErrorIs(t, f.SyncData(), lost)
	require.NoError(t, f.Close())
}

func TestABulkFileReportsAFailedSync(t *testing.T) {
	plain, err := OS().Create(t.TempDir()+"/table", Unspecified)
	require.NoError(t, err)
	cursor := diskqueue.NewCursor(plain, nil)
	f := &bulkFile{File: plain, writeBack: cursor.WriteBack, inTurn: cursor.Sync}
	require.NoError(t, plain.Close())
	require.Error(t, f.Sync())
	require.Error(t, f.SyncData())
}
