package datadir

import (
	"cmp"
	"errors"
	"fmt"
	"path/filepath"
	"slices"
	"strings"

	"go.etcd.io/raft/v3/raftpb"

	"github.com/cairn-kv/cairn/internal/storage/vfs"
	"github.com/cairn-kv/cairn/internal/storage/wal"
)

// A restore, a backup and an export make a member in a directory that gets its final name in the
// end. If member/ exists, it may be a volume: then they work inside of it, and move the files up.
// The log may be elsewhere. After a crash, the next run begins anew and deletes what is left.

const (
	// placeFile is a file in the unfinished directory that describes a log outside of it.
	placeFile = "log.place"
	maxPath   = 64 << 10 // bytes in a file with a path
)

// unfinished is the directory that has the member until it is complete.
func (d Dir) unfinished() string { return d.staged().member() }

// staged is the member in the unfinished directory.
func (d Dir) staged() Dir {
	if d.fillsInPlace() {
		return d.in(filepath.Join(memberDir, memberDir+tmpSuffix))
	}
	return d.in(memberDir + tmpSuffix)
}

func (d Dir) fillsInPlace() bool { return isDir(d.fs(), d.etcdMember()) }

// stagedLog returns the place of the log in the unfinished directory. ok is false if the log is
// made at its final place.
func (d Dir) stagedLog() (dir string, ok bool) {
	rel, inside := within(d.member(), d.WAL())
	return filepath.Join(d.unfinished(), rel), inside && !d.fillsInPlace()
}

// checkNotInterrupted returns an error if there is an unfinished member.
func (d Dir) checkNotInterrupted() error {
	if err := d.checkNoStandby(); err != nil {
		return err
	}
	// A volume may have been mounted at member/ since.
	for _, dir := range []string{d.unfinished(), d.member() + tmpSuffix} {
		if !isDir(d.fs(), dir) {
			continue
		}
		if d.leftLog() {
			return fmt.Errorf("cairn: a restore or a backup into %s was interrupted: run it "+
				"again, or delete the files in %s and %s", d.Path, filepath.Dir(dir), d.WAL())
		}
		return fmt.Errorf("cairn: a restore or a backup into %s was interrupted: run it again, "+
			"or delete %s", d.Path, dir)
	}
	return nil
}

// outsideLog reports whether the log is outside of the member's directory.
func (d Dir) outsideLog() bool {
	_, inside := below(d.member(), d.WAL())
	return !inside
}

// below returns the path as seen from a directory. ok is false if it is not in the directory.
func below(dir, path string) (rel string, ok bool) {
	dir, err := filepath.Abs(dir)
	if err != nil {
		return "", false
	}
	if path, err = filepath.Abs(path); err != nil {
		return "", false
	}
	rel, err = filepath.Rel(dir, path)
	return rel, err == nil && filepath.IsLocal(rel)
}

// checkVacant returns an error if there is other data at the places of a new member.
func (d Dir) checkVacant() error { return d.checkVacantBeside(false) }

// checkVacantBeside can overlook the data and the log of an offer.
func (d Dir) checkVacantBeside(offer bool) error {
	if err := cmp.Or(d.checkLinks(), d.checkNoDatabaseDir()); err != nil {
		return err
	}
	_, begun := d.fs().Stat(filepath.Join(d.unfinished(), placeFile))
	names, err := d.fs().List(d.Path)
	for _, n := range names {
		switch {
		case n == memberDir+tmpSuffix && !d.fillsInPlace():
		case n == memberDir && d.fillsInPlace() && !d.in(memberDir).HasMember():
		case offer && (n == memberDir || contains(filepath.Join(d.Path, n), d.WAL())):
		case strings.TrimSuffix(n, tmpSuffix) == joiningFile:
		case n == lostAndFound:
		case strings.HasPrefix(n, takenDir+oldSuffix):
		case begun == nil && n != memberDir: // the log may be below this directory
		case contains(filepath.Join(d.Path, n), d.WAL()) && n != memberDir &&
			vacant(d.fs(), filepath.Join(d.Path, n)):
		default:
			err = errors.New("it has " + n)
		}
	}
	if err != nil && !vfs.IsNotExist(err) {
		return fmt.Errorf("data-dir %q not empty or could not be read (%w)", d.Path, err)
	}
	if !offer && !d.logVacant() {
		return fmt.Errorf("wal-dir %q exists", d.WAL())
	}
	if contains(d.WAL(), d.member()) {
		return fmt.Errorf("wal-dir %q would contain the data: name another directory", d.WAL())
	}
	return nil
}

// logVacant reports whether a new log can be made: its directory is missing or empty, or has only
// the log of an interrupted run.
func (d Dir) logVacant() bool {
	return !exists(d.fs(), d.WAL()) || vacant(d.fs(), d.WAL()) || d.leftLog()
}

// missing returns the directories of an unfinished member and its log that are not there yet, the
// inner ones first.
func (d Dir) missing() (out []string) {
	for _, dir := range []string{d.unfinished(), d.WAL()} {
		for ; !isDir(d.fs(), dir) && dir != filepath.Dir(dir); dir = filepath.Dir(dir) {
			out = append(out, dir)
		}
	}
	return out
}

// removeEmpty deletes what missing has returned. A directory that somebody else uses by now is not
// empty, and stays.
func removeEmpty(fs vfs.FS, dirs []string) {
	for _, dir := range dirs {
		if isDir(fs, dir) { // a file in its place is that of the user
			_ = fs.Remove(dir)
		}
	}
}

// placeLog returns where to make the log of an unfinished member, which will have these entries.
func (d Dir) placeLog(entries []*raftpb.Entry) (string, error) {
	if dir, ok := d.stagedLog(); ok {
		return dir, MakeDir(d.fs(), filepath.Dir(dir))
	}
	last := uint64(0)
	if n := len(entries); n > 0 {
		last = entries[n-1].GetIndex()
	}
	place, err := d.place(last)
	if err != nil {
		return "", err
	}
	file := filepath.Join(d.unfinished(), placeFile)
	if err := vfs.WriteFile(d.fs(), file, []byte(place)); err != nil {
		return "", err
	}
	if err := vfs.SyncDir(d.fs(), d.unfinished()); err != nil {
		return "", err
	}
	return d.WAL(), MakeDir(d.fs(), filepath.Dir(d.WAL()))
}

// place is the content of placeFile.
func (d Dir) place(last uint64) (string, error) {
	dir, err := filepath.Abs(d.WAL())
	return fmt.Sprintf("%s\n%d\n", dir, last), err
}

// leftLog reports whether an interrupted run has made the log, and nobody has used it since: a
// member adds entries at once.
func (d Dir) leftLog() bool {
	b, err := vfs.ReadFile(d.fs(), filepath.Join(d.unfinished(), placeFile), maxPath)
	if err != nil {
		return false
	}
	report, err := wal.Verify(d.fs(), d.WAL())
	if err != nil {
		return false
	}
	place, err := d.place(report.Last)
	return err == nil && string(b) == place
}

// dropLog deletes the log that an unfinished member has outside of its directory. Such a log has
// one segment, which goes last: so a crash leaves the whole log, or none.
func (d Dir) dropLog() error {
	if !d.leftLog() {
		return nil
	}
	names, err := d.fs().List(d.WAL())
	if err != nil {
		return err
	}
	segments := slices.DeleteFunc(names, func(n string) bool { return !isSegment(n) })
	if err := d.emptyDir(d.WAL(), segments...); err != nil {
		return err
	}
	return d.emptyDir(d.WAL())
}

// smallFiles are what moveUp moves before the database.
var smallFiles = []string{formatFile, currentFile, offerFile}

// dropPlaced deletes what an unfinished member has at its final place already.
func (d Dir) dropPlaced() error {
	if d.HasMember() { // the last run had ended, and the files are those of its member
		return nil
	}
	if d.fillsInPlace() && isDir(d.fs(), d.unfinished()) {
		for _, n := range append([]string{"snap"}, smallFiles...) {
			if path := filepath.Join(d.member(), n); exists(d.fs(), path) && !isDir(d.fs(), path) {
				if err := d.fs().Remove(path); err != nil {
					return err
				}
			}
		}
		if err := vfs.SyncDir(d.fs(), d.member()); err != nil {
			return err
		}
	}
	return d.dropLog()
}

// dropUnfinished deletes an unfinished member. Its directory goes last: it explains the rest.
func (d Dir) dropUnfinished() error {
	if err := d.dropPlaced(); err != nil {
		return err
	}
	return d.fs().RemoveAll(d.unfinished())
}

// moveUp is finish inside of member/. The move of the database makes the member.
func (d Dir) moveUp() (done bool, err error) {
	fs, tmp, database := d.fs(), d.unfinished(), "snap" // that of an etcd
	if exists(fs, filepath.Join(tmp, firstDatabase)) {
		database = firstDatabase
		for _, n := range smallFiles {
			if from := filepath.Join(tmp, n); exists(fs, from) {
				if err := vfs.Rename(fs, from, filepath.Join(d.member(), n)); err != nil {
					return false, err
				}
			}
		}
		if err := d.keepEtcdOut(); err != nil {
			return false, err
		}
	}
	if err := vfs.SyncDir(fs, d.member()); err != nil {
		return false, err
	}
	err = fs.Rename(filepath.Join(tmp, database), filepath.Join(d.member(), database))
	if err != nil {
		return false, err
	}
	if err := cmp.Or(vfs.SyncDir(fs, d.member()), vfs.SyncDir(fs, tmp)); err != nil {
		return true, err
	}
	return true, fs.RemoveAll(tmp)
}

// finish gives the directory of a complete member its final name. Only then is there a member. done
// is set if it has the name, also with an error: then nothing may be deleted.
func (d Dir) finish() (done bool, err error) {
	if err := vfs.SyncDir(d.fs(), d.unfinished()); err != nil {
		return false, err
	}
	if d.fillsInPlace() {
		return d.moveUp()
	}
	if err := d.fs().Rename(d.unfinished(), d.member()); err != nil {
		return false, err
	}
	// The rename has to be durable first: without it, the next run needs these files.
	if err := vfs.SyncDir(d.fs(), d.Path); err != nil {
		return true, err
	}
	for _, n := range []string{placeFile, restoreLock, ResumeFile} {
		err := d.fs().Remove(filepath.Join(d.member(), n))
		if err != nil && !vfs.IsNotExist(err) {
			return true, err
		}
	}
	return true, nil
}
