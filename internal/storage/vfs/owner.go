package vfs

import (
	"os"
	"path/filepath"

	"github.com/cockroachdb/pebble/v2/vfs"
)

// OSAs is OS for files of another user. If root runs the process, everything that it creates gets
// the owner of the first of these paths that exists and is not root's. If another user of its group
// runs the process, the group gets the owner's rights. So that user can go on with the files,
// however the process ends.
func OSAs(paths ...string) FS { return osFS{vfs.Default, ownerOf(paths)} }

// NewGradualAs is NewGradual with the owner of OSAs.
func NewGradualAs(paths ...string) *Gradual {
	g := NewGradual()
	g.owner = ownerOf(paths)
	return g
}

// owner gets new files. The zero value leaves them to the user of the process.
type owner struct {
	user  int
	group int
	// shared is set if the process cannot give files away, and shares them with the group instead.
	shared bool
}

func (o owner) take(name string, mode os.FileMode) {
	switch {
	case o.shared:
		if os.Lchown(name, -1, o.group) == nil { // another group must not get the rights
			_ = os.Chmod(name, mode|mode&0o700>>3)
		}
	case o.user != 0:
		_ = os.Lchown(name, o.user, o.group) // root in a container may lack the right
	}
}

func (o osFS) MkdirAll(dir string, mode os.FileMode) error {
	var made []string
	for at := dir; o.owner.user != 0 && at != filepath.Dir(at); at = filepath.Dir(at) {
		if _, err := os.Lstat(at); !IsNotExist(err) {
			break
		}
		made = append(made, at)
	}
	err := o.FS.MkdirAll(dir, mode)
	for _, name := range made {
		o.owner.take(name, mode)
	}
	return err
}
