package listener

import (
	"net"
	"syscall"
	"time"

	"golang.org/x/sys/unix"
)

// setUserTimeout has the kernel end a connection whose client acknowledges nothing
// (TCP_USER_TIMEOUT).
func setUserTimeout(c *net.TCPConn, d time.Duration) error {
	return setOption(c, unix.TCP_USER_TIMEOUT, int(d.Milliseconds()))
}

// setUnsent bounds the bytes that the kernel takes before it can send them (TCP_NOTSENT_LOWAT).
func setUnsent(c *net.TCPConn, bytes int) error {
	return setOption(c, unix.TCP_NOTSENT_LOWAT, bytes)
}

func setOption(c *net.TCPConn, option, value int) error {
	raw, err := c.SyscallConn()
	if err != nil {
		return err
	}
	var failed error
	err = raw.Control(func(fd uintptr) {
		failed = unix.SetsockoptInt(int(fd), syscall.IPPROTO_TCP, option, value)
	})
	if err != nil {
		return err
	}
	return failed
}
