package pebble

import (
	"errors"
	"maps"
	"slices"
	"strings"

	"github.com/cairn-kv/cairn/internal/base/slowlock"
	"github.com/cairn-kv/cairn/internal/storage/vfs"
)

// markerPrefix begins the names of the empty files that name pebble's manifest and its format.
const markerPrefix = "marker."

// markerFS is a file system that knows which markers must exist. A job that deletes empty files
// takes them, and pebble then finds no database at its next start.
type markerFS struct {
	vfs.FS

	mu    slowlock.Mutex  // held while a marker is made or removed
	found map[string]bool // by path
}

// Unwrap implements vfs.FS.
func (m *markerFS) Unwrap() vfs.FS { return m.FS }

func isMarkerFile(fs vfs.FS, path string) bool {
	return strings.HasPrefix(fs.PathBase(path), markerPrefix)
}

// findMarkers returns the paths of the markers of the last run.
func findMarkers(fs vfs.FS, dir string) (map[string]bool, error) {
	found := map[string]bool{}
	names, err := fs.List(dir)
	for _, name := range names {
		if isMarkerFile(fs, name) {
			found[fs.PathJoin(dir, name)] = true
		}
	}
	return found, err
}

// Create implements vfs.FS.
func (m *markerFS) Create(path string, category vfs.WriteCategory) (vfs.File, error) {
	if !isMarkerFile(m.FS, path) {
		return m.FS.Create(path, category)
	}
	m.mu.Lock()
	defer m.mu.Unlock()
	f, err := m.FS.Create(path, category)
	if err == nil {
		m.found[path] = true
	}
	return f, err
}

// Remove implements vfs.FS.
func (m *markerFS) Remove(path string) error {
	if isMarkerFile(m.FS, path) {
		m.mu.Lock()
		defer m.mu.Unlock()
		delete(m.found, path)
	}
	return m.FS.Remove(path)
}

// restore makes the missing markers again, and returns their paths. A name is all that they have.
func (m *markerFS) restore() (missing []string, err error) {
	m.mu.Lock()
	defer m.mu.Unlock()
	for _, path := range slices.Sorted(maps.Keys(m.found)) {
		_, failure := m.Stat(path)
		if vfs.IsNotExist(failure) {
			missing = append(missing, path)
			failure = errors.Join(vfs.WriteFile(m.FS, path, nil),
				vfs.SyncDir(m.FS, m.PathDir(path)))
		}
		err = errors.Join(err, failure)
	}
	return missing, err
}
