package wal

import (
	"bufio"
	"errors"
	"fmt"
	"io"
	"slices"

	"github.com/cairn-kv/cairn/internal/storage/vfs"
)

// This file finds damage in an open log, and gets rid of it. A running member has its entries in
// memory and in its database, so it does not need the damaged segment. Its next start would.

// restPiece is the size of one read behind the records of the last segment.
const restPiece = 256 << 10

// VerifyOnDisk reads the segments that a start needs, and checks their records. Appends go on
// meanwhile. For damage, it returns a *CorruptError. Other errors say nothing about the files.
// One call runs at a time.
func (l *Log) VerifyOnDisk(disk *vfs.UncachedReader) error {
	l.mu.Lock()
	segments, end := slices.Clone(l.segments), l.off
	writable := l.err == nil && l.tail == nil
	l.mu.Unlock()
	if !writable {
		return nil // nobody knows what the disk should have, and the owner knows of that failure
	}

	var crc uint32
	for i, seg := range segments {
		var size int64
		if i == len(segments)-1 {
			size = end
		}
		if !l.pin(seg) {
			crc = 0 // it was released, and the next one begins the log
			continue
		}
		verify := func() (uint32, error) {
			next, err := l.verifySegment(disk, seg, crc, size)
			if err == nil && size > 0 {
				err = l.verifyRest(disk, seg, size)
			}
			return next, err
		}
		next, err := verify()
		if err != nil { // a second read may succeed
			next, err = verify()
		}
		l.unpin()
		crc = next

		if err == nil {
			continue
		}
		if disk.Err() != nil || vfs.IsExhausted(err) {
			return err
		}
		if corrupt, ok := errors.AsType[*CorruptError](err); ok {
			return corrupt
		}
		return &CorruptError{File: l.path(seg.name), Reason: err.Error()}
	}
	return nil
}

// pin keeps Release away from a segment, because Windows renames no open file. The next Release
// makes up for that. pin returns false if the log does not have the segment.
func (l *Log) pin(seg segment) bool {
	l.mu.Lock()
	defer l.mu.Unlock()
	if l.err != nil || seg.seq < l.segments[0].seq {
		return false
	}
	l.pinned = seg.name
	return true
}

func (l *Log) unpin() {
	l.mu.Lock()
	defer l.mu.Unlock()
	l.pinned = ""
}

// verifySegment returns the running checksum at the end of a segment, or 0 with an error. size is
// where the records end. It is 0 for a full segment: the next one has the checksum of its end.
func (l *Log) verifySegment(
	disk *vfs.UncachedReader, seg segment, crc uint32, size int64,
) (uint32, error) {
	path := l.path(seg.name)
	f, err := disk.Open(l.fs, path)
	if err != nil {
		return 0, fmt.Errorf("the file cannot be opened: %w", err)
	}
	defer func() { _ = f.Close() }() // nothing was written
	whole := f.Size()
	if size > 0 {
		f.Limit(size)
	}

	s := &scanner{path: path, size: f.Size(), crc: crc,
		in: bufio.NewReader(io.NewSectionReader(f, 0, f.Size()))}
	bad, err := s.all(func(*Record) error { return nil })
	switch {
	case err != nil:
		return 0, err
	case bad != nil:
		return 0, bad
	case s.off < size:
		return 0, s.corrupt("the records end here, but were written up to offset %d", size)
	case size > 0 && whole < s.noted: // once the records reach its end, a start refuses it
		return 0, s.corrupt("the file has %d of its %d bytes", whole, s.noted)
	}
	return s.crc, nil
}

// verifyRest checks the last segment behind an end of its records. A start may take bytes among
// its zeros for records behind a hole.
func (l *Log) verifyRest(disk *vfs.UncachedReader, seg segment, end int64) error {
	f, err := disk.Open(l.fs, l.path(seg.name))
	if err != nil {
		return fmt.Errorf("the file cannot be opened: %w", err)
	}
	defer func() { _ = f.Close() }() // nothing was written
	written, piece := end, make([]byte, restPiece)
	for at := end; at < f.Size(); at += restPiece {
		piece = piece[:min(restPiece, f.Size()-at)]
		if _, err := f.ReadAt(piece, at); err != nil {
			return err
		}
		if n := writtenLength(piece); n > 0 {
			written = at + int64(n)
		}
	}

	l.mu.Lock()
	defer l.mu.Unlock()
	// Appends have gone on meanwhile. A write holds the lock, so none is beyond this offset.
	if l.err == nil && l.segments[len(l.segments)-1].seq == seg.seq && written > l.off {
		return fmt.Errorf("it has data up to offset %d, and its records end at %d", written, l.off)
	}
	return nil
}

// Cut lets the next write begin a new segment. It returns the sequence number of the present one.
// Release lets that go once the new segment has an entry with a mark.
func (l *Log) Cut() (seq uint64) {
	l.mu.Lock()
	defer l.mu.Unlock()
	l.cutDue = true
	return l.segments[len(l.segments)-1].seq
}

// Released reports whether no start will read the segment with a sequence number. It syncs the
// directory, because a crash can bring back a segment that Release has renamed.
func (l *Log) Released(seq uint64) bool {
	l.mu.Lock()
	first := l.segments[0].seq
	l.mu.Unlock()
	return first > seq && vfs.SyncDir(l.fs, l.dir) == nil
}
