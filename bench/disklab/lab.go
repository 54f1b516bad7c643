// Package disklab makes disks that have limits on latency, operations and bandwidth, and whose
// power can be cut. Each is a real file system on a loop device, whose blocks a FUSE server holds
// in memory. The package needs Linux and root.
//
// A file system whose FUSE connection stays open without a server hangs for ever, and so does each
// sync(2) on the machine. These rules prevent that, however the program ends:
//
//   - Only the server keeps /dev/fuse open. When it dies, all requests fail at once.
//   - The server never waits for its own disks. It stays outside of their mount namespace, and a
//     holder process does the last unmount.
//   - There is no PID namespace, whose end would kill the holder together with the others.
//   - A loop device has the flag autoclear from its creation on.
package disklab

import (
	"errors"
	"fmt"
	"io"
	"net/rpc"
	"os"
	"os/exec"
	"path/filepath"
	"runtime"
	"runtime/debug"
	"sync/atomic"
	"syscall"

	"golang.org/x/sys/unix"
)

// dirVariable tells the second process its directory.
const dirVariable = "DISKLAB_DIR"

// The second process inherits these descriptors.
const (
	fuseFD = 3 + iota
	controlFD
)

// Lab makes disks. It is safe for concurrent use.
type Lab struct {
	Dir string // a tmpfs that ends with the program

	server *rpc.Client
	disks  atomic.Int64
}

// holderInput stays open until this process ends. As a global, it is never finalized.
var holderInput io.WriteCloser

// Enter starts this program again with its own mounts and network, serves its disks, and exits with
// it. In that second process, Enter returns the lab.
//
// prepare runs only in the first process, which has the machine's network. It can build programs,
// and set variables for the second process.
func Enter(prepare func() error) (*Lab, error) {
	dir := os.Getenv(dirVariable)
	if dir != "" {
		return open(dir)
	}
	dir, err := os.MkdirTemp("", "cairn-disks-")
	if err != nil {
		return nil, err
	}
	if err := prepare(); err != nil {
		return nil, errors.Join(err, os.RemoveAll(dir))
	}
	code, err := serve(dir)
	if err != nil {
		err = fmt.Errorf("disklab: needs root, FUSE and namespaces: %w", err)
		return nil, errors.Join(err, os.RemoveAll(dir))
	}
	os.Exit(code)
	return nil, nil
}

// serve runs the second process, and returns its exit code.
func serve(dir string) (int, error) {
	self, err := os.Executable()
	if err != nil {
		return 0, err
	}
	// go-fuse would open it without close-on-exec.
	fd, err := unix.Open("/dev/fuse", unix.O_RDWR|unix.O_CLOEXEC, 0)
	if err != nil {
		return 0, fmt.Errorf("open /dev/fuse: %w", err)
	}
	pair, err := unix.Socketpair(unix.AF_UNIX, unix.SOCK_STREAM|unix.SOCK_CLOEXEC, 0)
	if err != nil {
		return 0, err
	}
	control := rpc.NewServer()
	if err := control.RegisterName("devices", &deviceServer{fuseFD: fd}); err != nil {
		return 0, err
	}
	go control.ServeConn(os.NewFile(uintptr(pair[0]), "control"))
	debug.SetGCPercent(25) // the heap is the content of the disks
	runtime.GOMAXPROCS(8)  // a request that sleeps keeps its processor for a while
	runtime.LockOSThread() // the second process gets its signal when this thread ends

	cmd := exec.Command(self, os.Args[1:]...)
	cmd.Env = append(os.Environ(), dirVariable+"="+dir)
	cmd.Stdout, cmd.Stderr = os.Stdout, os.Stderr
	cmd.ExtraFiles = []*os.File{os.NewFile(uintptr(fd), "fuse"),
		os.NewFile(uintptr(pair[1]), "control")}
	cmd.SysProcAttr = &syscall.SysProcAttr{Pdeathsig: syscall.SIGKILL,
		Unshareflags: syscall.CLONE_NEWNS | syscall.CLONE_NEWNET}
	if err := cmd.Start(); err != nil {
		return 0, err
	}
	_ = cmd.Wait() // the exit code has the result
	return cmd.ProcessState.ExitCode(), nil
}

// open sets up the namespaces of the second process.
func open(dir string) (*Lab, error) {
	unix.CloseOnExec(fuseFD)
	unix.CloseOnExec(controlFD)
	l := &Lab{Dir: filepath.Join(dir, "mounts"),
		server: rpc.NewClient(os.NewFile(controlFD, "control"))}
	if err := errors.Join(os.Unsetenv(dirVariable), l.holdMounts()); err != nil {
		return nil, err
	}
	if err := mount("tmpfs", l.Dir, "tmpfs", ""); err != nil {
		return nil, err
	}
	options := fmt.Sprintf("fd=%d,rootmode=40000,user_id=0,group_id=0,allow_other", fuseFD)
	err := mount("disklab", l.devices(), "fuse", options)
	if err := errors.Join(err, unix.Close(fuseFD)); err != nil {
		return nil, err
	}
	if err := l.server.Call("devices.Serve", request{}, nil); err != nil {
		return nil, err
	}
	return l, runTool("ip", "link", "set", "lo", "up")
}

func (l *Lab) devices() string { return filepath.Join(l.Dir, "devices") }

// holdMounts starts a process that outlives this one and its children. It then unmounts what is
// left, and removes the directory.
func (l *Lab) holdMounts() (err error) {
	const script = `cat; sleep 2; umount --lazy "$1"; rm -rf --one-file-system "$2"`
	holder := exec.Command("sh", "-c", script, "holder", l.Dir, filepath.Dir(l.Dir))
	holder.SysProcAttr = &syscall.SysProcAttr{Setsid: true} // no signal to our group reaches it
	holderInput, err = holder.StdinPipe()
	if err != nil {
		return err
	}
	if err := holder.Start(); err != nil {
		return errors.Join(err, holderInput.Close())
	}
	return nil
}

func mount(source, dir, kind, options string) error {
	if err := os.MkdirAll(dir, 0o700); err != nil {
		return err
	}
	if err := unix.Mount(source, dir, kind, 0, options); err != nil {
		return fmt.Errorf("disklab: mount %s at %s: %w", kind, dir, err)
	}
	return nil
}

func runTool(name string, args ...string) error {
	out, err := exec.Command(name, args...).CombinedOutput()
	if errors.Is(err, exec.ErrNotFound) {
		return fmt.Errorf("disklab: %w: install iproute2, e2fsprogs and xfsprogs", err)
	}
	if err != nil {
		return fmt.Errorf("disklab: %s %q: %w: %s", name, args, err, out)
	}
	return nil
}
