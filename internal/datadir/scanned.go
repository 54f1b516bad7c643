package datadir

import (
	"path/filepath"

	"github.com/cairn-kv/cairn/internal/datadir/layout"
)

// Scanned is a data directory together with its state at one moment. Scan it again after taking a
// lock, and after a change of its names.
type Scanned struct {
	Dir
	layout.State
}

// Scan reads the state of the directory. It returns an error if it cannot tell what is there.
func (d Dir) Scan() (Scanned, error) {
	state, err := layout.Scan(d.readFS(), d.location())
	return Scanned{Dir: d, State: state}, err
}

// plan scans the directory, and decides about an operation.
func (d Dir) plan(op layout.Operation) (Scanned, layout.Action, error) {
	s, err := d.Scan()
	if err != nil {
		return s, layout.Refuse, err
	}
	action, err := layout.Plan(s.State, op)
	return s, action, err
}

func (d Dir) location() layout.Location {
	return layout.Location{Root: d.Path, LogOption: d.WALPath, HomeName: d.home}
}

func (d Dir) locate() (layout.Paths, error) { return layout.Locate(d.readFS(), d.location()) }

// probe is for a step whose paths are no part of the state.
func (d Dir) probe() *layout.Probe { return layout.NewProbe(d.readFS()) }

// memberFile returns the path of a name in the directory of the member.
func (d Dir) memberFile(name string) (string, error) {
	home, err := layout.Home(d.readFS(), d.location())
	return filepath.Join(home, name), err
}

// findMemberFile also reports whether the file exists.
func (d Dir) findMemberFile(name string) (path string, found bool, err error) {
	if path, err = d.memberFile(name); err != nil {
		return "", false, err
	}
	found, err = layout.Exists(d.readFS(), path)
	return path, found, err
}
