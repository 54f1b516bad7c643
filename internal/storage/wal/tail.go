package wal

import (
	"errors"
	"fmt"

	"github.com/cairn-kv/cairn/internal/storage/vfs"
)

// After a failed sync, Linux keeps the new bytes in its cache, and counts them as written. The next
// process reads them, and its sync writes nothing. So a start writes the end of the log again.

// syncedEnd finds the place in the last segment up to which the records prove a sync. A hard state
// ends its write, and a write with entries is synced before the next one begins. So what follows
// this place is usually one write.
type syncedEnd struct {
	off int64
	crc uint32 // running, at off

	afterEntry bool // the record before is an entry
	afterWrite bool // it is the hard state that follows an entry
}

// note is told of each record in the order of the files.
func (e *syncedEnd) note(r *Record) {
	if e.afterWrite || r.Offset == 0 {
		e.off, e.crc = r.Offset, r.crcBefore
	}
	e.afterWrite = e.afterEntry && r.Type == TypeState
	e.afterEntry = r.Type == TypeEntry
}

// renewTail writes the records behind a place again. The caller syncs. A full disk can refuse even
// that. The member then still starts and serves reads, and the next write of the log tries again.
func (l *Log) renewTail(path string, from syncedEnd) error {
	l.tail = make([]byte, l.off-from.off)
	if _, err := l.file.ReadAt(l.tail, from.off); err != nil {
		return err
	}
	if err := l.checkTail(path, from); err != nil {
		return err
	}
	if err := l.writeTail(); !vfs.IsNoSpace(err) {
		return err
	}
	return nil
}

// checkTail returns an error if the cache has lost the records since the start has read them.
func (l *Log) checkTail(path string, from syncedEnd) error {
	s, err := openScanner(l.fs, path, from.off, from.crc)
	if err != nil {
		return err
	}
	for r := new(Record); s.off < l.off && err == nil; {
		err = s.next(r)
	}
	if err != nil {
		err = fmt.Errorf("the end cannot be read a second time, start again: %w", err)
	}
	return errors.Join(err, s.close())
}

func (l *Log) writeTail() error {
	at := l.off - int64(len(l.tail))
	dropCached(l.file, at, l.off)
	_, err := l.file.WriteAt(l.tail, at)
	if err == nil {
		l.tail = nil
	}
	return err
}

// completeTail makes the records durable that renewTail could not write. They need their own sync,
// because a later record counts as the proof of it.
func (l *Log) completeTail() error {
	if l.tail == nil {
		return nil
	}
	err := vfs.Retry(l.wait, l.writeTail)
	if err == nil {
		err = l.sync(l.file.SyncData)
	}
	if err != nil {
		return l.poison("write", err)
	}
	return nil
}
