//go:build unix

package rawio

import "syscall"

const hasCalls = true

// nonBlocking reads or writes once. ready is false if the caller has to wait for the socket.
func nonBlocking(
	call func(fd int, b []byte) (int, error), fd uintptr, b []byte,
) (n int, ready bool, err error) {
	for {
		switch n, err = call(int(fd), b); err {
		case nil:
			return n, true, nil
		case syscall.EINTR:
		case syscall.EAGAIN:
			return 0, false, nil
		default:
			return 0, true, err
		}
	}
}
