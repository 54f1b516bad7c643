package process

import (
	"fmt"
	"os"
	"os/exec"
	"os/signal"
	"runtime"
	"strings"
	"syscall"

	"github.com/cairn-kv/cairn/test/process/launcher"
)

// labVariable names the directory for the disks of an isolated program.
const labVariable = "CAIRN_ISOLATED"

// Router is the address at which the members of a Network reach this program.
const Router = "198.18.0.1"

// keeper is the first process of the namespaces. When it ends, the kernel kills all others. A
// process that waits for a frozen disk cannot be killed, so the keeper thaws all disks before.
const keeper = `set -e
trap 'exit 130' INT TERM
trap 'for disk in "$CAIRN_ISOLATED"/*.disk; do fsfreeze -u "$disk" || true; done 2>/dev/null' EXIT
mount -t proc proc /proc
mkdir -p /run/netns
mount -t tmpfs tmpfs /run/netns
ip link set lo up
ip address add ` + Router + `/32 dev lo
echo 1 >/proc/sys/net/ipv4/ip_forward
"$@" &
wait $!`

// Isolated reports whether this program runs behind Isolate.
func Isolated() bool { return os.Getenv(labVariable) != "" }

// Isolate starts this program again, with its own network, mounts and processes, and exits with it.
// In that second process, it returns nil. Machines and disks exist only there, so no traffic leaves
// the test, and nothing is left behind, however the program ends. It needs root.
func Isolate() error {
	if Isolated() {
		return nil
	}
	if _, err := exec.LookPath("ip"); err != nil {
		return fmt.Errorf("%w: install iproute2", err)
	}
	self, err := os.Executable()
	if err != nil {
		return err
	}
	dir, err := os.MkdirTemp("", "cairn-lab")
	if err != nil {
		return err
	}
	runtime.LockOSThread() // the keeper gets its signal when this thread ends
	cmd := exec.Command("bash", append([]string{"-c", keeper, "keeper", self}, os.Args[1:]...)...)
	cmd.Env = append(launcher.WithoutProxies(), labVariable+"="+dir)
	cmd.Stdout, cmd.Stderr = os.Stdout, os.Stderr
	cmd.SysProcAttr = &syscall.SysProcAttr{Pdeathsig: syscall.SIGTERM,
		Cloneflags: syscall.CLONE_NEWNET | syscall.CLONE_NEWPID, Unshareflags: syscall.CLONE_NEWNS}
	if err := cmd.Start(); err != nil {
		_ = os.Remove(dir)
		return fmt.Errorf("cannot make namespaces, which needs root: %w", err)
	}
	interrupted := make(chan os.Signal, 1)
	signal.Notify(interrupted, syscall.SIGINT, syscall.SIGTERM)
	go func() { _ = cmd.Process.Signal(<-interrupted) }()
	_ = cmd.Wait() // the exit code has the result
	_ = os.RemoveAll(dir)
	os.Exit(cmd.ProcessState.ExitCode())
	return nil
}

// tool runs a program of the system, with input as its standard input.
func tool(input, name string, args ...string) error {
	cmd := exec.Command(name, args...)
	cmd.Stdin = strings.NewReader(input)
	if out, err := cmd.CombinedOutput(); err != nil {
		return fmt.Errorf("%s %q %s: %w: %s", name, args, input, err, out)
	}
	return nil
}
