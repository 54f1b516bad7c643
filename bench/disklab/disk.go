package disklab

import (
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"strings"

	"golang.org/x/sys/unix"
)

// FileSystem says how a disk is formatted.
type FileSystem struct {
	kind      string
	mkfsFlags string
}

// The file systems.
var (
	// Ext4 is told that the disk has zeros. Otherwise it would write them during a measurement.
	Ext4 = FileSystem{"ext4", "-q -E nodiscard,assume_storage_prezeroed=1"}
	XFS  = FileSystem{"xfs", "-q -K"}
	// SlowSyncs keeps files in memory. Its only limit is Model.Sync, for the programs of
	// Disk.Launch. It counts no traffic, and its power cannot be cut.
	SlowSyncs = FileSystem{kind: "tmpfs"}
)

// Disk is a mounted file system of 16 GiB. Only its files take memory.
type Disk struct {
	Dir string // the mount point

	lab        *Lab
	name       string
	fileSystem FileSystem
	syncs      *syncDelayer // only with SlowSyncs
}

// NewDisk returns an empty disk without limits.
func (l *Lab) NewDisk(fileSystem FileSystem) (*Disk, error) {
	name := fmt.Sprintf("disk-%d-%d", os.Getpid(), l.disks.Add(1))
	d := &Disk{Dir: filepath.Join(l.Dir, name), lab: l, name: name, fileSystem: fileSystem}
	if err := d.call("Add"); err != nil {
		return nil, err
	}
	if fileSystem == SlowSyncs {
		var err error
		d.syncs, err = newSyncDelayer()
		return d, errors.Join(err, mount(name, d.Dir, fileSystem.kind, "size=16g"))
	}
	return d, d.withLoop(func(loop string) error {
		args := append(strings.Fields(fileSystem.mkfsFlags), loop)
		if err := runTool("mkfs."+fileSystem.kind, args...); err != nil {
			return err
		}
		return d.mount(loop)
	})
}

func (d *Disk) call(method string) error {
	return d.lab.server.Call("devices."+method, request{Device: d.name}, nil)
}

func (d *Disk) withLoop(f func(loop string) error) error {
	loop, err := attachLoop(filepath.Join(d.lab.devices(), d.name))
	if err != nil {
		return err
	}
	return errors.Join(f(loop.Name()), loop.Close())
}

func (d *Disk) mount(loop string) error { return mount(loop, d.Dir, d.fileSystem.kind, "discard") }

func (d *Disk) unmount() error {
	return os.NewSyscallError("umount "+d.Dir, unix.Unmount(d.Dir, 0))
}

// Launch calls start, which starts programs that use the disk.
func (d *Disk) Launch(start func() error) error {
	if d.syncs == nil {
		return start()
	}
	return d.syncs.run(start)
}

// SetModel sets the limits for all later requests.
func (d *Disk) SetModel(m Model) error {
	if d.syncs != nil {
		d.syncs.delay.Store(int64(m.Sync))
	}
	return d.lab.server.Call("devices.SetModel", request{d.name, m}, nil)
}

// Counters includes the work of the file system itself, such as its journal.
func (d *Disk) Counters() (c Counters, err error) {
	err = d.lab.server.Call("devices.Count", request{Device: d.name}, &c)
	return c, err
}

// Sync writes the page cache to the disk.
func (d *Disk) Sync() error { return runTool("sync", "--file-system", d.Dir) }

// CutPower loses a random half of the blocks that were written since the last flush. All requests
// then fail, also those under way.
func (d *Disk) CutPower() error { return d.call("CutPower") }

// PowerOn mounts the disk again after CutPower, without limits and with an empty page cache. No
// file of the disk may be open.
func (d *Disk) PowerOn() error {
	if err := d.unmount(); err != nil {
		return err
	}
	if err := d.call("PowerOn"); err != nil {
		return err
	}
	return d.withLoop(d.mount)
}

// Close unmounts the disk and frees its memory. No file of the disk may be open.
func (d *Disk) Close() error {
	if err := errors.Join(d.SetModel(Model{}), d.unmount()); err != nil {
		return err
	}
	return d.call("Remove")
}
