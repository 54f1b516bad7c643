package datadir

import (
	"errors"
	"fmt"
	"io"
	"path/filepath"

	"github.com/cairn-kv/cairn/internal/datadir/layout"
)

// joiningFile has the memory of a member without data (docs/format/progress.md). It is outside of
// member/, so that the directory still counts as empty for a restore.
const joiningFile = layout.JoiningFile

var joiningForm = summed{name: "joining 1"}

// Reserve makes the directory, and keeps a restore and other joiners out of it.
func (d Dir) Reserve() (io.Closer, error) {
	if err := MakeDir(d.fs(), d.Path); err != nil {
		return nil, fmt.Errorf("cairn: cannot make the data directory %s: %w", d.Path, err)
	}
	return d.lockNames()
}

// joiningPath is in member/ only if the data directory itself is read-only.
func (d Dir) joiningPath() (string, error) {
	p, path := d.probe(), filepath.Join(d.Path, joiningFile)
	if home := d.etcdMember(); p.IsDir(home) && p.Place(home).FixedParent && !p.Exists(path) {
		path = filepath.Join(home, joiningFile)
	}
	return path, p.Err()
}

// ReadJoining reads what SaveJoining has stored, if anything.
func (d Dir) ReadJoining(memory any) error {
	path, err := d.joiningPath()
	if err != nil {
		return err
	}
	err = joiningForm.read(d, path, memory)
	if errors.Is(err, errBadSummed) {
		return fmt.Errorf("%w: delete it, and start with --initial-cluster-state=existing", err)
	}
	return err
}

// SaveJoining stores the memory of a joiner durably, as JSON.
func (d Dir) SaveJoining(memory any) error {
	path, err := d.joiningPath()
	if err != nil {
		return err
	}
	return joiningForm.write(d, path, memory)
}

// EndJoining deletes that memory. Call it when the member has a log.
func (d Dir) EndJoining() error {
	path, err := d.joiningPath()
	if err != nil {
		return err
	}
	if found, err := layout.Exists(d.readFS(), path); !found {
		return err
	}
	return d.fs().Remove(path)
}
