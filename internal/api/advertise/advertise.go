// Package advertise decides which client URLs a caller gets in a list of members. Clients replace
// their endpoints by these URLs, so a loopback URL cuts off each client on another machine.
package advertise

import (
	"cmp"
	"net"
	"net/url"
	"slices"
	"sync/atomic"

	"github.com/cairn-kv/cairn/internal/api/access/address"
	"github.com/cairn-kv/cairn/internal/state/cluster"
)

// Caller is a client that asks for the members.
type Caller struct {
	From   string // its address and port
	Called string // the host that it has called, with a port unless the scheme implies it
}

// URLs is what one member knows of its advertised URLs. A nil URLs changes nothing.
type URLs struct {
	Self cluster.ID
	// IsDefault is set if no operator has chosen the URLs of this member.
	IsDefault bool

	misled atomic.Pointer[string]
}

// For returns the client URLs of a member for a caller.
func (u *URLs) For(c Caller, m cluster.Member) []string {
	if u == nil || !address.OnlyLoopback(m.ClientURLs) {
		return m.ClientURLs
	}
	called, err := url.Parse("//" + c.Called)
	if err != nil || called.Host != c.Called || called.Hostname() == "" {
		return m.ClientURLs
	}
	fromAfar := address.Network(c.From) != "" && !address.IsLoopback(address.Host(c.From))
	byName := !address.IsLoopback(called.Hostname())

	if m.ID == u.Self && u.IsDefault && (fromAfar || byName) {
		return withHost(m.ClientURLs, c.Called)
	}
	// The published port of a container is at localhost, although its calls come from afar.
	if fromAfar && byName {
		u.misled.Store(new(address.Host(c.From)))
	}
	return m.ClientURLs
}

// Misled returns the last host on another machine that has got only loopback URLs for a member, or
// "". It does not expire: a client that is cut off does not ask again.
func (u *URLs) Misled() string { return *cmp.Or(u.misled.Load(), new("")) }

func withHost(urls []string, host string) (out []string) {
	for _, text := range urls {
		if u, err := url.Parse(text); err == nil {
			u.Host = host
			text = u.String()
		}
		if !slices.Contains(out, text) {
			out = append(out, text)
		}
	}
	return out
}

// CalledByGRPC returns Caller.Called for the authority of a gRPC call that has arrived at a local
// address. Older releases of etcd's client leave out the port, or send a text that is no address.
func CalledByGRPC(authority string, local net.Addr) string {
	tcp, ok := local.(*net.TCPAddr)
	if !ok {
		return ""
	}
	u, err := url.Parse("//" + authority)
	if err != nil || u.Host != authority || u.Hostname() == "" {
		return tcp.String()
	}
	_, localPort, _ := net.SplitHostPort(tcp.String())
	return net.JoinHostPort(u.Hostname(), cmp.Or(u.Port(), localPort))
}
