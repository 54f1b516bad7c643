package datadir

import (
	"errors"
	"fmt"
	"path/filepath"
	"strings"

	"github.com/cairn-kv/cairn/internal/storage/vfs"
	"github.com/cairn-kv/cairn/internal/storage/wal"
)

// A restore and an export make a member in a directory that gets its final name in the end. The log
// may be elsewhere. After a crash, the next run begins anew and deletes what is left.

const (
	// placeFile is a file in the unfinished directory that describes a log outside of it.
	placeFile = "log.place"
	maxPath   = 64 << 10 // bytes in a file with a path
)

// unfinished is the directory that becomes that of the member when it is complete.
func (d Dir) unfinished() string { return d.member() + tmpSuffix }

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
func (d Dir) checkVacant() error {
	_, begun := d.fs().Stat(filepath.Join(d.unfinished(), placeFile))
	names, err := d.fs().List(d.Path)
	for _, n := range names {
		switch {
		case n == filepath.Base(d.unfinished()):
		case strings.TrimSuffix(n, tmpSuffix) == joiningFile:
		case n == "lost+found": // a new file system has it
		case strings.HasPrefix(n, takenDir+oldSuffix):
		case begun == nil && n != filepath.Base(d.member()): // the log may be below this directory
		default:
			err = errors.New("it has " + n)
		}
	}
	if err != nil && !vfs.IsNotExist(err) {
		return fmt.Errorf("data-dir %q not empty or could not be read (%w)", d.Path, err)
	}
	if _, err := d.fs().Stat(d.WAL()); err == nil && d.outsideLog() && !d.leftLog() {
		return fmt.Errorf("wal-dir %q exists", d.WAL())
	}
	if _, ok := below(d.WAL(), d.member()); ok {
		return fmt.Errorf("wal-dir %q would contain the data: name another directory", d.WAL())
	}
	return nil
}

// missing returns the directories of an unfinished member and its log that are not there yet, the
// inner ones first.
func (d Dir) missing() (out []string) {
	for _, dir := range []string{d.unfinished(), filepath.Dir(d.WAL())} {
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

// placeLog returns where to make the log of an unfinished member. last is the index of the last
// entry that the log will have, 0 if it has none.
func (d Dir) placeLog(last uint64) (string, error) {
	if rel, inside := below(d.member(), d.WAL()); inside {
		dir := filepath.Join(d.unfinished(), rel)
		return dir, MakeDir(d.fs(), filepath.Dir(dir))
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

// dropLog deletes the log that an unfinished member has outside of its directory. A crash leaves
// the whole log, or none.
func (d Dir) dropLog() error {
	if !d.outsideLog() || !d.leftLog() {
		return nil
	}
	gone := d.WAL() + tmpSuffix
	if err := d.fs().RemoveAll(gone); err != nil {
		return err
	}
	if err := d.fs().Rename(d.WAL(), gone); err != nil {
		return err
	}
	if err := vfs.SyncDir(d.fs(), filepath.Dir(gone)); err != nil {
		return err
	}
	return d.fs().RemoveAll(gone)
}

// finish gives the directory of a complete member its final name. Only then is there a member. done
// is set if it has the name, also with an error: then nothing may be deleted.
func (d Dir) finish() (done bool, err error) {
	if err := vfs.SyncDir(d.fs(), d.unfinished()); err != nil {
		return false, err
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
