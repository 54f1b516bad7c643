package datadir

import "path/filepath"

// LocalHistoryPath returns the directory with the files of --history-keep.
func (d Dir) LocalHistoryPath() string { return filepath.Join(d.member(), "history") }
