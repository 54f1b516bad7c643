package datadir

import (
	"cmp"
	"path/filepath"
	"slices"

	"go.etcd.io/raft/v3/raftpb"

	"github.com/cairn-kv/cairn/internal/datadir/layout"
	"github.com/cairn-kv/cairn/internal/storage/vfs"
)

// A restore, a backup and an export make a member in a directory that gets its final name in the
// end. If member/ exists, it may be a volume: then they work inside of it, and move the files up.
// The log may be elsewhere. After a crash, the next run begins anew and deletes what is left.

// stagedLog returns the place of the log in the unfinished directory. ok is false if the log is
// made at its final place.
func (d Scanned) stagedLog() (dir string, ok bool) {
	rel, inside := layout.Within(d.Home, d.Log)
	return filepath.Join(d.Staging.Path, rel), inside && !d.Staging.InPlace
}

// outsideLog reports whether the log is outside of the member's directory.
func (d Scanned) outsideLog() bool {
	_, inside := layout.Below(d.Home, d.Log)
	return !inside
}

// missing returns the directories of an unfinished member and its log that are not there yet, the
// inner ones first.
func (d Scanned) missing() (out []string, err error) {
	p := d.probe()
	for _, dir := range []string{d.Staging.Path, d.Log} {
		for ; !p.Exists(dir) && dir != filepath.Dir(dir); dir = filepath.Dir(dir) {
			out = append(out, dir)
		}
	}
	if err := p.Err(); err != nil {
		return nil, err
	}
	return out, nil
}

// removeEmpty deletes what missing has returned. A directory that somebody else uses by now is not
// empty, and stays.
func removeEmpty(fs vfs.FS, dirs []string) {
	for _, dir := range dirs {
		if info, err := fs.Stat(dir); err == nil && info.IsDir() { // a file is that of the user
			_ = fs.Remove(dir)
		}
	}
}

// placeLog returns where to make the log of an unfinished member, which will have these entries.
func (d Scanned) placeLog(entries []*raftpb.Entry) (string, error) {
	if dir, ok := d.stagedLog(); ok {
		return dir, MakeDir(d.fs(), filepath.Dir(dir))
	}
	last := uint64(0)
	if n := len(entries); n > 0 {
		last = entries[n-1].GetIndex()
	}
	place, err := layout.PlaceNote(d.Log, last)
	if err != nil {
		return "", err
	}
	file := filepath.Join(d.Staging.Path, layout.PlaceFile)
	if err := vfs.WriteFile(d.fs(), file, []byte(place)); err != nil {
		return "", err
	}
	if err := vfs.SyncDir(d.fs(), d.Staging.Path); err != nil {
		return "", err
	}
	return d.Log, MakeDir(d.fs(), filepath.Dir(d.Log))
}

// dropLog deletes the log that an unfinished member has outside of its directory. Such a log has
// one segment, which goes last: so a crash leaves the whole log, or none.
func (d Scanned) dropLog() error {
	if !d.Staging.OwnsLog {
		return nil
	}
	names, err := d.fs().List(d.Log)
	if err != nil {
		return err
	}
	segments := slices.DeleteFunc(names, func(n string) bool { return !isSegment(n) })
	if err := d.emptyDir(d.Log, segments...); err != nil {
		return err
	}
	return d.emptyDir(d.Log)
}

// smallFiles are what moveUp moves before the database.
var smallFiles = []string{layout.FormatFile, layout.CurrentFile, offerFile}

// dropPlaced deletes what an unfinished member has at its final place already.
func (d Scanned) dropPlaced() error {
	if d.Staging.InPlace {
		p := d.probe()
		placed := slices.DeleteFunc(append([]string{"snap"}, smallFiles...), func(n string) bool {
			return !p.IsFile(filepath.Join(d.Home, n))
		})
		if err := p.Err(); err != nil {
			return err
		}
		for _, n := range placed {
			if err := d.fs().Remove(filepath.Join(d.Home, n)); err != nil {
				return err
			}
		}
		if err := vfs.SyncDir(d.fs(), d.Home); err != nil {
			return err
		}
	}
	return d.dropLog()
}

// dropUnfinished deletes an unfinished member. Its directory goes last: it explains the rest.
func (d Dir) dropUnfinished() error {
	s, action, err := d.plan(layout.Discard)
	if action == layout.DropPlaced {
		err = s.dropPlaced()
	}
	if err != nil || action == layout.Nothing {
		return err
	}
	return d.fs().RemoveAll(s.Staging.Path)
}

// moveUp is finish inside of member/. The move of the database makes the member.
func (d Scanned) moveUp() (done bool, err error) {
	fs, tmp, database := d.fs(), d.Staging.Path, "snap" // that of an etcd
	names, err := fs.List(tmp)
	if err != nil {
		return false, err
	}
	if slices.Contains(names, layout.FirstDatabase) {
		database = layout.FirstDatabase
		for _, n := range smallFiles {
			if from := filepath.Join(tmp, n); slices.Contains(names, n) {
				if err := vfs.Rename(fs, from, filepath.Join(d.Home, n)); err != nil {
					return false, err
				}
			}
		}
		if err := keepEtcdOut(fs, d.Home); err != nil {
			return false, err
		}
	}
	if err := vfs.SyncDir(fs, d.Home); err != nil {
		return false, err
	}
	err = fs.Rename(filepath.Join(tmp, database), filepath.Join(d.Home, database))
	if err != nil {
		return false, err
	}
	if err := cmp.Or(vfs.SyncDir(fs, d.Home), vfs.SyncDir(fs, tmp)); err != nil {
		return true, err
	}
	return true, fs.RemoveAll(tmp)
}

// finish gives the directory of a complete member its final name. Only then is there a member. done
// is set if it has the name, also with an error: then nothing may be deleted.
func (d Scanned) finish() (done bool, err error) {
	if err := vfs.SyncDir(d.fs(), d.Staging.Path); err != nil {
		return false, err
	}
	if d.Staging.InPlace {
		return d.moveUp()
	}
	if err := d.fs().Rename(d.Staging.Path, d.Home); err != nil {
		return false, err
	}
	// The rename has to be durable first: without it, the next run needs these files.
	if err := vfs.SyncDir(d.fs(), filepath.Clean(d.Path)); err != nil {
		return true, err
	}
	for _, n := range []string{layout.PlaceFile, restoreLock, ResumeFile} {
		err := d.fs().Remove(filepath.Join(d.Home, n))
		if err != nil && !vfs.IsNotExist(err) {
			return true, err
		}
	}
	return true, nil
}
