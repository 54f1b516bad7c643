package datadir

import (
	"fmt"
	"path/filepath"
	"slices"
	"strings"

	"github.com/cairn-kv/cairn/internal/datadir/layout"
	"github.com/cairn-kv/cairn/internal/storage/vfs"
)

// If member/ keeps its name, a take-over exchanges the files in it. The new database waits in
// member/cairn.new, and the new log in cairn.tmp in the directory of the etcd's log. One rename
// decides: that of the etcd's snap/ into cairn.new/etcd.old. Before it, the etcd's data are whole,
// and a start converts them again. After it, a start does the remaining steps.

func (d Dir) ready() string { return filepath.Join(d.etcdMember(), layout.ReadyDir) }

// getReady does the steps before the decision, while the etcd's database is locked.
func (t *takeover) getReady() error {
	d, fs := t.dir, t.fs
	if !vfs.PlaceOf(fs, d.etcdMember()).FixedParent {
		if err := d.guard(); err != nil {
			return err
		}
	}
	if d.Taken { // the operator has chosen Again
		if err := d.retire(); err != nil {
			return err
		}
	}
	d, err := d.Scan()
	if err != nil {
		return err
	}
	if err := d.retireInPlace(); err != nil {
		return err
	}
	if err := fs.RemoveAll(d.ready()); err != nil {
		return err
	}
	if err := MakeDir(fs, filepath.Join(t.tmp(), layout.EtcdAside)); err != nil {
		return err
	}
	return vfs.Rename(fs, t.tmp(), d.ready())
}

// switchInPlace decides. The etcd's database must be closed: Windows cannot move it otherwise.
func (d Dir) switchInPlace() error {
	err := vfs.Rename(d.fs(), d.etcdSnap(), filepath.Join(d.ready(), layout.EtcdAside, "snap"))
	if err != nil {
		return err
	}
	s, err := d.Scan()
	if err != nil {
		return err
	}
	return s.finishSwitch()
}

// retireInPlace moves the files of an earlier cairn out of the way. The format goes last, so a
// start after a crash moves the rest.
func (d Scanned) retireInPlace() error {
	fs, home := d.fs(), d.etcdMember()
	p := d.probe()
	if !d.HasDatabase && !p.Exists(filepath.Join(home, layout.FormatFile)) {
		return p.Err()
	}
	names := slices.DeleteFunc(p.List(home), func(n string) bool {
		path := filepath.Join(home, n)
		return n == "snap" || n == layout.FormatFile || n == layout.LostAndFound || isSegment(n) ||
			strings.HasPrefix(n, layout.TakenDir+".") || layout.Contains(path, d.etcdLog()) ||
			p.Place(path).Mount != ""
	})
	old := freeName(p, filepath.Join(home, layout.TakenDir+layout.OldSuffix))
	if err := p.Err(); err != nil {
		return err
	}
	if err := MakeDir(fs, old); err != nil {
		return err
	}
	for _, n := range names {
		if err := vfs.Rename(fs, filepath.Join(home, n), filepath.Join(old, n)); err != nil {
			return err
		}
	}
	return moveAside(fs, filepath.Join(home, layout.FormatFile),
		filepath.Join(old, layout.FormatFile))
}

// finishSwitch does the steps after the decision. Each of them can be repeated.
func (d Scanned) finishSwitch() error {
	fs, home, ready := d.fs(), d.etcdMember(), d.ready()
	waits, err := layout.Exists(fs, filepath.Join(ready, layout.FirstDatabase))
	if err != nil {
		return err
	}
	if waits && (d.HasEtcd || d.HasDatabase) {
		return fmt.Errorf("cairn: the take-over of the etcd in %s was interrupted, and another "+
			"server has made a database there since. If that server has served, move %s away. "+
			"Otherwise move the directory snap or db out of %s", d.Path, ready, home)
	}
	if err := keepEtcdOut(fs, d.Home); err != nil {
		return err
	}
	if err := d.switchLog(); err != nil {
		return err
	}
	for _, n := range []string{layout.FirstDatabase, layout.OriginFile, layout.EtcdAside} {
		if err := moveAside(fs, filepath.Join(ready, n), filepath.Join(home, n)); err != nil {
			return err
		}
	}
	return fs.RemoveAll(ready)
}

// switchLog replaces the segments of the etcd by the one segment of the new log. They stay on their
// disk: in etcd.old if that is the same disk, and otherwise under another name.
func (d Dir) switchLog() error {
	fs, dir := d.fs(), d.etcdLog()
	staged := filepath.Join(dir, layout.TakenDir+layout.TmpSuffix)
	p := d.probe()
	hasStaged, hasPlaced, volume := p.HasLog(staged), p.HasLog(dir), p.IsVolume(dir)
	if err := p.Err(); err != nil {
		return err
	}
	if !hasStaged && !hasPlaced {
		return fmt.Errorf("cairn: the take-over of the etcd in %s was interrupted, and there is "+
			"no log in %s: start with the same --wal-dir as before", d.Path, dir)
	}
	if hasStaged {
		// A start would use the log of an earlier take-over if the segments were ever deleted.
		earlier := filepath.Join(dir, layout.TakenDir)
		err := moveAside(fs, earlier, earlier+layout.OldSuffix)
		if err != nil {
			return err
		}
		if rel, _ := layout.Within(d.etcdMember(), dir); rel == "wal" && !volume {
			err = moveSegments(fs, dir, filepath.Join(d.ready(), layout.EtcdAside, rel))
		} else {
			err = hideSegments(fs, dir)
		}
		if err == nil {
			err = moveSegments(fs, staged, dir)
		}
		if err != nil {
			return err
		}
	}
	if err := fs.RemoveAll(staged); err != nil {
		return err
	}
	return vfs.SyncDir(fs, dir)
}

func moveSegments(fs vfs.FS, from, to string) error {
	if err := MakeDir(fs, to); err != nil {
		return err
	}
	names, err := fs.List(from)
	for _, n := range names {
		if err == nil && isSegment(n) {
			err = moveAside(fs, filepath.Join(from, n), filepath.Join(to, n))
		}
	}
	return err
}
