package datadir

import (
	"fmt"
	"path/filepath"

	"github.com/cairn-kv/cairn/internal/state/cluster"
	"github.com/cairn-kv/cairn/internal/state/history"
	"github.com/cairn-kv/cairn/internal/storage/vfs"
)

// removedFile exists after the member has learned of its removal (docs/format/progress.md). Earlier
// releases ignore it, so it needs no format of the directory.
const (
	removedFile   = "removed"
	removedLayout = "cairn removed 1\nmember %x\nhistory %x\n"
	maxRemoved    = 4 << 10 // bytes
)

// Removal says which data were removed from their cluster.
type Removal struct {
	Member  cluster.ID
	History history.ID // 0 if it is not known
}

func (r Removal) text() string {
	return fmt.Sprintf(removedLayout, uint64(r.Member), uint64(r.History))
}

// Covers reports whether the removal is about these data. An earlier release leaves the file in
// place when it forces a new cluster.
func (r Removal) Covers(member cluster.ID, of history.ID) bool {
	return r.Member == member && (r.History == of || r.History == 0 || of == 0)
}

// RemovalPath is the file that an operator deletes to let a removed member start.
func (d Scanned) RemovalPath() string { return filepath.Join(d.Home, removedFile) }

// Removal returns what SaveRemoval has stored, or the zero value.
func (d Scanned) Removal() (Removal, error) {
	b, err := vfs.ReadFile(d.fs(), d.RemovalPath(), maxRemoved)
	if vfs.IsNotExist(err) {
		return Removal{}, nil
	}
	if err != nil {
		return Removal{}, err
	}
	r, ok := parseRemoval(string(b))
	if !ok {
		return Removal{}, fmt.Errorf("%s is damaged, or has an unknown version", d.RemovalPath())
	}
	return r, nil
}

func parseRemoval(text string) (r Removal, ok bool) {
	_, err := fmt.Sscanf(text, removedLayout, (*uint64)(&r.Member), (*uint64)(&r.History))
	return r, err == nil && r.Member != 0 && r.text() == text
}

// SaveRemoval stores a removal durably.
func (d Dir) SaveRemoval(r Removal) error { return d.putMemberFile(removedFile, r.text()) }

// ClearRemoval deletes the stored removal, if there is one.
func (d Dir) ClearRemoval() error { return d.removeMemberFile(removedFile) }
