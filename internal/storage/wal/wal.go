// Package wal is the write-ahead log of one member, in etcd's file format (docs/format/wal.md).
//
// It stores entries in order and returns them after a restart. It does not interpret them. Its only
// goroutine prepares the next segment file, and ends with Close.
package wal

import (
	"errors"
	"fmt"
	"io"
	"sync"
	"time"

	"go.etcd.io/raft/v3/raftpb"

	"github.com/cairn-kv/cairn/internal/base/errno"
	"github.com/cairn-kv/cairn/internal/base/slowlock"
	"github.com/cairn-kv/cairn/internal/storage/diskqueue"
	"github.com/cairn-kv/cairn/internal/storage/vfs"
)

// DefaultSegmentSize is the size of a segment file, in bytes.
const DefaultSegmentSize = 64_000_000

// Errors that callers can tell apart.
var (
	ErrClosed   = errors.New("wal: closed")
	ErrExists   = errors.New("wal: there is a log already")
	ErrNotFound = errors.New("wal: there is no log")
	ErrLocked   = errors.New("wal: log is in use by another process")
)

// Metadata identifies the member that a log belongs to. Every segment contains it.
type Metadata struct {
	NodeID    uint64
	ClusterID uint64
}

// Mark records that the state at an index is stored elsewhere, so that the member can start from
// there. ConfState is nil in the mark at the beginning of a log.
type Mark struct {
	Index     uint64
	Term      uint64
	ConfState *raftpb.ConfState
}

// Options tunes a Log.
type Options struct {
	// SegmentSize is when a new segment is begun, in bytes
	// (DefaultSegmentSize, or less on a small disk). It is also how much is allocated beforehand.
	SegmentSize int64
	// NoteSize makes each new segment name its size, and each full one that it has a successor. So
	// Open notices a log that has lost its end. A log for an etcd must not have that, because an
	// etcd shortens its segments.
	NoteSize bool
	// Prefix accepts a log whose newest segments are missing. The caller must not append to it.
	Prefix bool
	// Background lets a goroutine prepare the next segment. Without it the
	// Append that needs one does.
	Background bool
	// Queue, if set, is told when the log needs its disk.
	Queue *diskqueue.Queue
	// OnSync, if set, is told how long each sync took, together with the write before it: a direct
	// write waits for the disk, too. Append and Mark call it before they return, when the log is
	// not locked any more.
	OnSync func(time.Duration)
	// OnWrite, if set, is told of each write. The log is locked, so it must return quickly.
	OnWrite func(bytes int, took time.Duration)
	// Sabotage is for tests.
	Sabotage Sabotage
}

// Sabotage breaks rules on purpose, so that tests can show that the simulator notices.
type Sabotage struct {
	// CutAtHole takes a hole between synced writes for a torn write.
	CutAtHole bool
}

func (o Options) withDefaults(fs vfs.FS, dir string) Options {
	if o.SegmentSize <= 0 {
		o.SegmentSize = vfs.Share(fs, dir, DefaultSegmentSize)
	}
	return o
}

// Log is an open log. One goroutine calls Append. Others may call the other methods at the same
// time. After a failed write or sync the content of the disk is unknown, so every later call
// returns the first error.
type Log struct {
	fs   vfs.FS
	dir  string
	opts Options
	meta Metadata
	lock io.Closer

	// The order of the locks is files, mu, placesMu. Entries and Prune do not take mu, so they do
	// not wait for a sync.
	files    sync.RWMutex // guards old; Entries holds it while it has a segment open
	old      []segment    // released, the oldest first
	placesMu sync.Mutex
	places   places
	// unindexed is the name of a segment, or "". IndexOld can still find entries in the old
	// segments before it. placesMu guards it.
	unindexed string
	indexing  chan struct{} // full during IndexOld; it comes before all locks

	mu        slowlock.Mutex
	err       error // the first failure, or ErrClosed
	segments  []segment
	file      vfs.File // the last segment
	off       int64    // where its next record goes
	unfilled  int64    // bytes at its end that are only allocated
	dirty     bool     // it holds records not synced
	stateEnd  bool     // its last record is a hard state
	tail      []byte   // its last records, while they wait to be written again: see renewTail
	pinned    string   // the name of the segment that VerifyOnDisk has open
	cutDue    bool     // the next write begins a new segment: see Cut
	enc       encoder
	state     *raftpb.HardState // last appended; repeated at a segment's head
	last      uint64            // index of the last entry or mark
	marks     []Mark
	written   int64
	syncs     []time.Duration // of the present call, for OnSync; at most maxSyncs
	slowWrite time.Duration   // time of the slowest write since the last sync

	prep preparer
	wait func() bool // of WaitForSpace
}

// WaitForSpace makes the log call wait when its disk is full. If wait returns true, the log tries
// again. Otherwise it fails.
func (l *Log) WaitForSpace(wait func() bool) {
	l.mu.Lock()
	defer l.mu.Unlock()
	l.wait = wait
}

// Dir returns the directory of the log.
func (l *Log) Dir() string { return l.dir }

// Sizes has the disk space of a log.
type Sizes struct {
	Segments int
	// Bytes is the space of the segments, without the old ones.
	Bytes int64
	// Written counts the bytes appended since Open.
	Written int64
}

// Exists reports whether dir holds a log. It returns an error if it cannot find that out.
func Exists(fs vfs.FS, dir string) (bool, error) {
	segs, err := listSegments(fs, dir)
	if errno.IsNotDirectory(err) {
		return false, nil
	}
	return len(segs) > 0, err
}

// Append writes a hard state (nil if unchanged) and entries in one write. With
// sync, they and everything before them are durable when it returns. Entries
// follow each other; the first may replace entries appended before.
func (l *Log) Append(hs *raftpb.HardState, entries []*raftpb.Entry, sync bool) error {
	l.mu.Lock()
	defer l.unlockAndReport()
	if l.err != nil {
		return l.err
	}
	if err := checkEntries(entries, l.last); err != nil {
		return err
	}
	if hs == nil && len(entries) == 0 {
		return l.syncLocked(sync)
	}
	if err := l.begin(); err != nil {
		return err
	}
	l.enc.reserve(entries)
	file, off := l.target()
	l.placesMu.Lock()
	for _, e := range entries {
		l.places.noteEntry(place{index: e.GetIndex(), term: e.GetTerm(), file: file,
			off: off + int64(len(l.enc.buf)), crc: l.enc.crc})
		l.enc.entry(e)
		l.last = e.GetIndex()
	}
	l.placesMu.Unlock()
	if len(entries) > 0 {
		l.marks = dropInterrupted(l.marks, entries[0].GetIndex())
	}
	if hs != nil {
		l.state = &raftpb.HardState{Term: new(hs.GetTerm()), Vote: new(hs.GetVote()),
			Commit: new(hs.GetCommit())}
		l.enc.state(l.state)
		if len(entries) == 0 && !l.stateEnd {
			l.enc.state(l.state) // shows that the write before was synced: see syncedBehind
		}
	}
	l.stateEnd = hs != nil
	return l.commit(sync)
}

// checkEntries returns an error for entries that could not be read again.
func checkEntries(entries []*raftpb.Entry, last uint64) error {
	for i, e := range entries {
		switch index := e.GetIndex(); {
		case e == nil || index == 0:
			return fmt.Errorf("wal: entry %d of the batch has no index", i)
		case index > last+1:
			return fmt.Errorf("wal: entry %d does not follow %d", index, last)
		case i > 0 && index != last+1:
			return fmt.Errorf("wal: entry %d follows %d in one batch", index, last)
		default:
			last = index
		}
	}
	return nil
}

// Mark records that the state at an index is stored elsewhere. When it returns, the mark and
// everything before it are durable. A start uses the mark if the log also has a hard state with
// this commit index.
func (l *Log) Mark(m Mark) error {
	l.mu.Lock()
	defer l.unlockAndReport()
	if l.err != nil {
		return l.err
	}
	conf, err := m.conf()
	if err != nil {
		return fmt.Errorf("wal: mark: %w", err)
	}
	if err := l.begin(); err != nil {
		return err
	}
	l.enc.mark(m, conf)
	l.stateEnd = false
	if err := l.commit(true); err != nil {
		return err
	}
	l.last = max(l.last, m.Index)
	l.marks = addMark(l.marks, m)
	l.prep.marks++
	l.placesMu.Lock()
	defer l.placesMu.Unlock()
	l.places.noteMark(m)
	return nil
}

// Sync makes everything appended so far durable.
func (l *Log) Sync() error { return l.Append(nil, nil, true) }

// Size returns the disk space of the log.
func (l *Log) Size() Sizes {
	l.mu.Lock()
	defer l.mu.Unlock()
	s := Sizes{Segments: len(l.segments), Bytes: sizeOf(l.segments), Written: l.written}
	if n := len(l.segments); n > 0 {
		s.Bytes += max(0, l.off-l.segments[n-1].size)
	}
	return s
}

// Close closes the files and releases the lock. It does not sync. A second call returns nil.
func (l *Log) Close() error {
	l.files.Lock()
	defer l.files.Unlock()
	l.old = nil // a late Prune must not delete files of the next process
	l.mu.Lock()
	defer l.mu.Unlock()
	if errors.Is(l.err, ErrClosed) {
		return nil
	}
	l.err = ErrClosed
	l.prep.stop(l)
	return errors.Join(l.file.Close(), l.lock.Close())
}

func (l *Log) path(name string) string { return l.fs.PathJoin(l.dir, name) }

// poison stores the first failure. All later calls return it.
func (l *Log) poison(what string, err error) error {
	l.err = fmt.Errorf("wal: %s %s: %w", what, l.path(l.segments[len(l.segments)-1].name), err)
	return l.err
}
