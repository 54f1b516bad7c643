package wal

import (
	"errors"
	"fmt"
	"io"

	"github.com/cairn-kv/cairn/internal/storage/vfs"
)

// trailer follows the records of a segment that has a successor. Without it, a log that has lost
// its newest segment would look complete. It begins with a length field of zero, so no reader of
// records sees it, even if it is torn. 1 is its version.
const trailer = "\x00\x00\x00\x00\x00\x00\x00\x00cairn has next 1"

// writeTrailer may be called only when the name of the successor is durable. The caller syncs.
func (l *Log) writeTrailer(f vfs.File, at int64) error {
	return vfs.Retry(l.wait, func() error {
		_, err := f.WriteAt([]byte(trailer), at)
		return err
	})
}

func hasTrailer(fs vfs.FS, path string, at int64) (bool, error) {
	f, err := fs.Open(path)
	if err != nil {
		return false, err
	}
	b := make([]byte, len(trailer))
	if _, err = f.ReadAt(b, at); err == io.EOF {
		err = nil
	}
	return string(b) == trailer, errors.Join(err, f.Close())
}

// hasGrown reports whether a running member has begun a segment after the one that a reader took
// for the last.
func hasGrown(fs vfs.FS, path string) bool {
	segs, _ := listSegments(fs, fs.PathDir(path))
	return len(segs) > 0 && segs[len(segs)-1].name > fs.PathBase(path)
}

// completeCut gives the segment before the last one its trailer. A crash may have interrupted the
// cut, the sync of the trailer may have failed, or an older release has made it.
func (l *Log) completeCut(end position) error {
	if !l.opts.NoteSize || end.segment == 0 {
		return nil
	}
	path := l.path(l.segments[end.segment-1].name)
	f, err := l.fs.OpenReadWrite(path, vfs.Unspecified)
	if err == nil {
		err = l.writeTrailer(f, end.previous)
		err = errors.Join(err, f.Sync(), f.Close())
	}
	if err != nil && !vfs.IsNoSpace(err) { // a member with a full disk still serves reads
		return fmt.Errorf("wal: write %s: %w", path, err)
	}
	return nil
}
