//go:build !linux

package child

import "syscall"

// DieWithParent has no effect here: only Linux can end a process with its parent.
func DieWithParent() *syscall.SysProcAttr { return nil }
