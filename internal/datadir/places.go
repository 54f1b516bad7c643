package datadir

import (
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"syscall"

	"github.com/cairn-kv/cairn/internal/storage/vfs"
	"github.com/cairn-kv/cairn/internal/storage/wal"
)

// The operator chooses disks with links and mounts. A directory that is one of them, or whose
// parent is read-only, keeps its name: it is filled and emptied in its place (decision 46).

const (
	lostAndFound = "lost+found" // a new file system has it
	// takenMark is beside the database of an etcd that keeps its name after a take-over.
	takenMark = "taken-over.txt"
)

// keepsName reports whether a directory exists, and must not be renamed, replaced or deleted.
func (d Dir) keepsName(dir string) bool {
	return isDir(d.fs(), dir) && vfs.PlaceOf(d.fs(), dir).Pinned()
}

// chosenDir reports whether a directory is a link, or is or has a mount point.
func (d Dir) chosenDir(dir string) bool {
	return isDir(d.fs(), dir) && vfs.PlaceOf(d.fs(), dir).Chosen()
}

// newVolume reports whether a directory only waits for data.
func (d Dir) newVolume(dir string) bool { return vacant(d.fs(), dir) && d.chosenDir(dir) }

// memberKeepsName reports whether another name for member/ would cut the member off from a disk.
func (d Dir) memberKeepsName() bool {
	home, log := d.etcdMember(), d.etcdLog()
	rel, inside := below(home, log)
	if d.keepsName(home) || d.chosenDir(d.etcdSnap()) || !inside && contains(home, log) {
		return true
	}
	for ; inside && rel != "."; rel = filepath.Dir(rel) {
		if d.chosenDir(filepath.Join(home, rel)) {
			return true
		}
	}
	return false
}

// within is below, also for two paths that reach one directory through different links.
func within(dir, path string) (rel string, ok bool) {
	if rel, ok = below(dir, path); ok {
		return rel, true
	}
	return below(resolved(dir), resolved(path))
}

func contains(dir, path string) bool {
	_, ok := within(dir, path)
	return ok
}

// resolved follows the links in the part of a path that exists.
func resolved(path string) string {
	path, _ = filepath.Abs(path) // it fails only without a working directory
	if real, err := filepath.EvalSymlinks(path); err == nil {
		return real
	}
	if parent := filepath.Dir(path); parent != path && parent != "." {
		return filepath.Join(resolved(parent), filepath.Base(path))
	}
	return path
}

// vacant reports whether a directory has no data. Directories that are vacant themselves are no
// data: they may be volumes.
func vacant(fs vfs.FS, dir string) bool {
	names, err := fs.List(dir)
	return err == nil && isDir(fs, dir) && !slices.ContainsFunc(names, func(n string) bool {
		return n != lostAndFound && n != wal.UnfinishedDir &&
			strings.TrimSuffix(n, tmpSuffix) != joiningFile && !vacant(fs, filepath.Join(dir, n))
	})
}

// emptyDir deletes durably what is in a directory, except for some names and other volumes.
func (d Dir) emptyDir(dir string, keep ...string) error {
	names, err := d.fs().List(dir)
	if err != nil {
		return err
	}
	for _, n := range names {
		path := filepath.Join(dir, n)
		if n == lostAndFound || slices.Contains(keep, n) || d.chosenDir(path) {
			continue
		}
		if err := d.fs().RemoveAll(path); err != nil {
			return err
		}
	}
	return vfs.SyncDir(d.fs(), dir)
}

// removeDir empties a directory, and deletes it unless it keeps its name or has a volume.
func (d Dir) removeDir(dir string) error {
	if err := d.emptyDir(dir); err != nil || d.keepsName(dir) {
		return err
	}
	if names, err := d.fs().List(dir); err != nil || len(names) > 0 {
		return err
	}
	if err := d.fs().Remove(dir); err != nil {
		return err
	}
	return vfs.SyncDir(d.fs(), filepath.Dir(filepath.Clean(dir)))
}

// checkReachable returns an error if a path seems to be missing for a reason that hides data: a
// link whose volume is not mounted, or a directory that this user may not enter.
func (d Dir) checkReachable(path string) error {
	for ; ; path = filepath.Dir(path) {
		_, err := d.fs().Stat(path)
		switch {
		case errors.Is(err, os.ErrPermission), errors.Is(err, syscall.ELOOP):
			return fmt.Errorf("cairn: user %d cannot reach the data: %w", os.Geteuid(), err)
		case !vfs.IsNotExist(err) || path == filepath.Dir(path):
			return nil
		}
		if to := vfs.PlaceOf(d.fs(), path).Link; to != "" {
			return fmt.Errorf("cairn: %s is a link to %s, which does not exist: mount its volume, "+
				"or make that directory", path, to)
		}
	}
}

// checkLinks is checkReachable for all directories with data.
func (d Dir) checkLinks() error {
	for _, path := range []string{d.etcdMember(), d.WAL(), filepath.Join(d.etcdSnap(), "db"),
		filepath.Join(d.member(), firstDatabase)} {
		if err := d.checkReachable(path); err != nil {
			return err
		}
	}
	return nil
}

// checkNoDatabaseDir refuses a volume at member/db: a whole database gets this name by a rename.
func (d Dir) checkNoDatabaseDir() error {
	if dir := filepath.Join(d.etcdMember(), firstDatabase); d.newVolume(dir) {
		return fmt.Errorf("cairn: %s is a link or a mount point, but cairn replaces this "+
			"directory as a whole: put the volume at %s instead", dir, d.etcdMember())
	}
	return nil
}

// checkDatabaseDisk refuses a take-over that would move the database of the etcd off its disk.
func (d Dir) checkDatabaseDisk() error {
	snap := d.etcdSnap()
	if d.chosenDir(snap) || vfs.PlaceOf(d.fs(), filepath.Join(snap, "db")).Link != "" {
		return fmt.Errorf("cairn: a link or a mount point gives the etcd's database in %s a disk "+
			"of its own, but cairn keeps its database in %s. Put the volume at %[2]s instead, "+
			"with the etcd's files in a plain directory snap, and start again",
			snap, d.etcdMember())
	}
	return d.checkNoDatabaseDir()
}

// markTaken keeps a later start from taking the files of an etcd for the newest data. It does not
// stop this start if it fails: the data of the member are here.
func (s *Start) markTaken(snap string) {
	const text = "A cairn has taken over these files of an etcd. They lack all later writes.\n"
	d, mark := s.dir, filepath.Join(snap, takenMark)
	if exists(d.FS, mark) || !exists(d.FS, filepath.Join(snap, "db")) {
		return
	}
	if err := d.putFile(mark, text); err != nil {
		s.warn("cannot mark the etcd's files in %s as taken over (%v): move them away", snap, err)
	}
}

// warnOfOtherDisks tells of volumes that do not get the data that the operator expects there.
func (s *Start) warnOfOtherDisks() {
	d, home := s.dir, s.dir.member()
	for _, n := range []string{"snap", firstDatabase} {
		if dir := filepath.Join(home, n); d.chosenDir(dir) {
			s.warn("%s is a link or a mount point, but cairn makes its databases in %s, also "+
				"when it gets a snapshot: put the volume at %[2]s instead", dir, home)
		}
	}
	// The releases up to 0.4.0 have moved a link aside together with the files of the etcd.
	old := filepath.Join(home, etcdAside)
	for _, n := range []string{"", "snap", "wal"} {
		link := filepath.Join(old, n)
		to := vfs.PlaceOf(d.FS, link).Link
		if to == "" {
			continue
		}
		if !filepath.IsAbs(to) { // it was meant for the place that the link had before
			to = filepath.Join(resolved(filepath.Dir(filepath.Join(home, n))), to)
		}
		s.warn("the etcd had data in %s, but a take-over has left those of this member in "+
			"%s, which may be on another disk. Stop the member, move them, and delete the "+
			"link %s", to, home, link)
		switch n {
		case "":
			s.markTaken(filepath.Join(to, "snap"))
		case "snap":
			s.markTaken(to)
		default:
			s.markTaken(filepath.Join(old, "snap"))
		}
	}
}
