package vfs

import (
	"os"
	"syscall"
)

// openDirect returns nil if the file system has no direct writes.
func openDirect(name string) *os.File {
	f, _ := os.OpenFile(name, os.O_WRONLY|syscall.O_DIRECT, 0)
	return f
}
