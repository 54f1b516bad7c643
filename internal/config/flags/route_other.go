//go:build !linux

package flags

import "net"

// defaultHost returns nil: etcd looks for the default route only on Linux.
func defaultHost() (net.IP, error) { return nil, nil }
