//go:build unix && !linux

package supervise

import (
	"fmt"
	"os"
	"os/exec"
	"strings"

	"golang.org/x/sys/unix"
)

func ownProgram() (string, error) { return os.Executable() }

// adoptOrphans does nothing here. A process whose parent has ended before the stop is not found.
func adoptOrphans() {}

func nameProcess(string)         {}
func hideMemory()                {}
func systemSignals() []os.Signal { return nil }

// tieGroup is not possible here. Instead, each program has a supervisor.
func tieGroup(int) (untie func()) { return func() {} }

// relayNotifications is only for systemd.
func relayNotifications(environ []string, _ *unit) (_ []string, end func(), _ error) {
	return environ, func() {}, nil
}

func systemStartBytes() int {
	limit, err := unix.SysctlUint32("kern.argmax")
	if err != nil {
		return 256 << 10 // the lowest value of macOS and the BSDs
	}
	return int(limit)
}

// processTree returns a function that finds the children of a process.
func processTree() (childrenOf func(pid int) []int) {
	children := map[int][]int{}
	ps := exec.Command("/bin/ps", "-A", "-o", "pid=", "-o", "ppid=")
	out, _ := ps.Output() // without it, only the command is known
	for line := range strings.Lines(string(out)) {
		var pid, parent int
		if _, err := fmt.Sscan(line, &pid, &parent); err == nil && pid != ps.Process.Pid {
			children[parent] = append(children[parent], pid)
		}
	}
	return func(pid int) []int { return children[pid] }
}
