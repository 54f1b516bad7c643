package ports

import (
	"errors"
	"net"
	"strconv"
	"strings"
	"syscall"
	"testing"

	"github.com/stretchr/testify/require"
)

// TestReserved: a server can listen on a reserved port, even after a restart. No other socket gets
// the port in between: neither a listener without a fixed port, nor an outgoing connection, nor
// another reservation.
func TestReserved(t *testing.T) {
	target, err := net.Listen("tcp", "127.0.0.1:0")
	require.NoError(t, err)
	defer func() { _ = target.Close() }()
	go func() {
		for {
			c, err := target.Accept()
			if err != nil {
				return
			}
			defer func() { _ = c.Close() }()
		}
	}()
	addr, err := Addr()
	require.NoError(t, err)
	port, err := strconv.Atoi(strings.TrimPrefix(addr, "127.0.0.1:"))
	require.NoError(t, err)
	for range 2 {
		_, err = reserve(port)
		require.Error(t, err, "a second reservation of the same port")
		local := &net.TCPAddr{IP: net.IPv4(127, 0, 0, 1), Port: port}
		_, err = net.Dial("tcp", addr)
		require.ErrorContains(t, err, "refused", "the port is reserved, but nobody serves there")
		l, err := net.ListenTCP("tcp", local)
		require.NoError(t, err, "a server listens on the reserved port")
		require.NoError(t, l.Close())
	}

	// The kernel may only choose this one port.
	only := func(_, _ string, c syscall.RawConn) error {
		var err error
		return errors.Join(c.Control(func(fd uintptr) {
			const ipLocalPortRange = 51 // IP_LOCAL_PORT_RANGE of Linux 6.3
			err = syscall.SetsockoptInt(int(fd), syscall.IPPROTO_IP, ipLocalPortRange,
				port<<16|port)
		}), err)
	}
	_, err = (&net.ListenConfig{Control: only}).Listen(t.Context(), "tcp", "127.0.0.1:0")
	if errors.Is(err, syscall.ENOPROTOOPT) {
		t.Skip("this kernel cannot be asked for a port of a range")
	}
	require.ErrorIs(t, err, syscall.EADDRINUSE, "a listener that asks for any port")
	_, err = (&net.Dialer{Control: only}).Dial("tcp", target.Addr().String())
	require.ErrorIs(t, err, syscall.EADDRNOTAVAIL, "the local port of a connection")
}
