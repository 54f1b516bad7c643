// Package address tells which client an address belongs to. A client is a host: see Host.
//
// One machine can have a whole IPv6 network. So a member divides by Network what strangers can use
// up: connections, the memory of arriving requests, processors for passwords, and the audit log.
package address

import (
	"cmp"
	"net/netip"
	"strings"
)

// Host returns an address without its port. It is "local" for a Unix socket, and for a program that
// embeds the member.
func Host(hostport string) string {
	host := hostport[:max(strings.LastIndexByte(hostport, ':'), 0)]
	return cmp.Or(strings.Trim(host, "[]"), "local")
}

// Network is NetworkOf for a host and port. It returns "" if the host is not an IP address.
func Network(hostport string) string {
	a, err := netip.ParseAddrPort(hostport)
	if err != nil {
		return ""
	}
	return NetworkOf(a.Addr())
}

// NetworkOf returns an IPv4 address itself. For IPv6 it returns the /64 network, because a provider
// gives each customer at least that many addresses.
func NetworkOf(a netip.Addr) string {
	a = a.Unmap().WithZone("")
	if a.Is6() {
		if p, err := a.Prefix(64); err == nil {
			return p.String()
		}
	}
	return a.String()
}
