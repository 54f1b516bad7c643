package process

import (
	"errors"
	"fmt"
	"os"
	"sync"
	"time"

	"golang.org/x/sys/unix"
)

// Disk is a separate file system. Call Isolate first.
type Disk struct {
	Path string

	mu     sync.Mutex
	dir    *os.File
	frozen bool
}

// The requests of ioctl that fsfreeze makes.
const (
	fiFreeze = 0xC0045877
	fiThaw   = 0xC0045878
)

// NewDisk mounts an ext4 in a file. It uses only as much of the real disk as is written to it.
func NewDisk(bytes int64) (*Disk, error) {
	return mount(func(path string) error {
		if err := tool("", "mkfs.ext4", "-q", "-F", "-m", "0", "-E",
			"lazy_itable_init=0,lazy_journal_init=0", path+".image",
			fmt.Sprint(bytes>>10, "k")); err != nil {
			return err
		}
		return errors.Join(tool("", "mount", "-o", "loop", path+".image", path),
			os.Remove(path+".image")) // the loop device keeps it open
	})
}

// NewMemoryDisk mounts a file system in memory. It cannot freeze.
func NewMemoryDisk(bytes int64) (*Disk, error) {
	return mount(func(path string) error {
		return unix.Mount("tmpfs", path, "tmpfs", 0, fmt.Sprint("mode=700,size=", bytes))
	})
}

func mount(at func(path string) error) (d *Disk, err error) {
	if !Isolated() {
		return nil, errors.New("process: call Isolate first")
	}
	d = &Disk{}
	if d.Path, err = os.MkdirTemp(os.Getenv(labVariable), "*.disk"); err != nil {
		return nil, err
	}
	if err := at(d.Path); err != nil {
		return nil, err
	}
	d.dir, err = os.Open(d.Path)
	return d, err
}

// Close thaws the disk, and frees it as soon as no process uses it.
func (d *Disk) Close() error {
	return errors.Join(d.Thaw(), d.dir.Close(), unix.Unmount(d.Path, unix.MNT_DETACH))
}

// Freeze blocks all writes until Thaw. They are blocked when it returns.
func (d *Disk) Freeze() error { return d.setFrozen(true, fiFreeze) }

// Thaw lets the writes go on.
func (d *Disk) Thaw() error { return d.setFrozen(false, fiThaw) }

func (d *Disk) setFrozen(frozen bool, request uint) error {
	d.mu.Lock()
	defer d.mu.Unlock()
	if d.frozen == frozen {
		return nil
	}
	d.frozen = frozen
	return unix.IoctlSetInt(int(d.dir.Fd()), request, 0)
}

// Slow delays writes until stop is called: the disk accepts writes only for a short time in each
// interval. stop returns the errors in between.
func (d *Disk) Slow(apart, open time.Duration) (stop func() error) {
	err := d.Freeze()
	quit, done := make(chan struct{}), make(chan struct{})
	go func() {
		defer close(done)
		for tick := time.Tick(apart); err == nil; {
			select {
			case <-quit:
				return
			case <-tick:
			}
			err = d.Thaw()
			time.Sleep(open)
			err = errors.Join(err, d.Freeze())
		}
	}()
	return sync.OnceValue(func() error {
		close(quit)
		<-done
		return errors.Join(err, d.Thaw())
	})
}

// Fill uses up the free space of the disk, except for some bytes.
func (d *Disk) Fill(leave int64) error {
	f, err := os.Create(d.ballast())
	if err != nil {
		return err
	}
	var fs unix.Statfs_t
	at := int64(0)
	for step := int64(64 << 20); step >= 4096 && err == nil; {
		err = unix.Statfs(d.Path, &fs)
		tooMuch := leave > 0 && int64(fs.Bavail)*int64(fs.Bsize)-step < leave
		if tooMuch || unix.Fallocate(int(f.Fd()), 0, at, step) != nil {
			step /= 2
		} else {
			at += step
		}
	}
	return errors.Join(err, f.Close())
}

// Empty frees the space that Fill has used.
func (d *Disk) Empty() { _ = os.Remove(d.ballast()) }

func (d *Disk) ballast() string { return d.Path + "/ballast" }
