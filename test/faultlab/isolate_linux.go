package faultlab

import (
	"errors"
	"fmt"
	"os"
	"os/exec"
	"runtime"
	"syscall"
)

const dirVariable = "CAIRN_FAULTLAB_DIR"

func isolated() bool { return os.Getenv(dirVariable) != "" && os.Getpid() == 1 }

// Isolate starts this program again, with its own network, mounts and processes, and exits with it.
// In that second process, it returns.
func Isolate() error {
	if isolated() {
		return errors.Join(syscall.Mount("proc", "/proc", "proc", 0, ""),
			command("ip", "link", "set", "lo", "up"))
	}
	for _, tool := range []string{"ip", "nft", "strace"} {
		if _, err := exec.LookPath(tool); err != nil {
			return fmt.Errorf("%w: install iproute2, nftables and strace", err)
		}
	}
	dir, err := os.MkdirTemp("", "faultlab")
	if err != nil {
		return err
	}
	runtime.LockOSThread() // the child gets its signal when this thread ends
	child := exec.Command("/proc/self/exe", os.Args[1:]...)
	child.Env = append(os.Environ(), dirVariable+"="+dir)
	child.Stdout, child.Stderr = os.Stdout, os.Stderr
	child.SysProcAttr = &syscall.SysProcAttr{Pdeathsig: syscall.SIGKILL,
		Cloneflags: syscall.CLONE_NEWNET | syscall.CLONE_NEWPID, Unshareflags: syscall.CLONE_NEWNS}
	err = errors.Join(child.Run(), os.RemoveAll(dir))
	if child.ProcessState != nil {
		os.Exit(child.ProcessState.ExitCode())
	}
	return fmt.Errorf("cannot make namespaces, which needs root: %w", err)
}

func command(name string, args ...string) error {
	if out, err := exec.Command(name, args...).CombinedOutput(); err != nil {
		return fmt.Errorf("%s %q: %w: %s", name, args, err, out)
	}
	return nil
}
