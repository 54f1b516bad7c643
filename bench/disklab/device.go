package disklab

import (
	"context"
	"math/rand/v2"
	"sync"
	"syscall"
	"time"

	"github.com/hanwen/go-fuse/v2/fs"
	"github.com/hanwen/go-fuse/v2/fuse"
	"golang.org/x/sys/unix"
)

const deviceSize = 16 << 30

// Counters has the work that a disk has done since it was made.
type Counters struct {
	Operations int
	Read       int // bytes
	Written    int // bytes
}

// device is a disk in memory, which FUSE shows as one file. The loop device on that file sends only
// whole blocks.
type device struct {
	fs.Inode

	mu       sync.Mutex
	throttle throttle
	blocks   blockStore
	counters Counters
	off      bool
	chance   *rand.Rand
}

// sleep is more exact than time.Sleep, which can be a millisecond late.
func sleep(d time.Duration) {
	left := syscall.NsecToTimespec(int64(d))
	for d > 0 && syscall.Nanosleep(&left, &left) == syscall.EINTR {
	}
}

// await delays a request as the model demands, and adds its bytes to a counter.
func (d *device) await(bytes int, counter *int) {
	d.mu.Lock()
	*counter += bytes
	d.counters.Operations += operations(bytes)
	delay := d.throttle.delay(time.Now(), bytes)
	d.mu.Unlock()
	sleep(delay)
}

// complete gives a request its effect, unless the power is off.
func (d *device) complete(effect func()) syscall.Errno {
	d.mu.Lock()
	defer d.mu.Unlock()
	if d.off {
		return syscall.EIO
	}
	effect()
	return 0
}

func (d *device) Getattr(_ context.Context, _ fs.FileHandle, out *fuse.AttrOut) syscall.Errno {
	out.Mode, out.Size = 0o600, deviceSize
	out.SetTimeout(time.Hour)
	return 0
}

// Statfs tells the loop device the unit of a discard.
func (d *device) Statfs(_ context.Context, out *fuse.StatfsOut) syscall.Errno {
	out.Bsize = blockSize
	return 0
}

func (d *device) Open(context.Context, uint32) (fs.FileHandle, uint32, syscall.Errno) {
	return nil, fuse.FOPEN_DIRECT_IO | fuse.FOPEN_PARALLEL_DIRECT_WRITES, 0
}

func (d *device) Read(_ context.Context, _ fs.FileHandle, p []byte, at int64) (
	fuse.ReadResult, syscall.Errno) {
	d.await(len(p), &d.counters.Read)
	return fuse.ReadResultData(p), d.complete(func() {
		for i := 0; i < len(p); i += blockSize {
			copy(p[i:], d.blocks.read((at + int64(i)) / blockSize)[:])
		}
	})
}

func (d *device) Write(_ context.Context, _ fs.FileHandle, p []byte, at int64) (
	uint32, syscall.Errno) {
	d.await(len(p), &d.counters.Written)
	return uint32(len(p)), d.complete(func() {
		for i := 0; i < len(p); i += blockSize {
			d.blocks.write((at+int64(i))/blockSize, (*block)(p[i:]))
		}
	})
}

// Allocate is a request to write zeros, or a discard. A discard is free: it is there only to give
// back the memory of deleted files.
func (d *device) Allocate(_ context.Context, _ fs.FileHandle, at, size uint64,
	mode uint32) syscall.Errno {
	if mode&unix.FALLOC_FL_PUNCH_HOLE == 0 {
		d.await(int(size), &d.counters.Written)
	}
	return d.complete(func() {
		for n := at / blockSize; n < (at+size)/blockSize; n++ {
			d.blocks.write(int64(n), &zeros)
		}
	})
}

// Fsync is a flush of the write cache. It is free, as with most cloud volumes.
func (d *device) Fsync(context.Context, fs.FileHandle, uint32) syscall.Errno {
	return d.complete(d.blocks.flush)
}
