package child

import "syscall"

// DieWithParent makes the kernel kill a new process when this process ends, however it ends.
func DieWithParent() *syscall.SysProcAttr {
	return &syscall.SysProcAttr{Pdeathsig: syscall.SIGKILL}
}
