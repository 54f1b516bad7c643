package datadir

import (
	"cmp"
	"fmt"
	"path/filepath"
	"slices"
	"strconv"
	"strings"

	"github.com/cairn-kv/cairn/internal/datadir/layout"
	"github.com/cairn-kv/cairn/internal/storage/vfs"
	"github.com/cairn-kv/cairn/internal/wire"
)

// The numbers of formats (docs/format/datadir.md). Those of 0 and 1 have no layout.FormatFile.
const (
	// Format is the newest one. From 3 on, a format has the number of the cluster's protocol level.
	Format = int(wire.CurrentLevel)
	// rollbackFormat is that of a state without a history. A directory keeps it until RaiseFormat.
	rollbackFormat = 2
)

const (
	maxFormat = 4 << 10 // bytes in layout.FormatFile
	// currentPrefix comes before the name in layout.CurrentFile. The releases of the formats 0
	// and 1 do not read layout.FormatFile, but they refuse such a name, and print it.
	currentPrefix = "for a newer cairn: "
	// snapNote is in a file in the place of etcd's directory member/snap. An etcd makes this
	// directory before it opens anything, and ends if it cannot.
	snapNote = "These are the data of a cairn. This file keeps an etcd from starting on them.\n" +
		"\"cairn export\" writes them for an etcd. \"cairn restore\" restores a backup.\n"
)

// ScanKnown is Scan. It also returns an error if this build does not know the format of the
// directory, or cannot reach it.
func (d Dir) ScanKnown() (Scanned, error) {
	s, err := d.Scan()
	if err := cmp.Or(err, s.HomeLink.Err()); err != nil {
		return s, err
	}
	for _, dir := range slices.Compact([]string{d.etcdMember(), s.Home}) {
		if _, err := readFormat(d.readFS(), dir); err != nil {
			return s, err
		}
	}
	return s, nil
}

// scanAround is ScanKnown for a path that may also be a log or a database in a data directory.
func scanAround(path string) (Scanned, error) {
	if home := filepath.Dir(filepath.Clean(path)); filepath.Base(home) == layout.MemberDir {
		if _, err := readFormat(vfs.OS(), home); err != nil {
			return Scanned{}, err
		}
	}
	return Dir{Path: path}.ScanKnown()
}

// readFormat returns the number in the first line of layout.FormatFile, 0 if there is no such file.
func readFormat(fs vfs.FS, dir string) (int, error) {
	path := filepath.Join(dir, layout.FormatFile)
	b, err := vfs.ReadFile(fs, path, maxFormat)
	if vfs.IsAbsent(err) {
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
func (d Scanned) RaiseFormat(level wire.Level) error { return stamp(d.fs(), d.Home, int(level)) }

// stamp gives the directory of the member a format, unless it has a higher one. From then on
// neither an etcd nor a cairn of a lower format starts on it. It writes only what is missing.
func stamp(fs vfs.FS, home string, format int) error {
	n, err := readFormat(fs, home)
	if err == nil && n < format {
		err = vfs.ReplaceFile(fs, filepath.Join(home, layout.FormatFile), fmt.Appendln(nil, format))
	}
	if err != nil {
		return err
	}
	name, prefixed, err := readCurrent(fs, home)
	if err == nil && !prefixed {
		err = vfs.ReplaceFile(fs, filepath.Join(home, layout.CurrentFile), currentContent(name))
	}
	if err == nil {
		err = keepEtcdOut(fs, home)
	}
	if err != nil {
		return err
	}
	return vfs.SyncDir(fs, home)
}

func keepEtcdOut(fs vfs.FS, home string) error {
	p, note, db := layout.NewProbe(fs), filepath.Join(home, "snap"), filepath.Join(home, "snap/db")
	volume := p.IsVolume(note)
	if p.IsFile(note) || volume && p.IsDir(db) || p.Err() != nil {
		return p.Err()
	}
	if volume { // it has to stay a directory, so etcd's file becomes one, too
		if err := moveAside(fs, db, db+etcdSuffix); err != nil {
			return err
		}
		return MakeDir(fs, db)
	}
	if err := moveAside(fs, note, note+etcdSuffix); err != nil {
		return err
	}
	return vfs.WriteFile(fs, note, []byte(snapNote))
}
