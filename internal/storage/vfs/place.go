package vfs

import (
	"errors"
	"os"
	"path/filepath"
	"runtime"
	"strings"

	"github.com/cairn-kv/cairn/internal/base/errno"
)

// Place says how the operator has tied a directory to a disk. To rename, replace or delete such a
// directory either fails, or moves the data to another disk.
type Place struct {
	// Link is the target if the name is a symbolic link.
	Link string
	// Mount is a mount point at or below the directory.
	Mount string
	// FixedParent is set if the process may not change the name in its parent directory.
	FixedParent bool
	// Err is set if the place is not known.
	Err error
}

// Chosen reports whether the directory, or a part of it, may be on another disk than its parent.
func (p Place) Chosen() bool { return p.Link != "" || p.Mount != "" }

// Pinned reports whether the directory must keep its name.
func (p Place) Pinned() bool { return p != Place{} }

// Placer is a file system that can have links, mounts and permissions.
type Placer interface {
	Place(name string) Place
}

// PlaceOf returns the place of a name, which need not exist.
func PlaceOf(fs FS, name string) Place {
	if p, ok := fs.(Placer); ok {
		return p.Place(name)
	}
	return Place{}
}

// Place implements Placer.
func (osFS) Place(name string) (p Place) {
	name, err := filepath.Abs(name)
	if err != nil {
		return p
	}
	p.Link, err = os.Readlink(name)
	if !errno.IsInvalid(err) { // it is no link
		p.noteFailure(err)
	}
	p.FixedParent = fixedParent(name)
	real, err := filepath.EvalSymlinks(name)
	p.noteFailure(err)
	if err == nil {
		table, _ := os.ReadFile("/proc/self/mounts") // only Linux has it
		if p.Mount = mountIn(string(table), real); p.Mount == "" && otherDevice(real) {
			p.Mount = real
		}
	}
	return p
}

// noteFailure passes over the errors that a sound disk gives: Windows cannot follow the links to
// some volumes, and a process may work below a directory that it may not enter.
func (p *Place) noteFailure(err error) {
	if IsUnreadable(err) && !errors.Is(err, os.ErrPermission) && runtime.GOOS != "windows" {
		p.Err = err
	}
}

var mountEscapes = strings.NewReplacer(`\040`, " ", `\011`, "\t", `\012`, "\n", `\134`, `\`)

// mountIn returns the first mount point of the table that is at or below a directory.
func mountIn(table, dir string) string {
	for line := range strings.Lines(table) {
		if f := strings.SplitN(line, " ", 3); len(f) == 3 {
			point := mountEscapes.Replace(f[1])
			if point == dir || strings.HasPrefix(point, dir+"/") {
				return point
			}
		}
	}
	return ""
}
