package supervise

import (
	"bytes"
	"fmt"
	"os"
	"os/exec"
	"strconv"
	"syscall"

	"golang.org/x/sys/unix"
)

// ownProgram also works if an upgrade has replaced the file.
func ownProgram() (string, error) {
	const self = "/proc/self/exe"
	if _, err := os.Stat(self); err != nil {
		return exec.LookPath(os.Args[0])
	}
	return self, nil
}

// adoptOrphans makes this process the parent of each descendant whose parent ends.
func adoptOrphans() {
	_ = unix.Prctl(unix.PR_SET_CHILD_SUBREAPER, 1, 0, 0, 0) // some emulators refuse it
}

// nameProcess replaces "exe", which top would show. The kernel keeps 15 bytes.
func nameProcess(name string) { _ = os.WriteFile("/proc/self/comm", []byte(name), 0) }

func hideMemory() { _ = unix.Prctl(unix.PR_SET_DUMPABLE, 0, 0, 0, 0) }

// systemSignals has the real-time signals that neither Go nor a C library keeps for itself.
func systemSignals() []os.Signal {
	signals := []os.Signal{unix.SIGPWR}
	for sig := syscall.Signal(35); sig <= 64; sig++ {
		signals = append(signals, sig)
	}
	return signals
}

// systemStartBytes follows execve(2): a quarter of the stack, within fixed bounds.
func systemStartBytes() int {
	var stack unix.Rlimit
	_ = unix.Getrlimit(unix.RLIMIT_STACK, &stack) // it fails only for an unknown resource
	return int(min(max(stack.Cur/4, 128<<10), 6<<20))
}

// tieGroup makes the kernel kill a process group when this process ends, however it ends, until
// untie is called.
//
// When one end of a pipe is closed, the kernel signals the owner of the other end: see O_ASYNC and
// F_SETSIG in fcntl(2). This process has both ends, and either may be closed first.
func tieGroup(group int) (untie func()) {
	var ends [2]int
	if unix.Pipe2(ends[:], unix.O_CLOEXEC) != nil {
		return func() {} // the first process still dies with its parent
	}
	set := func(command, value int) {
		for _, end := range ends {
			_, _ = unix.FcntlInt(uintptr(end), command, value) // some emulators refuse it
		}
	}
	set(unix.F_SETOWN, -group)
	set(unix.F_SETSIG, int(unix.SIGKILL))
	set(unix.F_SETFL, unix.O_ASYNC)
	return func() {
		set(unix.F_SETFL, 0)
		_, _ = unix.Close(ends[0]), unix.Close(ends[1])
	}
}

// processTree returns a function that finds the children of a process.
func processTree() (childrenOf func(pid int) []int) {
	self := strconv.Itoa(os.Getpid())
	if seen, _ := os.Readlink("/proc/self"); seen != self {
		return func(int) []int { return nil } // there is no /proc, or that of another namespace
	}
	if _, err := os.Stat("/proc/self/task/" + self + "/children"); err == nil {
		return listedChildren
	}
	children := childrenByParent() // the kernel was built without CONFIG_PROC_CHILDREN
	return func(pid int) []int { return children[pid] }
}

// listedChildren reads the list of each thread, so other processes of the machine cost nothing.
func listedChildren(pid int) (children []int) {
	folder := "/proc/" + strconv.Itoa(pid) + "/task/"
	threads, _ := os.ReadDir(folder) // the process may have ended
	for _, thread := range threads {
		list, _ := os.ReadFile(folder + thread.Name() + "/children")
		for word := range bytes.FieldsSeq(list) {
			if child, err := strconv.Atoi(string(word)); err == nil {
				children = append(children, child)
			}
		}
	}
	return children
}

// childrenByParent reads each process of the machine.
func childrenByParent() map[int][]int {
	children := map[int][]int{}
	entries, _ := os.ReadDir("/proc")
	for _, e := range entries {
		pid, err := strconv.Atoi(e.Name())
		if err != nil {
			continue
		}
		if parent := parentOf(pid); parent != 0 {
			children[parent] = append(children[parent], pid)
		}
	}
	return children
}

// parentOf returns 0 if the process has ended.
func parentOf(pid int) (parent int) {
	stat, _ := os.ReadFile("/proc/" + strconv.Itoa(pid) + "/stat")
	var state string
	afterName := stat[bytes.LastIndexByte(stat, ')')+1:]
	_, _ = fmt.Sscan(string(afterName), &state, &parent)
	return parent
}
