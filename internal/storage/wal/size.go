package wal

import (
	"bytes"
	"encoding/binary"
	"fmt"
	"hash/crc32"

	"github.com/cairn-kv/cairn/internal/storage/vfs"
)

// A segment has its size, synced, before it gets its name. So a power loss cannot make it shorter,
// but an interrupted copy can. Its first record names that size, in data that etcd and older
// releases ignore.

const (
	sizeNoteVersion = 1
	sizeNoteLen     = 1 + 8 + 4
)

// perhapsCutShort is for segments without a note: a full disk leaves the same bytes as a copy.
const perhapsCutShort = "if this file is a copy, the copy was cut short and lacks synced entries"

// sizeNote has its own checksum, because that of the log does not cover a record of TypeCRC.
func sizeNote(size int64) []byte {
	b := binary.LittleEndian.AppendUint64([]byte{sizeNoteVersion}, uint64(size))
	return binary.LittleEndian.AppendUint32(b, crc32.Checksum(b, castagnoli))
}

// notedSize is the inverse of sizeNote. It returns 0 for other bytes.
func notedSize(b []byte) int64 {
	if len(b) != sizeNoteLen {
		return 0
	}
	size := int64(binary.LittleEndian.Uint64(b[1:]))
	if size < 0 || size > DefaultSegmentSize || !bytes.Equal(b, sizeNote(size)) {
		return 0
	}
	return size
}

// head adds the first record of a segment that makeSegment has made.
func (e *encoder) head(segment vfs.File, noteSize bool) {
	var note []byte
	if info, err := segment.Stat(); noteSize && err == nil {
		note = sizeNote(info.Size())
	}
	e.crcRecord(note...)
}

// judgeSize returns an error if the last segment has lost its end, and perhaps records with it.
func judgeSize(fs vfs.FS, path string, end position, damage *CorruptError) error {
	onlyZerosLost := damage == nil && end.size-end.off >= lengthSize
	if end.size >= end.noted || onlyZerosLost {
		return nil
	}
	if _, err := fs.Stat(path + brokenSuffix); err == nil {
		return nil // a repair shortens the segment, and older releases leave it so
	} else if !vfs.IsAbsent(err) {
		return fmt.Errorf("wal: %w", err)
	}
	return &CorruptError{File: path, Offset: end.off, Reason: fmt.Sprintf(
		"the file has %d of its %d bytes, so a copy was cut short: copy it again",
		end.size, end.noted)}
}

// endsInRecord reports whether rest is shorter than the record that it begins with.
func endsInRecord(rest []byte) bool {
	if len(rest) < lengthSize {
		return true
	}
	size, pad, err := parseLength(binary.LittleEndian.Uint64(rest))
	return err == nil && lengthSize+size+pad > int64(len(rest))
}

// restoreSize fills the last segment with zeros up to the size that it names.
func (l *Log) restoreSize(noted int64) error {
	if last := &l.segments[len(l.segments)-1]; last.size < noted {
		if err := writeZeros(l.file, last.size, noted); err != nil {
			return err
		}
		last.size = noted
	}
	return nil
}
