package datadir

import (
	"cmp"
	"fmt"
	"path/filepath"
	"slices"

	"github.com/cairn-kv/cairn/internal/datadir/layout"
	"github.com/cairn-kv/cairn/internal/storage/vfs"
)

// The operator chooses disks with links and mounts. A directory that is one of them, or whose
// parent is read-only, keeps its name: it is filled and emptied in its place
// (docs/decisions/storage.md#the-data-directory).

const (
	// takenMark is beside the database of an etcd that keeps its name after a take-over.
	takenMark = "taken-over.txt"
)

// memberKeepsName reports whether another name for member/ would cut the member off from a disk.
func (d Dir) memberKeepsName(p *layout.Probe) bool {
	home, log := d.etcdMember(), d.etcdLog()
	rel, inside := layout.Below(home, log)
	if p.KeepsName(home) || p.IsVolume(d.etcdSnap()) || !inside && layout.Contains(home, log) {
		return true
	}
	for ; inside && rel != "."; rel = filepath.Dir(rel) {
		if p.IsVolume(filepath.Join(home, rel)) {
			return true
		}
	}
	return false
}

// emptyDir deletes durably what is in a directory, except for some names and other volumes.
func (d Dir) emptyDir(dir string, keep ...string) error {
	names, err := d.fs().List(dir)
	if err != nil {
		return err
	}
	p := d.probe()
	names = slices.DeleteFunc(names, func(n string) bool {
		return n == layout.LostAndFound || n == layout.NamesLock || slices.Contains(keep, n) ||
			p.IsVolume(filepath.Join(dir, n))
	})
	if err := p.Err(); err != nil {
		return err
	}
	for _, n := range names {
		if err := d.fs().RemoveAll(filepath.Join(dir, n)); err != nil {
			return err
		}
	}
	return vfs.SyncDir(d.fs(), dir)
}

// removeDir empties a directory, and deletes it unless it keeps its name or has a volume.
func (d Dir) removeDir(dir string) error {
	if err := d.emptyDir(dir); err != nil {
		return err
	}
	if p := d.probe(); p.KeepsName(dir) || len(p.List(dir)) > 0 || p.Err() != nil {
		return p.Err()
	}
	if err := d.fs().Remove(dir); err != nil {
		return err
	}
	return vfs.SyncDir(d.fs(), filepath.Dir(filepath.Clean(dir)))
}

// checkDatabaseDisk refuses a take-over that would move the database of the etcd off its disk.
func (d Scanned) checkDatabaseDisk() error {
	snap, p := d.etcdSnap(), d.probe()
	if p.IsVolume(snap) || p.Place(filepath.Join(snap, "db")).Link != "" {
		return fmt.Errorf("cairn: a link or a mount point gives the etcd's database in %s a disk "+
			"of its own, but cairn keeps its database in %s. Put the volume at %[2]s instead, "+
			"with the etcd's files in a plain directory snap, and start again",
			snap, d.etcdMember())
	}
	return cmp.Or(p.Err(), d.RefuseDatabaseVolume())
}

// markTaken keeps a later start from taking the files of an etcd for the newest data. It does not
// stop this start if it fails: the data of the member are here.
func (s *Start) markTaken(snap string) {
	const text = "A cairn has taken over these files of an etcd. They lack all later writes.\n"
	d, mark := s.dir, filepath.Join(snap, takenMark)
	p := d.probe()
	needed := !p.Exists(mark) && p.Exists(filepath.Join(snap, "db"))
	err := p.Err()
	if err == nil && needed {
		err = d.putFile(mark, text)
	}
	if err != nil {
		s.warn("cannot mark the etcd's files in %s as taken over (%v): move them away", snap, err)
	}
}

// warnOfOtherDisks tells of volumes that do not get the data that the operator expects there.
func (s *Start) warnOfOtherDisks() error {
	p, home := s.dir.probe(), s.dir.Home
	for _, n := range []string{"snap", layout.FirstDatabase} {
		if dir := filepath.Join(home, n); p.IsVolume(dir) {
			s.warn("%s is a link or a mount point, but cairn makes its databases in %s, also "+
				"when it gets a snapshot: put the volume at %[2]s instead", dir, home)
		}
	}
	// The releases up to 0.4.0 have moved a link aside together with the files of the etcd.
	old := filepath.Join(home, layout.EtcdAside)
	for _, n := range []string{"", "snap", "wal"} {
		link := filepath.Join(old, n)
		to := p.Place(link).Link
		if to == "" {
			continue
		}
		if !filepath.IsAbs(to) { // it was meant for the place that the link had before
			to = filepath.Join(layout.Resolved(filepath.Dir(filepath.Join(home, n))), to)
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
	return p.Err()
}
