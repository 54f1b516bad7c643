package wal

import (
	"errors"
	"slices"

	"github.com/cairn-kv/cairn/internal/storage/vfs"
)

// A segment is stale if the log cannot be read through it, and no start needs it. Two passes of
// rsync leave one: the first pass copies the segment half-written, and the member releases it
// before the second pass.

// surveyDir is survey for the segments of a directory, without the stale ones. After an error of
// survey, segs has all segments.
func surveyDir(fs vfs.FS, dir string, o Options) (segs, stale []segment, s *summary, err error) {
	if segs, err = listSegments(fs, dir); err != nil {
		return nil, nil, nil, err
	}
	if s, err = survey(fs, dir, segs, o); err == nil {
		return segs, nil, s, nil
	}
	first := 0
	for failure := err; failure != nil; s, failure = survey(fs, dir, segs[first:], o) {
		damage, ok := errors.AsType[*CorruptError](failure)
		if !ok {
			return segs, nil, nil, err
		}
		// The named segment may be sound, and only not continue the one before.
		first = max(first+1, slices.IndexFunc(segs, func(seg segment) bool {
			return seg.name == fs.PathBase(damage.File)
		}))
		if first == len(segs) {
			return segs, nil, nil, err
		}
	}
	start := newestMark(s.marks, s.state.GetCommit())
	released := start >= 0 && startSegment(segs, s.marks[start].Index) >= first // as in Release
	foreign := func(seg segment) bool { return ownerOf(fs, dir, seg) != s.meta }
	if !released || slices.ContainsFunc(segs[:first], foreign) {
		return segs, nil, nil, err
	}
	return segs[first:], segs[:first], s, nil
}

// ownerOf returns the metadata of a segment. They are zero if its head cannot be read.
func ownerOf(fs vfs.FS, dir string, seg segment) (meta Metadata) {
	_, _, _ = scanSegments(fs, dir, []segment{seg}, func(r *Record) error {
		if r.Type != TypeMetadata {
			return nil
		}
		meta, _ = r.Metadata()
		return errStopped
	})
	return meta
}

func pathsOf(fs vfs.FS, dir string, segs []segment) (paths []string) {
	for _, s := range segs {
		paths = append(paths, fs.PathJoin(dir, s.name))
	}
	return paths
}
