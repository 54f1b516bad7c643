package disklab

import (
	"errors"
	"fmt"
	"os"

	"golang.org/x/sys/unix"
)

// attachLoop returns a loop device for a file. The kernel detaches the device as soon as it is
// neither open nor mounted.
func attachLoop(file string) (*os.File, error) {
	backing, err := unix.Open(file, unix.O_RDWR|unix.O_DIRECT|unix.O_CLOEXEC, 0)
	if err != nil {
		return nil, fmt.Errorf("disklab: open %s: %w", file, err)
	}
	defer func() { _ = unix.Close(backing) }() // the device has its own reference
	control, err := os.OpenFile("/dev/loop-control", os.O_RDWR, 0)
	if err != nil {
		return nil, err
	}
	defer func() { _ = control.Close() }()
	config := &unix.LoopConfig{Fd: uint32(backing), Size: blockSize,
		Info: unix.LoopInfo64{Flags: unix.LO_FLAGS_AUTOCLEAR | unix.LO_FLAGS_DIRECT_IO}}
	for {
		loop, err := configureFreeLoop(control, config)
		// Another process can take the free device first, and can be detaching it again.
		if !errors.Is(err, unix.EBUSY) && !errors.Is(err, unix.ENXIO) {
			return loop, err
		}
	}
}

func configureFreeLoop(control *os.File, config *unix.LoopConfig) (*os.File, error) {
	n, err := unix.IoctlRetInt(int(control.Fd()), unix.LOOP_CTL_GET_FREE)
	if err != nil {
		return nil, fmt.Errorf("disklab: find a loop device: %w", err)
	}
	loop, err := os.OpenFile(fmt.Sprint("/dev/loop", n), os.O_RDWR, 0)
	if err != nil {
		return nil, err
	}
	if err := unix.IoctlLoopConfigure(int(loop.Fd()), config); err != nil {
		return nil, errors.Join(fmt.Errorf("disklab: set up %s: %w", loop.Name(), err), loop.Close())
	}
	return loop, nil
}
