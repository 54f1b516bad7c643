package virtual

import (
	"math"
	"math/rand/v2"
	"path/filepath"
	"strings"
	"sync"
	"sync/atomic"
	"syscall"
	"time"

	pebblevfs "github.com/cockroachdb/pebble/v2/vfs"

	"github.com/cairn-kv/cairn/internal/storage/vfs"
	"github.com/cairn-kv/cairn/internal/storage/vfs/vfstest"
)

// Hang as a delay lasts until the repair.
const Hang = time.Duration(math.MaxInt64)

// usualSync is the time of a sync on a good disk. Without it, a crash would never come between a
// write and its sync.
const usualSync = 500 * time.Microsecond

// volumeBytes is the size of a disk that a test fills.
const volumeBytes = 1 << 30

// The files of the log and of the database have these parts in their paths.
const (
	logFiles      = "/member/wal"
	databaseFiles = "/member/db"
)

// disk is a file system in memory whose operations take virtual time.
type disk struct {
	*vfstest.Faults
	files *vfstest.Memory
	birth vfs.Birth // of all files; only a copy of the files changes it

	mu       sync.Mutex
	repaired chan struct{} // closed by repair, to end the delays that have begun

	shortage atomic.Pointer[spaceShortage] // nil while the disk does not tell its size
}

// spaceShortage is the free space of the volume with the paths that contain files.
type spaceShortage struct {
	files string
	free  uint64
}

func newDisk() *disk { return diskWith(vfstest.NewMemory()) }

func diskWith(files *vfstest.Memory) *disk {
	d := &disk{Faults: vfstest.NewFaults(files, 0), files: files, repaired: make(chan struct{})}
	d.birth = 1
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

// GetDiskUsage implements vfs.FS.
func (d *disk) GetDiskUsage(path string) (pebblevfs.DiskUsage, error) {
	shortage := d.shortage.Load()
	if shortage == nil {
		return d.Faults.GetDiskUsage(path)
	}
	free := uint64(volumeBytes)
	if strings.Contains(path, shortage.files) {
		free = shortage.free
	}
	return pebblevfs.DiskUsage{AvailBytes: free, TotalBytes: volumeBytes}, nil
}

// Birth implements vfs.BirthKeeper.
func (d *disk) Birth(string) vfs.Birth { return d.birth }

// fill leaves some bytes free for the paths that contain files. With 0 bytes, their writes fail.
func (d *disk) fill(files string, free uint64) {
	d.shortage.Store(&spaceShortage{files, free})
	if free == 0 {
		d.Add(vfstest.Rule{Op: vfstest.OpWrite, Path: files, Err: syscall.ENOSPC})
	}
}

func (d *disk) repair() {
	if d.shortage.Load() != nil {
		d.fill("", volumeBytes)
	}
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
	after := diskWith(files)
	after.birth = d.birth
	return after, err
}
