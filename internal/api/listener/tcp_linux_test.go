package listener

import (
	"net"
	"syscall"
	"testing"

	"github.com/stretchr/testify/require"
	"golang.org/x/sys/unix"
)

// The kernel notices a client that disappears without closing its connection, also while it still
// has data for this client.
func TestTheKernelNoticesTheEnd(t *testing.T) {
	_, c := pair(t, "tcp", "127.0.0.1:0")
	raw, err := c.socket.(*net.TCPConn).SyscallConn()
	require.NoError(t, err)
	timeout := func() (ms int) {
		require.NoError(t, raw.Control(func(fd uintptr) {
			var err error
			ms, err = unix.GetsockoptInt(int(fd), syscall.IPPROTO_TCP, unix.TCP_USER_TIMEOUT)
			require.NoError(t, err)
		}))
		return ms
	}
	require.Equal(t, 7000, timeout())
	require.NoError(t, raw.Control(func(fd uintptr) {
		on, err := syscall.GetsockoptInt(int(fd), syscall.SOL_SOCKET, syscall.SO_KEEPALIVE)
		require.NoError(t, err)
		require.Equal(t, 1, on)
	}))
}
