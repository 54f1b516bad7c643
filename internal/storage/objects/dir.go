package objects

import (
	"bytes"
	"context"
	"crypto/rand"
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path"
	"path/filepath"
	"strings"
	"sync"
	"sync/atomic"
	"time"

	"github.com/cairn-kv/cairn/internal/base/errno"
	"github.com/cairn-kv/cairn/internal/storage/vfs"
)

// tempPrefix begins the name of a file at the top that is not an object yet.
const tempPrefix = ".tmp-"

type dir struct {
	root  string
	fs    vfs.FS // gives new files to the owner of the directory
	swept sync.Once
	// written is the folder at the top into which the last object has gone, or nil.
	written atomic.Pointer[string]
}

// Dir returns the store in a directory, whose file system must have hard links. The first Create
// makes the directory.
func Dir(root string) Store { return &dir{root: root, fs: vfs.OSAs(root)} }

func (d *dir) path(name string) string { return filepath.Join(d.root, filepath.FromSlash(name)) }

func (d *dir) Create(_ context.Context, name string, data []byte) error {
	d.swept.Do(d.sweep)
	file, temp := d.path(name), d.path(tempPrefix+rand.Text())
	top, _, isInFolder := strings.Cut(name, "/")
	if err := d.checkStillThere(top); err != nil {
		return err
	}
	if err := d.makeDir(filepath.Dir(file)); err != nil {
		return err
	}
	defer func() { _ = os.Remove(temp) }()
	if err := vfs.WriteFile(d.fs, temp, data); err != nil {
		return err
	}
	if err := os.Link(temp, file); errors.Is(err, fs.ErrExist) {
		return ErrExists
	} else if err != nil {
		return err
	}
	if isInFolder {
		d.written.Store(&top)
	}
	return vfs.SyncDir(d.fs, filepath.Dir(file))
}

// checkStillThere keeps Create from making a folder again that has vanished between two objects.
// After an unmount, that folder would be on the disk below.
func (d *dir) checkStillThere(top string) error {
	if written := d.written.Load(); written == nil || *written != top {
		return nil
	}
	if _, err := os.Stat(d.path(top)); errors.Is(err, fs.ErrNotExist) {
		return fmt.Errorf("%s has vanished: check that it is mounted", d.path(top))
	}
	return nil
}

// makeDir makes a directory and its parents durably.
func (d *dir) makeDir(dir string) error {
	parent := filepath.Dir(dir)
	if _, err := os.Stat(dir); !errors.Is(err, fs.ErrNotExist) || parent == dir {
		return err
	}
	if err := d.makeDir(parent); err != nil {
		return err
	}
	if err := d.fs.MkdirAll(dir, vfs.DirMode); err != nil {
		return err
	}
	return vfs.SyncDir(d.fs, parent)
}

// sweep deletes the files that crashes have left. Younger ones may be those of another process.
func (d *dir) sweep() {
	files, _ := os.ReadDir(d.root)
	for _, f := range files {
		if info, err := f.Info(); err == nil && strings.HasPrefix(f.Name(), tempPrefix) &&
			time.Since(info.ModTime()) > 24*time.Hour {
			_ = os.Remove(d.path(f.Name()))
		}
	}
}

func (d *dir) Get(ctx context.Context, name string) ([]byte, error) {
	file, err := os.Open(d.path(name))
	if errors.Is(err, fs.ErrNotExist) {
		return nil, ErrNotFound
	}
	if err != nil {
		return nil, markRefusal(err)
	}
	defer func() { _ = file.Close() }()
	var data bytes.Buffer
	if info, err := file.Stat(); err == nil {
		data.Grow(int(info.Size()) + bytes.MinRead)
	}
	_, err = data.ReadFrom(WithProgress(ctx, file))
	return data.Bytes(), markRefusal(err)
}

func markRefusal(err error) error {
	if errors.Is(err, fs.ErrPermission) || errno.IsDirectory(err) {
		return Refused(err)
	}
	return err
}

// List returns all names. A directory has no trace of deleted files, so it has nothing to skip.
func (d *dir) List(ctx context.Context, folder, _ string) (items []Item, _ error) {
	files, err := os.ReadDir(d.path(folder))
	if err != nil && !errors.Is(err, fs.ErrNotExist) {
		return nil, markRefusal(err)
	}
	for _, f := range files {
		noteProgress(ctx) // each file costs a request to a network file system
		switch info, err := f.Info(); {
		case errors.Is(err, fs.ErrNotExist), strings.HasPrefix(f.Name(), tempPrefix):
		case err != nil:
			return nil, err
		case f.IsDir():
			items = append(items, Item{Name: f.Name()})
		default:
			items = append(items, Item{f.Name(), info.Size()})
		}
	}
	return items, nil
}

func (d *dir) Delete(_ context.Context, name string) error {
	if err := os.Remove(d.path(name)); err != nil && !errors.Is(err, fs.ErrNotExist) {
		return err
	}
	for name = path.Dir(name); name != "." && os.Remove(d.path(name)) == nil; {
		if written := d.written.Load(); written != nil && *written == name {
			d.written.CompareAndSwap(written, nil)
		}
		name = path.Dir(name) // the folder was empty
	}
	return nil
}
