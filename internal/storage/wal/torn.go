package wal

import (
	"bytes"
	"cmp"
	"encoding/binary"
	"errors"
	"fmt"
	"io"

	"github.com/cairn-kv/cairn/internal/base/sabotage"
	"github.com/cairn-kv/cairn/internal/storage/vfs"
)

// A power loss may leave a write half done. What it leaves of the unsynced end
// of a file is missing, or zero from some byte on, or lacks whole sectors.
// Anything else is damage to data that was safe, and must not be cut off: the
// node has promised what is in there.

const sectorSize = 512

// judgeTail looks at what the last segment holds behind its last good record. It returns a torn
// write, which may be cut off, or nil if nothing is there. The error tells of damage to data that
// was safe. last is the index of the last good entry, damage what the scan has found wrong, if
// anything.
func judgeTail(
	fs vfs.FS, path string, end position, last uint64, damage *CorruptError, o Options,
) (torn *CorruptError, err error) {
	if err := judgeSize(fs, path, end, damage); err != nil {
		return nil, err
	}
	if damage == nil {
		switch found, err := hasTrailer(fs, path, end.off); {
		case err != nil:
			return nil, fmt.Errorf("wal: read %s: %w", path, err)
		case found && (o.Prefix || hasGrown(fs, path)):
			return nil, nil
		case found:
			return nil, &CorruptError{File: path, Offset: end.off,
				Reason: "the next segment is missing: put it back, or copy the log again"}
		}
		// Zeros end a log. Data behind them means that a write was torn, or that the log has a
		// hole.
		zero, err := zeroRest(fs, path, end.off)
		if err != nil {
			return nil, fmt.Errorf("wal: read %s: %w", path, err)
		}
		if zero {
			return nil, nil
		}
		damage = &CorruptError{File: path, Offset: end.off,
			Reason: "there are zeros instead of a record, and data behind them"}
	}
	rest, err := readRest(fs, path, end.off)
	if err != nil {
		return nil, fmt.Errorf("wal: read %s: %w", path, err)
	}
	if syncedBehind(rest, last) && !sabotage.On(o.Sabotage.CutAtHole) ||
		!tornTail(rest, end.off, end.crc) {
		return nil, damage
	}
	if proofAnywhere(rest, last) {
		damage.Reason += "; " + doubt
	} else if endsInRecord(rest) && end.size < cmp.Or(end.noted, DefaultSegmentSize) {
		damage.Reason += "; " + perhapsCutShort
	}
	return damage, nil
}

// tornTail decides whether the bytes from bad on can be a torn write. rest is
// the file from the bad record to its end, off its place in the file, crc the
// running checksum in front of it.
func tornTail(rest []byte, off int64, crc uint32) bool {
	if first := min(int(sectorSize-off%sectorSize), len(rest)); first >= lengthSize &&
		allZero(rest[:first]) {
		return true // the sector that the record begins in never came
	}
	written := writtenLength(rest)
	if resume := resumesAt(rest, written); resume > 0 {
		// Good records follow. Only a sector that never came explains that.
		return zeroSector(rest[:resume], off)
	}
	if len(rest) < lengthSize {
		return true
	}
	size, pad, err := parseLength(binary.LittleEndian.Uint64(rest))
	if whole := wholeBody(rest, crc); whole > 0 && whole != size {
		return false // just the length field is damaged
	}
	if err != nil {
		// The eight bytes of a length field never straddle sectors, but they
		// may be cut by the end of what was written.
		return written < lengthSize
	}
	end := lengthSize + size
	if end+pad > int64(len(rest)) || int64(written) < end {
		return true
	}
	if zeroSector(rest[:end], off) {
		return true
	}
	// The record may have less than 8 bytes in its last sector. What follows it there is never
	// zero.
	to := end + (sectorSize-(off+end)%sectorSize)%sectorSize
	return to < int64(written) && zeroSector(rest[:to], off)
}

// writtenLength is the length of b without the zeros at its end.
func writtenLength(b []byte) int {
	n := len(b)
	for n >= sectorSize && allZero(b[n-sectorSize:n]) {
		n -= sectorSize
	}
	for n > 0 && b[n-1] == 0 {
		n--
	}
	return n
}

// resumesAt finds where, behind the damage, records follow each other without
// a gap up to the end of what was written. It returns 0 if nowhere.
func resumesAt(rest []byte, written int) int {
	// From the end, so that each place is looked at once.
	leads := make([]bool, written/8+1) // from at*8 to the end, without a gap
	first := 0
	for at := (written - 1) / 8 * 8; at >= lengthSize; at -= 8 {
		body, next, ok := frameAt(rest, at)
		if !ok || next < written && !leads[next/8] || new(Record).parseBody(body) != nil {
			continue
		}
		leads[at/8] = true
		first = at
	}
	return first
}

// frameAt returns the body of the frame at a place, and where the next begins.
func frameAt(rest []byte, at int) (body []byte, next int, ok bool) {
	if len(rest)-at < lengthSize {
		return nil, 0, false
	}
	size, pad, err := parseLength(binary.LittleEndian.Uint64(rest[at:]))
	if err != nil || size == 0 || size+pad > int64(len(rest)-at-lengthSize) {
		return nil, 0, false
	}
	start := at + lengthSize
	return rest[start : start+int(size)], start + int(size+pad), true
}

// wholeBody returns the size of the record behind the length field, whatever
// that says, if it is there to its end and its checksum is right; 0 if not.
func wholeBody(rest []byte, crc uint32) int64 {
	body := rest[lengthSize:]
	n := bodySize(body)
	if n == 0 {
		return 0
	}
	if _, err := new(Record).check(body[:n], crc); err != nil {
		return 0
	}
	return int64(n)
}

// bodySize tells how long the record at the start of b is, by its fields.
func bodySize(b []byte) int {
	at := 0
	for _, tag := range []byte{0x08, 0x10} {
		if at >= len(b) || b[at] != tag {
			return 0
		}
		_, n := binary.Uvarint(b[at+1:])
		if n <= 0 {
			return 0
		}
		at += 1 + n
	}
	if at >= len(b) || b[at] != 0x1a {
		return at
	}
	size, n := binary.Uvarint(b[at+1:])
	if n <= 0 || size > uint64(len(b)-at-1-n) {
		return 0
	}
	return at + 1 + n + int(size)
}

// zeroSector reports whether the part of b that lies in one sector of the file
// holds only zeros. b begins at off in the file. A part of less than 8 bytes
// does not count.
func zeroSector(b []byte, off int64) bool {
	for len(b) >= 8 {
		n := min(int(sectorSize-off%sectorSize), len(b))
		if n >= 8 && allZero(b[:n]) {
			return true
		}
		b, off = b[n:], off+int64(n)
	}
	return false
}

func allZero(b []byte) bool { return bytes.Count(b, []byte{0}) == len(b) }

// readRest reads a file from off to its end.
func readRest(fs vfs.FS, path string, off int64) ([]byte, error) {
	f, err := fs.Open(path)
	if err != nil {
		return nil, err
	}
	defer f.Close()
	info, err := f.Stat()
	if err != nil {
		return nil, err
	}
	rest := make([]byte, max(0, info.Size()-off))
	n, err := f.ReadAt(rest, off)
	if errors.Is(err, io.EOF) {
		err = nil
	}
	return rest[:n], err
}
