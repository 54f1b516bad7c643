//go:build unix && (!linux || race)

package rawio

import "syscall"

// Only Linux promises the numbers of its calls. And only from these functions does the race
// detector learn that a read of a socket comes after the write.

func read(fd int, b []byte) (int, error) { return syscall.Read(fd, b) }

func write(fd int, b []byte) (int, error) { return syscall.Write(fd, b) }
