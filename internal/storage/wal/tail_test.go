package wal

import (
	"strings"
	"syscall"
	"testing"

	"github.com/stretchr/testify/require"
	"go.etcd.io/raft/v3/raftpb"

	"github.com/cairn-kv/cairn/internal/storage/vfs/vfstest"
)

func TestAStartAfterAFailedSyncLeavesNoHole(t *testing.T) {
	o := Options{SegmentSize: 16 << 10, NoteSize: true}
	for _, fullAtStart := range []bool{false, true} {
		for good := range 20 {
			disk := newFS(t)
			faults := vfstest.NewFaults(disk, 1)
			l := mustCreate(t, faults, o)
			faults.Add(vfstest.Rule{Op: vfstest.OpSync, Path: ".wal", Skip: good, Err: syscall.EIO})
			for last := uint64(0); ; last += 40 {
				states := []*raftpb.HardState{hard(1, 0, last), nil, hard(1, 0, last)}
				if l.Append(states[last%3], run(1, last+1, last+40), true) != nil {
					break
				}
				for range last % 7 * 5 {
					_ = l.Append(hard(1, 0, last+40), nil, false) // the next Append fails, too
				}
			}
			require.NoError(t, l.Close())
			disk.FailWriteBack(l.path(l.segments[len(l.segments)-1].name))

			faults.Clear()
			if fullAtStart {
				faults.Limit(0)
			}
			l, rec := mustOpen(t, faults, o)
			faults.Clear()
			last := uint64(len(rec.Entries)) + 1
			require.NoError(t, l.Append(hard(1, 0, last), run(1, last, last), true))
			require.NoError(t, l.Close())
			rec, err := Load(disk.Crash(0, vfstest.Loss{}), "/m/wal")
			require.NoError(t, err, good)
			require.Len(t, rec.Entries, int(last), good)
		}
	}
}

func TestAStartWritesOnlyTheLastWriteAgain(t *testing.T) {
	disk, o := newFS(t), Options{SegmentSize: 1 << 20}
	l := mustCreate(t, disk, o)
	for i := range uint64(100) {
		e := entry(1, i+1, strings.Repeat("x", 1000))
		require.NoError(t, l.Append(hard(1, 0, i), []*raftpb.Entry{e}, true))
	}
	require.NoError(t, l.Close())
	before, _ := disk.Usage()
	l, _ = mustOpen(t, disk, o)
	require.NoError(t, l.Close())
	after, _ := disk.Usage()
	require.InDelta(t, 1050, after-before, 50)
}

func TestATailThatTheCacheHasLostIsNotWrittenAgain(t *testing.T) {
	l := mustCreate(t, newFS(t), Options{SegmentSize: 16 << 10})
	before := l.off
	require.NoError(t, l.Append(hard(1, 0, 0), run(1, 1, 3), true))
	_, err := l.file.WriteAt(make([]byte, l.off-before), before)
	require.NoError(t, err)
	require.ErrorContains(t, l.renewTail(l.path(l.segments[0].name), syncedEnd{}), "start again")
	require.NoError(t, l.Close())
}

func TestNoRecordFollowsATailThatIsNotSynced(t *testing.T) {
	faults, o := vfstest.NewFaults(newFS(t), 1), Options{SegmentSize: 16 << 10}
	l := mustCreate(t, faults, o)
	require.NoError(t, l.Append(hard(1, 0, 0), run(1, 1, 3), true))
	require.NoError(t, l.Close())
	faults.Add(vfstest.Rule{Op: vfstest.OpWrite, Path: ".wal", Err: syscall.ENOSPC})
	l, _ = mustOpen(t, faults, o)
	faults.Clear()
	faults.Add(vfstest.Rule{Op: vfstest.OpSync, Path: ".wal", Err: syscall.EIO})
	require.ErrorIs(t, l.Append(hard(1, 0, 3), nil, false), syscall.EIO)
	require.NoError(t, l.Close())
}
