package datadir

import "path/filepath"

// LocalHistoryPath returns the directory with the files of --history-keep.
func (d Dir) LocalHistoryPath() string { return filepath.Join(d.member(), "history") }

// LocalHistoryDisk returns a directory that exists, on the disk of these files.
func (d Dir) LocalHistoryDisk() string {
	if dir := d.LocalHistoryPath(); isDir(d.fs(), dir) {
		return dir
	}
	return d.DataDisk()
}
