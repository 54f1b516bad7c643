package datadir

import (
	"fmt"
	"path/filepath"
	"strings"

	"github.com/cairn-kv/cairn/internal/storage/vfs"
)

// droppedFile has the peer URLs of the members that a forced recovery has removed, and that have
// not come back, and those that the survivor had then (docs/format/progress.md).
const (
	droppedFile   = "dropped"
	droppedHead   = "cairn dropped 1\n"
	droppedFormat = 4       // of the directory
	maxDropped    = 1 << 20 // bytes
)

// Dropped returns what SaveDropped has stored, if anything.
func (d Dir) Dropped() ([]string, error) {
	path, err := d.memberFile(droppedFile)
	if err != nil {
		return nil, err
	}
	b, err := vfs.ReadFile(d.fs(), path, maxDropped)
	if vfs.IsNotExist(err) {
		return nil, nil
	}
	if err != nil {
		return nil, err
	}
	urls, ok := strings.CutPrefix(string(b), droppedHead)
	if !ok {
		return nil, fmt.Errorf("cairn: %s is damaged, or has an unknown version", path)
	}
	return strings.Fields(urls), nil
}

// SaveDropped stores peer URLs durably. It stores nothing in a directory of an earlier format.
func (d Dir) SaveDropped(urls []string) error {
	path, err := d.memberFile(droppedFile)
	if err != nil {
		return err
	}
	if n, err := readFormat(d.fs(), filepath.Dir(path)); err != nil || n < droppedFormat {
		return err
	}
	return d.putFile(path, droppedHead+strings.Join(urls, "\n")+"\n")
}
