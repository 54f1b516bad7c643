package datadir

import (
	"github.com/cairn-kv/cairn/internal/datadir/layout"
	"github.com/cairn-kv/cairn/internal/storage/vfs"
)

// These helpers are for file systems that do not fail.

func (d Dir) now() Scanned {
	s, err := d.Scan()
	if err != nil {
		panic(err)
	}
	return s
}

func (d Dir) refusal(op layout.Operation) error {
	_, _, err := d.plan(op)
	return err
}

func exists(fs vfs.FS, path string) bool { return layout.NewProbe(fs).Exists(path) }
func isDir(fs vfs.FS, path string) bool  { return layout.NewProbe(fs).IsDir(path) }
func hasLog(fs vfs.FS, dir string) bool  { return layout.NewProbe(fs).HasLog(dir) }

func (d *Databases) has(name string) bool { return exists(d.fs, d.path(name)) }
