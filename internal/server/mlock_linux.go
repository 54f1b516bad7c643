package server

import (
	"fmt"
	"syscall"
)

// lockOnFault is MCL_ONFAULT: pages are locked when they are first used. Go reserves much more
// address space than it uses.
const lockOnFault = 4

// lockMemory keeps the memory of the process from being swapped to disk.
func lockMemory() error {
	if err := syscall.Mlockall(syscall.MCL_CURRENT | syscall.MCL_FUTURE | lockOnFault); err != nil {
		return fmt.Errorf("--memory-mlock: cannot lock the memory: %w. "+
			"Raise the limit of locked memory: 'ulimit -l unlimited', or LimitMEMLOCK=infinity in systemd", err)
	}
	return nil
}
