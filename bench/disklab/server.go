package disklab

import (
	"context"
	"fmt"
	"math/rand/v2"
	"runtime/debug"

	"github.com/hanwen/go-fuse/v2/fs"
	"github.com/hanwen/go-fuse/v2/fuse"
)

// deviceServer holds all devices. The process in the namespaces calls it through net/rpc.
type deviceServer struct {
	fuseFD int
	root   fs.Inode
}

// request is an alias, because net/rpc refuses named types that are not exported.
type request = struct {
	Device string
	Model  Model
}

// Serve begins to answer the kernel. The caller has mounted the FUSE connection.
func (s *deviceServer) Serve(request, *Counters) error {
	_, err := fs.Mount(fmt.Sprint("/dev/fd/", s.fuseFD), &s.root, &fs.Options{
		MountOptions: fuse.MountOptions{
			MaxWrite:          1 << 20,
			MaxBackground:     8192, // so that the queue of one disk never delays another disk
			ExtraCapabilities: fuse.CAP_ASYNC_DIO,
			DisableXAttrs:     true,
			DisableSplice:     true,
		}})
	return err
}

func (s *deviceServer) Add(q request, _ *Counters) error {
	d := &device{blocks: newBlockStore(), chance: rand.New(rand.NewPCG(1, 1))}
	node := s.root.NewPersistentInode(context.Background(), d, fs.StableAttr{})
	s.root.AddChild(q.Device, node, false)
	return nil
}

func (s *deviceServer) withDevice(q request, f func(*device)) error {
	node := s.root.GetChild(q.Device)
	if node == nil {
		return fmt.Errorf("disklab: disk %s is closed", q.Device)
	}
	d := node.Operations().(*device)
	d.mu.Lock()
	defer d.mu.Unlock()
	f(d)
	return nil
}

func (s *deviceServer) Remove(q request, _ *Counters) error {
	err := s.withDevice(q, func(d *device) { d.blocks = newBlockStore() })
	s.root.RmChild(q.Device)
	debug.FreeOSMemory()
	return err
}

func (s *deviceServer) SetModel(q request, _ *Counters) error {
	return s.withDevice(q, func(d *device) { d.throttle = throttle{Model: q.Model} })
}

func (s *deviceServer) Count(q request, out *Counters) error {
	return s.withDevice(q, func(d *device) { *out = d.counters })
}

func (s *deviceServer) CutPower(q request, _ *Counters) error {
	return s.withDevice(q, func(d *device) {
		d.off, d.throttle = true, throttle{}
		d.blocks.losePower(d.chance)
	})
}

func (s *deviceServer) PowerOn(q request, _ *Counters) error {
	return s.withDevice(q, func(d *device) { d.off = false })
}
