package datadir

import (
	"errors"
	"fmt"
	"io"
	"path/filepath"

	"github.com/cairn-kv/cairn/internal/storage/vfs"
)

// joiningFile has the memory of a member without data (docs/format/progress.md). It is outside of
// member/, so that the directory still counts as empty for a restore.
const joiningFile = "joining"

var joiningForm = summed{name: "joining 1"}

// Empty reports whether the directory has no data of a cairn or an etcd, nor a part of any.
func (d Dir) Empty() bool {
	return !d.HasLog() && !d.hasEtcd() && !d.taken() && !d.hasDatabase() && d.CheckNew() == nil
}

// Reserve makes the directory, and keeps a restore and other joiners out of it.
func (d Dir) Reserve() (io.Closer, error) {
	if err := MakeDir(d.fs(), d.Path); err != nil {
		return nil, fmt.Errorf("cairn: cannot make the data directory %s: %w", d.Path, err)
	}
	return d.lockNames()
}

// joiningPath is in member/ only if the data directory itself is read-only.
func (d Dir) joiningPath() string {
	if isDir(d.fs(), d.etcdMember()) && vfs.PlaceOf(d.fs(), d.etcdMember()).FixedParent &&
		!exists(d.fs(), filepath.Join(d.Path, joiningFile)) {
		return filepath.Join(d.etcdMember(), joiningFile)
	}
	return filepath.Join(d.Path, joiningFile)
}

// ReadJoining reads what SaveJoining has stored, if anything.
func (d Dir) ReadJoining(memory any) error {
	err := joiningForm.read(d, d.joiningPath(), memory)
	if errors.Is(err, errBadSummed) {
		return fmt.Errorf("%w: delete it, and start with --initial-cluster-state=existing", err)
	}
	return err
}

// SaveJoining stores the memory of a joiner durably, as JSON.
func (d Dir) SaveJoining(memory any) error { return joiningForm.write(d, d.joiningPath(), memory) }

// EndJoining deletes that memory. Call it when the member has a log.
func (d Dir) EndJoining() error {
	if path := d.joiningPath(); exists(d.fs(), path) {
		return d.fs().Remove(path)
	}
	return nil
}
