package render

import (
	"cmp"
	"errors"
	"os"
	"sync"
)

// manyFiles is the number of files or folders from which one sync of their file system is worth
// it. That also waits for the writes of other programs.
const manyFiles = 32

// A syncGroup makes many files durable with one call. A nil group has no members.
type syncGroup struct {
	// dir is open before the first write, because the call reports only later errors.
	dir    *os.File
	device uint64

	mu     sync.Mutex
	joined int
	few    []*os.File // the first members stay open: if no more come, each gets its own sync
}

// newSyncGroup takes the highest number of files that may join. It returns nil if each has to be
// synced by itself.
func newSyncGroup(root *os.Root, files int) *syncGroup {
	if files < manyFiles {
		return nil
	}
	dir, err := root.Open(".")
	if err != nil {
		return nil
	}
	device, ok := deviceOf(dir)
	if !ok || !syncsAsAWhole(dir) {
		_ = dir.Close()
		return nil
	}
	return &syncGroup{dir: dir, device: device}
}

// join leaves the sync and the close of a file to the group. For a file of another file system, it
// does both at once.
func (g *syncGroup) join(f *os.File) error {
	if !g.admits(f) {
		return errors.Join(f.Sync(), f.Close())
	}
	if g.keep(f) {
		return nil
	}
	return f.Close()
}

// joinFolder reports whether the group will sync a folder.
func (g *syncGroup) joinFolder(root *os.Root, name string) bool {
	if g == nil {
		return false
	}
	dir, err := root.Open(name)
	if err != nil {
		return false
	}
	admitted := g.admits(dir)
	if !admitted || !g.keep(dir) {
		_ = dir.Close()
	}
	return admitted
}

func (g *syncGroup) admits(f *os.File) bool {
	if g == nil {
		return false
	}
	device, ok := deviceOf(f)
	return ok && device == g.device
}

// keep counts a member, and reports whether it has to stay open.
func (g *syncGroup) keep(f *os.File) bool {
	g.mu.Lock()
	defer g.mu.Unlock()
	g.joined++
	if g.joined >= manyFiles {
		return false
	}
	g.few = append(g.few, f)
	return true
}

// finish syncs the files that have joined.
func (g *syncGroup) finish() (err error) {
	if g == nil {
		return nil
	}
	defer func() { _ = g.dir.Close() }()
	many := g.joined >= manyFiles
	if many {
		err = syncFileSystem(g.dir)
	}
	for _, f := range g.few {
		if !many {
			err = cmp.Or(err, f.Sync())
		}
		err = cmp.Or(err, f.Close())
	}
	// The name of a staged file is random, but each try should have the same message.
	if failed, ok := errors.AsType[*os.PathError](err); ok {
		failed.Path = g.dir.Name()
	}
	return err
}
