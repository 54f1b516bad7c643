package virtual

import (
	"math"
	"math/rand/v2"
	"path/filepath"
	"sync"
	"time"

	"github.com/cairn-kv/cairn/internal/storage/vfs"
	"github.com/cairn-kv/cairn/internal/storage/vfs/vfstest"
)

// Hang as a delay lasts until the repair.
const Hang = time.Duration(math.MaxInt64)

// usualSync is the time of a sync on a good disk. Without it, a crash would never come between a
// write and its sync.
const usualSync = 500 * time.Microsecond

// The files of the log and of the database have these parts in their paths.
const (
	logFiles      = "/member/wal"
	databaseFiles = "/member/db"
)

// disk is a file system in memory whose operations take virtual time.
type disk struct {
	*vfstest.Faults
	files *vfstest.Memory

	mu       sync.Mutex
	repaired chan struct{} // closed by repair, to end the delays that have begun
}

func newDisk() *disk { return diskWith(vfstest.NewMemory()) }

func diskWith(files *vfstest.Memory) *disk {
	d := &disk{Faults: vfstest.NewFaults(files, 0), files: files, repaired: make(chan struct{})}
	d.Sleep(d.sleep)
	d.delay("", 0)
	return d
}

func (d *disk) sleep(delay time.Duration) {
	d.mu.Lock()
	repaired := d.repaired
	d.mu.Unlock()
	var over <-chan time.Time
	if delay != Hang {
		over = time.After(delay)
	}
	select {
	case <-over:
	case <-repaired:
	}
}

// delay slows down some operations on the paths that contain files. It replaces the last delay.
func (d *disk) delay(files string, by time.Duration, ops ...vfstest.Op) {
	d.Clear()
	for _, op := range ops {
		d.Add(vfstest.Rule{Op: op, Path: files, Delay: by})
	}
	d.Add(vfstest.Rule{Op: vfstest.OpSync, Path: logFiles, Delay: usualSync})
}

func (d *disk) repair() {
	d.delay("", 0)
	d.mu.Lock()
	defer d.mu.Unlock()
	close(d.repaired)
	d.repaired = make(chan struct{})
}

// calls returns the number of all operations so far.
func (d *disk) calls() (n int64) {
	for op := vfstest.OpCreate; op <= vfstest.OpStat; op++ {
		n += int64(d.Count(op))
	}
	return n
}

// crash returns the disk after a power loss, with the data directory under a new name.
func (d *disk) crash(oldDir, newDir string) (*disk, error) {
	files := d.files.Crash(rand.Uint64(), vfstest.Loss{KeepPercent: 50, TornPercent: 10})
	err := files.Rename(oldDir, newDir)
	if err == nil {
		err = vfs.SyncDir(files, filepath.Dir(newDir))
	} else if vfs.IsNotExist(err) { // a spare may have no file yet
		err = nil
	}
	return diskWith(files), err
}
