package tlsfiles

import (
	"context"
	"crypto/x509"
	"errors"
	"fmt"
	"net"
	"net/netip"
	"slices"
	"strings"
	"sync"
)

// Resolver looks up names in the DNS. net.Resolver implements it.
type Resolver interface {
	LookupHost(ctx context.Context, host string) ([]string, error)
	LookupAddr(ctx context.Context, addr string) ([]string, error)
}

// checkAddress returns an error if the certificate names other addresses or hosts than that of the
// remote side. A certificate without addresses and hosts may come from anywhere.
func checkAddress(ctx context.Context, r Resolver, cert *x509.Certificate, remote string) error {
	if len(cert.IPAddresses) == 0 && len(cert.DNSNames) == 0 {
		return nil
	}
	host, _, err := net.SplitHostPort(remote)
	if err != nil {
		return err
	}
	if len(cert.IPAddresses) > 0 {
		if err := cert.VerifyHostname(host); err == nil || len(cert.DNSNames) == 0 {
			return err
		}
	}
	// The lookups run together, so that a name without an answer does not use up their time.
	var lookups sync.WaitGroup
	defer lookups.Wait()
	ctx, cancel := context.WithCancel(ctx)
	defer cancel()
	results := make(chan lookupResult, 1+len(cert.DNSNames))
	lookups.Go(func() { results <- lookUpAddress(ctx, r, cert.DNSNames, host) })
	for _, name := range cert.DNSNames {
		lookups.Go(func() { results <- lookUpName(ctx, r, name, host) })
	}
	var failed []error
	for range cap(results) {
		result := <-results
		if result.found {
			return nil
		}
		if result.err != nil {
			failed = append(failed, result.err)
		}
	}
	if len(failed) > 0 {
		return fmt.Errorf("cannot check whether %s is one of %v: %w", host, cert.DNSNames,
			errors.Join(failed...))
	}
	return fmt.Errorf("the certificate is for %v, not for %s", cert.DNSNames, host)
}

type lookupResult struct {
	found bool
	err   error
}

func isWildcard(name string) bool { return strings.HasPrefix(name, "*.") }

// lookUpAddress finds out whether the reverse lookup of an address gives one of the names. As in
// etcd, and unlike in a server's certificate, a wildcard stands for any number of labels.
func lookUpAddress(ctx context.Context, r Resolver, names []string, addr string) lookupResult {
	hosts, err := r.LookupAddr(ctx, addr)
	for _, host := range hosts {
		host = strings.ToLower(strings.TrimSuffix(host, "."))
		for _, name := range names {
			name = strings.ToLower(name)
			if host == name || isWildcard(name) && strings.HasSuffix(host, name[1:]) {
				return lookupResult{found: true}
			}
		}
	}
	if !slices.ContainsFunc(names, isWildcard) {
		err = nil // many addresses have no name, and only a wildcard needs one
	}
	return lookupResult{err: err}
}

// lookUpName finds out whether a name has an address.
func lookUpName(ctx context.Context, r Resolver, name, addr string) lookupResult {
	if isWildcard(name) {
		return lookupResult{}
	}
	addrs, err := r.LookupHost(ctx, name)
	found := slices.ContainsFunc(addrs, func(a string) bool { return sameAddress(a, addr) })
	return lookupResult{found, err}
}

func sameAddress(a, b string) bool {
	x, err := netip.ParseAddr(a)
	y, err2 := netip.ParseAddr(b)
	if err != nil || err2 != nil {
		return a == b
	}
	return x.Unmap() == y.Unmap()
}
