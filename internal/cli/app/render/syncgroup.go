package render

import (
	"os"
	"sync/atomic"
)

// manyFiles is the number of files or folders from which one sync of their file system is worth
// it. That also waits for the writes of other programs.
const manyFiles = 32

// A syncGroup makes many files durable with one call. A nil group has no members.
type syncGroup struct {
	// dir is open before the first write, because the call reports only later errors.
	dir    *os.File
	device uint64
	joined atomic.Bool
}

// newSyncGroup returns nil if each file has to be synced by itself.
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

// join leaves a file to the sync of the group. It syncs one of another file system at once.
func (g *syncGroup) join(f *os.File) error {
	if g != nil && g.admits(f) {
		return nil
	}
	return f.Sync()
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
	defer func() { _ = dir.Close() }()
	return g.admits(dir)
}

func (g *syncGroup) admits(f *os.File) bool {
	device, ok := deviceOf(f)
	if !ok || device != g.device {
		return false
	}
	g.joined.Store(true)
	return true
}

// finish syncs the files that have joined.
func (g *syncGroup) finish() error {
	if g == nil {
		return nil
	}
	defer func() { _ = g.dir.Close() }()
	if !g.joined.Load() { // all files were right
		return nil
	}
	return syncFileSystem(g.dir)
}
