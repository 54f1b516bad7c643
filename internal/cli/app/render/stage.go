package render

import (
	"bytes"
	"crypto/rand"
	"errors"
	"io"
	"io/fs"
	"os"
	"path/filepath"
	"strings"
	"syscall"
	"time"

	"github.com/cairn-kv/cairn/internal/base/errno"
)

// OwnFiles begins the name of each file that render keeps for itself, beside those of the user.
const OwnFiles = ".cairn-render"

const (
	stagePrefix = OwnFiles + "-new-"
	// abandonedAfter is the age of a staged file whose process has died. No check runs so long.
	abandonedAfter = 10 * time.Minute
)

// disk is the whole file system, or an *os.Root, which no name and no link can leave.
type disk interface {
	OpenFile(name string, flag int, perm fs.FileMode) (*os.File, error)
	Stat(name string) (fs.FileInfo, error)
	Rename(from, to string) error
	Remove(name string) error
}

type wholeDisk struct{}

func (wholeDisk) OpenFile(name string, flag int, perm fs.FileMode) (*os.File, error) {
	return os.OpenFile(name, flag, perm)
}
func (wholeDisk) Stat(name string) (fs.FileInfo, error) { return os.Stat(name) }
func (wholeDisk) Rename(from, to string) error          { return os.Rename(from, to) }
func (wholeDisk) Remove(name string) error              { return os.Remove(name) }

// access says who may use a file.
type access struct {
	mode fs.FileMode
	uid  int // -1 for those that a new file gets
	gid  int // as uid
}

var private = access{mode: 0o600, uid: -1, gid: -1}

// forSecret keeps a mode that somebody has chosen for a group. One that lets everybody read comes
// from the time before the secret.
func (a access) forSecret() access {
	if a.mode&0o004 != 0 {
		a.mode &^= 0o077
	}
	return a
}

// oldFile is a file as it is before its replacement.
type oldFile struct {
	access
	size int64
}

// inspect returns nil if there is no such file.
func inspect(d disk, name string) (*oldFile, error) {
	info, err := d.Stat(name)
	switch {
	case errors.Is(err, fs.ErrNotExist):
		return nil, nil
	case err != nil:
		return nil, err
	case !info.Mode().IsRegular():
		return nil, errors.New("a folder or a special file has this name. Move it away")
	}
	return &oldFile{accessOf(info), info.Size()}, nil
}

// has reports whether the file has a content. A file that cannot be read gets replaced.
func (o *oldFile) has(d disk, name string, content []byte) bool {
	if o == nil || o.size != int64(len(content)) {
		return false
	}
	f, err := d.OpenFile(name, os.O_RDONLY, 0)
	if err != nil {
		return false
	}
	defer func() { _ = f.Close() }()
	old := make([]byte, len(content))
	_, err = io.ReadFull(f, old)
	return err == nil && bytes.Equal(old, content)
}

// staged is the next content of a file, synced, in a hidden file beside it.
type staged struct {
	disk    disk
	name    string
	dest    string
	content []byte
	access  access // which the file has got: only root can give a file away
}

// stage puts the tag into the name of the file, for removeAbandoned.
func stage(d disk, tag, dest string, content []byte, want access) (*staged, error) {
	return stageIn(nil, d, tag, dest, content, want)
}

// stageIn is stage for a file that is synced only when its group is finished.
func stageIn(
	group *syncGroup, d disk, tag, dest string, content []byte, want access,
) (*staged, error) {
	s := &staged{disk: d, dest: dest, content: content,
		name: filepath.Join(filepath.Dir(dest), stagePrefix+tag+rand.Text())}
	// O_NONBLOCK means nothing for a file. Without it, Go sets and clears it, with four calls.
	f, err := d.OpenFile(s.name, os.O_WRONLY|os.O_CREATE|os.O_EXCL|syscall.O_NONBLOCK, private.mode)
	if err != nil {
		return nil, s.withoutName(err)
	}
	_, err = f.Write(content)
	if err == nil {
		s.access, err = setAccess(f, want)
	}
	if err == nil {
		err = checkReaders(s.access, want)
	}
	if err = errors.Join(err, group.join(f)); err != nil {
		s.discard()
		return nil, s.withoutName(err)
	}
	return s, nil
}

// withoutName takes the random name out of an error, so that each try has the same message.
func (s *staged) withoutName(err error) error {
	return errors.New(strings.ReplaceAll(err.Error(), s.name, s.dest))
}

// replace puts the file in its place. The caller syncs the folder.
func (s *staged) replace() error {
	err := s.disk.Rename(s.name, s.dest)
	if err == nil {
		return nil
	}
	s.discard()
	if !errno.IsUnmovable(err) {
		return s.withoutName(err)
	}
	// A file that is mounted into a container can only be overwritten. It is never empty meanwhile.
	f, err := s.disk.OpenFile(s.dest, os.O_WRONLY, 0)
	if err != nil {
		return err
	}
	if _, err = setAccess(f, s.access); err == nil {
		_, err = f.Write(s.content)
	}
	if err == nil {
		err = f.Truncate(int64(len(s.content)))
	}
	return errors.Join(err, f.Sync(), f.Close())
}

func (s *staged) discard() { _ = s.disk.Remove(s.name) } // otherwise removeAbandoned gets it

// removeAbandoned removes the staged files that a killed process has left in a folder. What it
// cannot remove does no harm. lockedTag is empty, or a tag that no other process uses now.
func removeAbandoned(d disk, dir, lockedTag string) {
	f, err := d.OpenFile(dir, os.O_RDONLY, 0)
	if err != nil {
		return
	}
	defer func() { _ = f.Close() }()
	names, _ := f.Readdirnames(0)
	for _, name := range names {
		if !strings.HasPrefix(name, stagePrefix) {
			continue
		}
		own := lockedTag != "" && strings.HasPrefix(name, stagePrefix+lockedTag)
		name = filepath.Join(dir, name)
		info, err := d.Stat(name)
		if err == nil && (own || time.Since(info.ModTime()) > abandonedAfter) {
			_ = d.Remove(name)
		}
	}
}
