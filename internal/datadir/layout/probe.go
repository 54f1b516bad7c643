package layout

import (
	"cmp"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"slices"

	"github.com/cairn-kv/cairn/internal/base/errno"
	"github.com/cairn-kv/cairn/internal/storage/vfs"
	"github.com/cairn-kv/cairn/internal/storage/wal"
)

// Probe asks the file system a series of questions, and keeps the first error. No result counts
// until Err has returned nil: a path that cannot be read is unknown, not missing. A Probe remembers
// what it has read, so use a new one after a change.
type Probe struct {
	fs    vfs.FS
	err   error
	infos map[string]vfs.FileInfo // nil for a missing path
}

// NewProbe returns a Probe that has read nothing.
func NewProbe(fs vfs.FS) *Probe { return &Probe{fs: fs, infos: map[string]vfs.FileInfo{}} }

// Err returns the first error.
func (p *Probe) Err() error {
	switch {
	case p.err == nil:
		return nil
	case errors.Is(p.err, os.ErrPermission), errno.IsLinkLoop(p.err):
		return fmt.Errorf("cairn: user %d cannot reach the data: %w: check the path, and run "+
			"cairn as the owner of the files, or give them to this user", os.Geteuid(), p.err)
	}
	return fmt.Errorf("cairn: cannot tell what the directory has: %w: check the disk, and try "+
		"again", p.err)
}

func (p *Probe) note(err error) {
	if !vfs.IsAbsent(err) {
		p.err = cmp.Or(p.err, err)
	}
}

func (p *Probe) stat(path string) vfs.FileInfo {
	if info, known := p.infos[path]; known {
		return info
	}
	info, err := p.fs.Stat(path)
	if err != nil {
		p.note(err)
		info = nil
	}
	p.infos[path] = info
	return info
}

// Exists reports whether a path leads to a file or a directory.
func (p *Probe) Exists(path string) bool { return p.stat(path) != nil }

// IsDir reports whether a path leads to a directory.
func (p *Probe) IsDir(path string) bool { return p.Exists(path) && p.stat(path).IsDir() }

// IsFile reports whether a path leads to something else than a directory.
func (p *Probe) IsFile(path string) bool { return p.Exists(path) && !p.stat(path).IsDir() }

// List returns the sorted names in a directory. A missing directory has none.
func (p *Probe) List(dir string) []string {
	if !p.IsDir(dir) {
		return nil
	}
	names, err := p.fs.List(dir)
	p.note(err)
	slices.Sort(names)
	return names
}

// HasLog reports whether a directory has a segment of a write-ahead log.
func (p *Probe) HasLog(dir string) bool { return slices.ContainsFunc(p.List(dir), wal.IsSegment) }

// Place returns how a path is tied to a disk.
func (p *Probe) Place(path string) vfs.Place {
	place := vfs.PlaceOf(p.fs, path)
	p.note(place.Err)
	return place
}

// KeepsName reports whether a directory exists, and must not be renamed, replaced or deleted.
func (p *Probe) KeepsName(dir string) bool { return p.IsDir(dir) && p.Place(dir).Pinned() }

// IsVolume reports whether a directory is a link, or is or has a mount point.
func (p *Probe) IsVolume(dir string) bool { return p.IsDir(dir) && p.Place(dir).Chosen() }

// isNewVolume reports whether a directory only waits for data.
func (p *Probe) isNewVolume(dir string) bool { return p.isVacant(dir) && p.IsVolume(dir) }

// isVacant reports whether a directory exists, and has no data.
func (p *Probe) isVacant(dir string) bool { return p.IsDir(dir) && !p.hasData(dir, p.List(dir)) }

// hasData looks at some names in a directory. Vacant directories are no data: they may be volumes.
func (p *Probe) hasData(dir string, names []string) bool {
	return slices.ContainsFunc(names, func(n string) bool {
		return n != LostAndFound && n != wal.UnfinishedDir && !isJoining(n) && n != NamesLock &&
			!p.isVacant(filepath.Join(dir, n))
	})
}

// brokenLink returns the link that makes a path seem to be missing, if there is one.
func (p *Probe) brokenLink(path string) BrokenLink {
	for ; !p.Exists(path) && path != filepath.Dir(path); path = filepath.Dir(path) {
		if to := p.Place(path).Link; to != "" {
			return BrokenLink{Path: path, Target: to}
		}
	}
	return BrokenLink{}
}

// Exists is Probe.Exists for a single question.
func Exists(fs vfs.FS, path string) (bool, error) {
	p := NewProbe(fs)
	return p.Exists(path), p.Err()
}
