package datadir

import (
	"fmt"
	"path/filepath"
	"strconv"
	"strings"

	"github.com/cairn-kv/cairn/internal/state/machine"
	"github.com/cairn-kv/cairn/internal/storage/vfs"
	"github.com/cairn-kv/cairn/internal/wire"
)

// The numbers of formats (docs/format/datadir.md). Those of 0 and 1 have no formatFile.
const (
	// Format is the newest one. From 3 on, a format has the number of the cluster's protocol level.
	Format = int(wire.CurrentLevel)
	// rollbackFormat is that of a state without a history. A directory keeps it until RaiseFormat.
	rollbackFormat = 2
)

const (
	formatFile = "format"
	maxFormat  = 4 << 10 // bytes in formatFile
	// currentPrefix comes before the name in currentFile. The releases of the formats 0 and 1 do
	// not read formatFile, but they refuse such a name, and print it.
	currentPrefix = "for a newer cairn: "
	// snapNote is in a file in the place of etcd's directory member/snap. An etcd makes this
	// directory before it opens anything, and ends if it cannot.
	snapNote = "These are the data of a cairn. This file keeps an etcd from starting on them.\n" +
		"\"cairn export\" writes them for an etcd. \"cairn restore\" restores a backup.\n"
)

// CheckFormat returns an error if this build does not know the format of the directory, or cannot
// reach it.
func (d Dir) CheckFormat() error {
	if err := d.checkReachable(d.etcdMember()); err != nil {
		return err
	}
	for _, dir := range []string{d.etcdMember(), d.member()} {
		if _, err := readFormat(d.fs(), dir); err != nil {
			return err
		}
	}
	return nil
}

// checkFormatAround is CheckFormat for a data directory, or for a log or a database in one.
func checkFormatAround(path string) error {
	if home := filepath.Dir(filepath.Clean(path)); filepath.Base(home) == memberDir {
		path = filepath.Dir(home)
	}
	return Dir{Path: path}.CheckFormat()
}

// readFormat returns the number in the first line of formatFile, 0 if there is no such file.
func readFormat(fs vfs.FS, dir string) (int, error) {
	path := filepath.Join(dir, formatFile)
	b, err := vfs.ReadFile(fs, path, maxFormat)
	if vfs.IsNotExist(err) || !isDir(fs, dir) {
		return 0, nil
	}
	if err != nil {
		return 0, err
	}
	line, _, _ := strings.Cut(string(b), "\n")
	n, err := strconv.Atoi(strings.TrimSpace(line))
	if err != nil || n < 2 {
		return 0, fmt.Errorf("cairn: %s is damaged: %.20q is no format number. If no newer cairn "+
			"has used the directory, replace its content by %d", path, line, rollbackFormat)
	}
	if n > Format {
		return 0, fmt.Errorf("cairn: %s has format %d, and this cairn knows formats up to %d: "+
			"use the newer cairn that has written it, or restore a backup", dir, n, Format)
	}
	return n, nil
}

// RaiseFormat gives the directory the format of a protocol level. Releases with a lower level
// refuse it then.
func (d Dir) RaiseFormat(level wire.Level) error { return d.stamp(int(level)) }

// stamp gives the directory of the member a format, unless it has a higher one. From then on
// neither an etcd nor a cairn of a lower format starts on it. It writes only what is missing.
func (d Dir) stamp(format int) error {
	all := d.Databases(machine.Config{}, 0)
	n, err := readFormat(all.fs, d.member())
	if err == nil && n < format {
		err = d.putMemberFile(formatFile, fmt.Sprintln(format))
	}
	if err != nil {
		return err
	}
	name, prefixed, err := all.readCurrent()
	if err == nil && !prefixed {
		err = all.use(name)
	}
	if err == nil {
		err = d.keepEtcdOut()
	}
	if err != nil {
		return err
	}
	return vfs.SyncDir(all.fs, d.member())
}

func (d Dir) keepEtcdOut() error {
	fs, note := d.fs(), filepath.Join(d.member(), "snap")
	if d.chosenDir(note) { // it has to stay a directory, so etcd's file becomes one, too
		db := filepath.Join(note, "db")
		if isDir(fs, db) {
			return nil
		}
		if err := moveAside(fs, db, db+etcdSuffix); err != nil {
			return err
		}
		return MakeDir(fs, db)
	}
	if exists(fs, note) && !isDir(fs, note) {
		return nil
	}
	if err := moveAside(fs, note, note+etcdSuffix); err != nil {
		return err
	}
	return vfs.WriteFile(fs, note, []byte(snapNote))
}
