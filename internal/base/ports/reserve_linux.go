package ports

import "syscall"

// reserve binds a socket to a port of 127.0.0.1, to any free one if port is 0, and never closes it.
func reserve(port int) (int, error) {
	fd, err := syscall.Socket(syscall.AF_INET, syscall.SOCK_STREAM|syscall.SOCK_CLOEXEC, 0)
	if err != nil {
		return 0, err
	}
	fail := func(err error) (int, error) {
		_ = syscall.Close(fd)
		return 0, err
	}
	// Bind without SO_REUSEADDR: it fails if any other socket is bound to the port, listening or
	// not.
	if err := syscall.Bind(fd, &syscall.SockaddrInet4{Port: port,
		Addr: [4]byte{127, 0, 0, 1}}); err != nil {
		return fail(err)
	}
	// From now on a server may share the port, because its socket sets the option, too.
	if err := syscall.SetsockoptInt(fd, syscall.SOL_SOCKET, syscall.SO_REUSEADDR, 1); err != nil {
		return fail(err)
	}
	name, err := syscall.Getsockname(fd)
	if err != nil {
		return fail(err)
	}
	return name.(*syscall.SockaddrInet4).Port, nil
}
