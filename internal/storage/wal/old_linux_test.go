package wal

import (
	"testing"
	"testing/synctest"
	"time"

	"github.com/stretchr/testify/require"
	"go.etcd.io/raft/v3/raftpb"
	"golang.org/x/sys/unix"

	"github.com/cairn-kv/cairn/internal/storage/diskqueue"
	"github.com/cairn-kv/cairn/internal/storage/vfs"
)

func TestOldEntriesFromTheDiskWaitForTheirTurn(t *testing.T) {
	dir := t.TempDir()
	var st unix.Statfs_t
	require.NoError(t, unix.Statfs(dir, &st))
	inMemory := st.Type == unix.TMPFS_MAGIC
	synctest.Test(t, func(t *testing.T) {
		q, release := diskqueue.ForLog(dir)
		defer release()
		l, err := Create(vfs.OS(), dir+"/wal", testMeta, Options{SegmentSize: 1 << 20, Queue: q})
		require.NoError(t, err)
		e := &raftpb.Entry{Index: new(uint64(1)), Term: new(uint64(1)), Data: []byte("old")}
		require.NoError(t, l.Append(nil, []*raftpb.Entry{e}, true))
		require.NoError(t, unix.Fadvise(int(l.file.Fd()), 0, 0, unix.FADV_DONTNEED))
		require.NoError(t, q.Do(0, func() error { // the queue then rests for as long
			time.Sleep(100 * time.Millisecond)
			return nil
		}))

		began := time.Now()
		got, err := l.Entries(1, 1, 1)
		require.NoError(t, err)
		require.Equal(t, e.Data, got[0].Data)
		require.Equal(t, !inMemory, time.Now().After(began))
		require.NoError(t, l.Close())
	})
}
