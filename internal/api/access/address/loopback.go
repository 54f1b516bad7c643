package address

import (
	"net/netip"
	"net/url"
	"strings"
)

// IsLoopback reports whether a client that connects to a host reaches its own machine. That also
// holds for 0.0.0.0.
func IsLoopback(host string) bool {
	a, err := netip.ParseAddr(host)
	if err != nil {
		return strings.EqualFold(host, "localhost")
	}
	return a.Unmap().IsLoopback() || a.IsUnspecified()
}

// OnlyLoopback reports whether there are URLs, and all of them are of HTTP on a loopback host.
func OnlyLoopback(urls []string) bool {
	for _, text := range urls {
		u, err := url.Parse(text)
		if err != nil || !strings.HasPrefix(u.Scheme, "http") || !IsLoopback(u.Hostname()) {
			return false
		}
	}
	return len(urls) > 0
}
