//go:build !linux

package listener

import (
	"net"
	"time"
)

// setUserTimeout does nothing: other systems have no such setting for each connection.
func setUserTimeout(*net.TCPConn, time.Duration) error { return nil }

// setUnsent does nothing: its effect is measured only on Linux.
func setUnsent(*net.TCPConn, int) error { return nil }
