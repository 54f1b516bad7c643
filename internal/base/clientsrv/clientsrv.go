// Package clientsrv finds the members of a cluster in the DNS. A domain lists their addresses for
// clients in SRV records: those with TLS as _etcd-client-ssl._tcp, the others as _etcd-client._tcp.
package clientsrv

import (
	"context"
	"fmt"
	"net"
	"strconv"
	"strings"
)

// Resolver looks up SRV records. net.Resolver implements it.
type Resolver interface {
	LookupSRV(ctx context.Context, service, proto, name string) (cname string, addrs []*net.SRV,
		err error)
}

// Endpoint is the address of one member.
type Endpoint struct {
	Addr   string // host:port
	Secure bool   // the member speaks TLS
	// Priority and Weight say how to distribute connections: use the endpoints with the lowest
	// priority, each as often as its weight says.
	Priority uint16
	Weight   uint16
}

// URL returns the endpoint with its scheme.
func (e Endpoint) URL() string {
	if e.Secure {
		return "https://" + e.Addr
	}
	return "http://" + e.Addr
}

// Lookup returns the endpoints of a domain, those with TLS first. The suffix, if there is one, is
// appended to the names of the services.
func Lookup(ctx context.Context, r Resolver, domain, suffix string) ([]Endpoint, error) {
	if suffix != "" {
		suffix = "-" + suffix
	}
	secure, errSecure := lookup(ctx, r, "etcd-client-ssl"+suffix, domain, true)
	plain, errPlain := lookup(ctx, r, "etcd-client"+suffix, domain, false)
	if errSecure != nil && errPlain != nil {
		return nil, fmt.Errorf("dns lookup errors: %w and %w", errSecure, errPlain)
	}
	return append(secure, plain...), nil
}

func lookup(ctx context.Context, r Resolver, service, domain string, secure bool) ([]Endpoint,
	error) {
	_, records, err := r.LookupSRV(ctx, service, "tcp", domain)
	if err != nil {
		return nil, err
	}
	out := make([]Endpoint, len(records))
	for i, rec := range records {
		host := strings.TrimSuffix(rec.Target, ".")
		out[i] = Endpoint{
			Addr:     net.JoinHostPort(host, strconv.Itoa(int(rec.Port))),
			Secure:   secure,
			Priority: rec.Priority,
			Weight:   rec.Weight,
		}
	}
	return out, nil
}
