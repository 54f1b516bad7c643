package pebble

import (
	"fmt"
	"hash/crc32"
	"io"
	"strings"
	"sync"

	pvfs "github.com/cockroachdb/pebble/v2/vfs"

	"github.com/cairn-kv/cairn/internal/storage/vfs"
)

// The names of the files that a start reads before the tables.
const (
	manifestPrefix = "MANIFEST-"
	optionsPrefix  = "OPTIONS-"
	// Pebble writes the options under a name with this suffix, and renames the file.
	temporarySuffix = ".dbtmp"
)

var castagnoli = crc32.MakeTable(crc32.Castagnoli)

// catalogFS is a file system that keeps checksums of pebble's newest manifest and options. The
// files cannot tell whether they are whole: the options have no checksum, and pebble takes a
// damaged record of the manifest for its end.
type catalogFS struct {
	vfs.FS
	idle idleTables

	mu        sync.Mutex
	manifest  *fileSum
	options   *fileSum
	temporary *fileSum
	pinned    map[string]pins // by path
}

// pins are the readers of a file that pebble does not know of.
type pins struct {
	count     int
	removeDue bool
}

// fileSum describes the start of a file, as pebble has written it or has read it at the start.
type fileSum struct {
	name   string
	length int64
	crc    uint32
	ended  bool // a write has failed, so nobody knows what follows
}

// Unwrap implements vfs.FS.
func (c *catalogFS) Unwrap() vfs.FS { return c.FS }

// Create implements vfs.FS.
func (c *catalogFS) Create(path string, category vfs.WriteCategory) (vfs.File, error) {
	f, err := c.FS.Create(path, category)
	if err != nil {
		return nil, err
	}
	return c.follow(path, f), nil
}

// Open implements vfs.FS. The manifest of the last run stays in use until the first flush.
func (c *catalogFS) Open(path string, opts ...pvfs.OpenOption) (vfs.File, error) {
	f, err := c.FS.Open(path, opts...)
	if err != nil {
		return nil, err
	}
	return c.follow(path, f), nil
}

// Rename implements vfs.FS.
func (c *catalogFS) Rename(from, to string) error {
	if err := c.FS.Rename(from, to); err != nil {
		return err
	}
	c.mu.Lock()
	defer c.mu.Unlock()
	name := c.PathBase(to)
	if strings.HasPrefix(name, optionsPrefix) && c.temporary != nil {
		c.options, c.temporary = c.temporary, nil
		c.options.name = name
	}
	return nil
}

func (c *catalogFS) follow(path string, f vfs.File) vfs.File {
	name := c.PathBase(path)
	isManifest := strings.HasPrefix(name, manifestPrefix)
	if !isManifest && !strings.HasSuffix(name, temporarySuffix) {
		return f
	}

	c.mu.Lock()
	defer c.mu.Unlock()
	sum := &fileSum{name: name}
	if isManifest {
		c.manifest = sum
	} else {
		c.temporary = sum
	}
	return &summedFile{File: f, catalog: c, sum: sum}
}

// Remove implements vfs.FS.
func (c *catalogFS) Remove(path string) error {
	c.mu.Lock()
	if c.manifest != nil && c.manifest.name == c.PathBase(path) {
		c.manifest = nil // pebble could not complete it
	}
	c.mu.Unlock()

	if c.changePins(path, func(p *pins) { p.removeDue = true }).count > 0 {
		return nil
	}
	return c.removeNow(path)
}

func (c *catalogFS) removeNow(path string) error {
	defer c.changePins(path, func(p *pins) { p.removeDue = false })
	c.idle.closeFile(path)
	return c.FS.Remove(path)
}

// pin delays the removal of a file that Verify or Records has open. Windows would refuse it, and
// pebble does not try again before its next start. If the removal is due or has begun, ok is false,
// and the caller must not open the file.
func (c *catalogFS) pin(path string) (unpin func(), ok bool) {
	c.changePins(path, func(p *pins) {
		if ok = !p.removeDue; ok {
			p.count++
		}
	})
	if !ok {
		return nil, false
	}
	return func() {
		if p := c.changePins(path, func(p *pins) { p.count-- }); p.count == 0 && p.removeDue {
			_ = c.removeNow(path) // the next start removes what is left
		}
	}, true
}

func (c *catalogFS) changePins(path string, change func(*pins)) pins {
	c.mu.Lock()
	defer c.mu.Unlock()
	if c.pinned == nil {
		c.pinned = map[string]pins{}
	}
	p := c.pinned[path]
	change(&p)
	c.pinned[path] = p
	if p == (pins{}) {
		delete(c.pinned, path)
	}
	return p
}

// sums returns those of the files that are in use.
func (c *catalogFS) sums() (all []fileSum) {
	c.mu.Lock()
	defer c.mu.Unlock()
	for _, sum := range []*fileSum{c.manifest, c.options} {
		if sum != nil {
			all = append(all, *sum)
		}
	}
	return all
}

// has reports whether a file is still in use.
func (c *catalogFS) has(name string) bool {
	for _, sum := range c.sums() {
		if sum.name == name {
			return true
		}
	}
	return false
}

// summedFile is read or written in order, by one goroutine at a time.
type summedFile struct {
	vfs.File
	catalog *catalogFS
	sum     *fileSum
}

// Read implements vfs.File.
func (f *summedFile) Read(p []byte) (int, error) {
	n, err := f.File.Read(p)
	f.add(n, crc32.Update(f.sum.crc, castagnoli, p[:n]), nil)
	return n, err
}

// Write implements vfs.File.
func (f *summedFile) Write(p []byte) (int, error) {
	crc := crc32.Update(f.sum.crc, castagnoli, p) // Write may change its argument
	n, err := f.File.Write(p)
	f.add(n, crc, err)
	return n, err
}

func (f *summedFile) add(n int, crc uint32, err error) {
	f.catalog.mu.Lock()
	defer f.catalog.mu.Unlock()
	f.sum.ended = f.sum.ended || err != nil
	if !f.sum.ended {
		f.sum.length, f.sum.crc = f.sum.length+int64(n), crc
	}
}

// verify compares the file on the disk with the sum.
func (s *fileSum) verify(f *vfs.UncachedFile) error {
	// The manifest grows meanwhile, and pebble passes over what follows its last record.
	if strings.HasPrefix(s.name, optionsPrefix) && f.Size() > s.length {
		return fmt.Errorf("it has more than the %d bytes that were written", s.length)
	}
	crc := crc32.New(castagnoli)
	n, err := io.Copy(crc, io.NewSectionReader(f, 0, s.length))
	if err == nil && (n != s.length || crc.Sum32() != s.crc) {
		return fmt.Errorf("its first %d bytes are not those that were written", s.length)
	}
	return err
}
