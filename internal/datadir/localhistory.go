package datadir

import "path/filepath"

// LocalHistoryPath returns the directory with the files of --history-keep.
func (d Scanned) LocalHistoryPath() string { return filepath.Join(d.Home, "history") }

// LocalHistoryDisk returns a directory that exists, on the disk of these files.
func (d Scanned) LocalHistoryDisk() string {
	if dir := d.LocalHistoryPath(); d.probe().IsDir(dir) { // only a measurement depends on it
		return dir
	}
	return d.DataDisk()
}
