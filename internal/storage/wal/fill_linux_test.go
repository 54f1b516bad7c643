package wal

import (
	"bytes"
	"os"
	"testing"
	"testing/synctest"
	"time"

	"github.com/stretchr/testify/require"
	"go.etcd.io/raft/v3/raftpb"

	"github.com/cairn-kv/cairn/internal/storage/diskqueue"
	"github.com/cairn-kv/cairn/internal/storage/vfs"
)

func TestSmallWritesFillTheSegmentThatAFloodHasLeft(t *testing.T) {
	dir, o := t.TempDir()+"/wal", Options{SegmentSize: 4 << 20, NoteSize: true}
	l, err := Create(vfs.OS(), dir, testMeta, o)
	require.NoError(t, err)
	add := func(size int) {
		e := &raftpb.Entry{Index: new(l.last + 1), Term: new(uint64(1)),
			Data: bytes.Repeat([]byte{1}, size)}
		require.NoError(t, l.Append(nil, []*raftpb.Entry{e}, false))
	}
	for len(l.segments) == 1 {
		add(4 * largeWriteBytes)
	}
	add(4 * largeWriteBytes)
	require.Equal(t, o.SegmentSize, l.unfilled)
	for l.off < o.SegmentSize-20_000 {
		add(10_000)
		require.True(t, l.prep.large() || l.off <= o.SegmentSize-l.unfilled)
	}
	require.False(t, l.prep.large())
	require.NoError(t, l.Close())
	rec, err := Load(vfs.OS(), dir)
	require.NoError(t, err)
	require.Len(t, rec.Entries, int(l.last))
}

func TestASyncTellsTheQueueOfTheDisk(t *testing.T) {
	dir := t.TempDir()
	synctest.Test(t, func(t *testing.T) {
		q, release := diskqueue.ForLog(dir)
		defer release()
		l, err := Create(vfs.OS(), dir+"/wal", testMeta, Options{SegmentSize: 1 << 20, Queue: q})
		require.NoError(t, err)
		idle := q.Piece(0)
		require.NoError(t, l.sync(func() error {
			time.Sleep(time.Second)
			return nil
		}))
		require.EqualValues(t, diskqueue.MinPiece, q.Piece(0))
		time.Sleep(time.Minute)
		require.Equal(t, idle, q.Piece(0), "the sync has ended")
		require.NoError(t, l.Close())
	})
}

func TestALogThatWaitsForASegmentEndsItsFilling(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		p := &preparer{asked: true, results: make(chan result)}
		go func() { _, _ = p.take(nil) }()
		synctest.Wait()
		skipped := p.skipFill.Load()
		p.results <- result{}
		require.True(t, skipped)
	})
}

// coldFile counts the pages that the kernel would read if the cache had lost the zeros of the file.
type coldFile struct {
	vfs.File
	size, cachedUntil int64
	reads             int
}

func (f *coldFile) WriteAt(b []byte, at int64) (int, error) {
	page, end := int64(os.Getpagesize()), at+int64(len(b))
	if end > f.cachedUntil && end%page != 0 && end < f.size {
		f.reads++
	}
	f.cachedUntil = max(f.cachedUntil, (end+page-1)/page*page)
	return f.File.WriteAt(b, at)
}

func TestAWriteOfTheLogNeedsNoReadOfTheDisk(t *testing.T) {
	reported := int64(0)
	dir, o := t.TempDir()+"/wal", Options{SegmentSize: 1_000_000, NoteSize: true,
		OnWrite: func(n int, _ time.Duration) { reported += int64(n) }}
	l, err := Create(vfs.OS(), dir, testMeta, o)
	require.NoError(t, err)
	cold := &coldFile{File: l.file, size: o.SegmentSize, cachedUntil: int64(os.Getpagesize())}
	l.file, reported = cold, l.off
	for l.off < o.SegmentSize {
		size := min(int64(l.last*37%9000), (o.SegmentSize-l.off)/2)
		e := &raftpb.Entry{Index: new(l.last + 1), Term: new(uint64(1)),
			Data: bytes.Repeat([]byte{1}, int(size))}
		require.NoError(t, l.Append(nil, []*raftpb.Entry{e}, false))
		if l.last%16 == 0 {
			zero, err := zeroRest(l.fs, l.path(l.segments[0].name), l.off)
			require.NoError(t, err)
			require.True(t, zero)
		}
	}
	require.Zero(t, cold.reads)
	require.Equal(t, l.off, reported)
	info, err := cold.Stat()
	require.NoError(t, err)
	require.Equal(t, l.off, info.Size(), "the padding must not grow the file")
	require.NoError(t, l.Close())
	rec, err := Load(vfs.OS(), dir)
	require.NoError(t, err)
	require.Len(t, rec.Entries, int(l.last))
}

func TestOnlyAWriteThatBeginsAPageIsPadded(t *testing.T) {
	page := int64(os.Getpagesize())
	require.Equal(t, page-8, pagePadding(page, page+8, 3*page))
	require.Zero(t, pagePadding(page+8, page+16, 3*page))
	require.Zero(t, pagePadding(8, 2*page, 3*page))
}
