//go:build !linux

package ports

import (
	"net"
	"strconv"
)

// reserve finds a free port. Only Linux lets a server listen on a port that another process holds,
// so elsewhere the port is released at once, and another process may take it.
func reserve(port int) (int, error) {
	l, err := net.Listen("tcp", "127.0.0.1:"+strconv.Itoa(port))
	if err != nil {
		return 0, err
	}
	return l.Addr().(*net.TCPAddr).Port, l.Close()
}
