package layout

import (
	"cmp"
	"path/filepath"

	"github.com/cairn-kv/cairn/internal/storage/vfs"
)

// Location is what the operator says about a data directory.
type Location struct {
	Root      string // --data-dir
	LogOption string // --wal-dir, or ""
	HomeName  string // the directory of the member in Root; "" stands for the one that a start uses
}

// Paths says where the files of the member are, or will be.
type Paths struct {
	Location
	Home  string // the directory of the member
	Log   string // the directory of the write-ahead log
	Taken bool   // Home is TakenDir
}

// Locate is the first part of Scan, for callers that only need a path.
func Locate(fs vfs.FS, at Location) (Paths, error) {
	p := NewProbe(fs)
	return p.locate(at), p.Err()
}

// Home is the first part of Locate. It does not touch the disk of the log.
func Home(fs vfs.FS, at Location) (string, error) {
	at.LogOption = ""
	paths, err := Locate(fs, at)
	return paths.Home, err
}

func (p *Probe) locate(at Location) Paths {
	s := Paths{Location: at, Home: filepath.Join(at.Root, cmp.Or(at.HomeName, MemberDir))}
	taken := filepath.Join(at.Root, TakenDir)
	if (at.HomeName == "" || s.Home == taken) && p.Exists(filepath.Join(taken, OriginFile)) {
		s.Home, s.Taken = taken, true
	}
	s.Log = p.locateLog(s)
	return s
}

func (s Paths) defaultLog() string { return filepath.Join(s.Home, "wal") }

func (p *Probe) locateLog(s Paths) string {
	if s.LogOption == "" {
		return s.defaultLog()
	}
	own := filepath.Join(s.LogOption, TakenDir)
	if s.Taken {
		rel, inside := Below(filepath.Join(s.Root, MemberDir), s.LogOption)
		if moved := filepath.Join(s.Home, rel); inside && p.IsDir(moved) {
			return moved
		}
		return own
	}
	if p.IsDir(own) && !p.HasLog(s.LogOption) && p.HasLog(own) {
		return own
	}
	return s.LogOption
}

// Below returns the path as seen from a directory. ok is false if it is not in the directory.
func Below(dir, path string) (rel string, ok bool) {
	dir, err := filepath.Abs(dir)
	if err != nil {
		return "", false
	}
	if path, err = filepath.Abs(path); err != nil {
		return "", false
	}
	rel, err = filepath.Rel(dir, path)
	return rel, err == nil && filepath.IsLocal(rel)
}

// Within is Below, also for two paths that reach one directory through different links.
func Within(dir, path string) (rel string, ok bool) {
	if rel, ok = Below(dir, path); ok {
		return rel, true
	}
	return Below(Resolved(dir), Resolved(path))
}

// Contains reports whether a path is Within a directory.
func Contains(dir, path string) bool {
	_, ok := Within(dir, path)
	return ok
}

// Resolved follows the links in the part of a path that exists.
func Resolved(path string) string {
	path, _ = filepath.Abs(path) // it fails only without a working directory
	if real, err := filepath.EvalSymlinks(path); err == nil {
		return real
	}
	if parent := filepath.Dir(path); parent != path && parent != "." {
		return filepath.Join(Resolved(parent), filepath.Base(path))
	}
	return path
}
