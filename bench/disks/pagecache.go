package main

import (
	"context"
	"errors"
	"io/fs"
	"os"
	"path/filepath"

	"golang.org/x/sys/unix"
)

// evictFiles takes the files of all members out of the page cache, as a lack of memory does.
func (c *cluster) evictFiles(ctx context.Context) error {
	if err := c.settle(ctx); err != nil { // the kernel keeps the pages that it has not written
		return err
	}
	return c.each(func(m member) error { return filepath.WalkDir(m.disk.Dir, evictFile) })
}

func evictFile(path string, entry fs.DirEntry, err error) error {
	if err != nil || !entry.Type().IsRegular() {
		return err
	}
	f, err := os.Open(path)
	if errors.Is(err, fs.ErrNotExist) { // its member has just deleted it
		return nil
	}
	if err != nil {
		return err
	}
	return errors.Join(unix.Fadvise(int(f.Fd()), 0, 0, unix.FADV_DONTNEED), f.Close())
}
