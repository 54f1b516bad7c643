package main

import (
	"context"
	"crypto/tls"
	"errors"
	"fmt"
	"log/slog"
	"net"
	"time"

	"github.com/spf13/pflag"

	"github.com/cairn-kv/cairn/internal/base/clientsrv"
	"github.com/cairn-kv/cairn/internal/base/tlsfiles"
)

// checkWithin limits the time to check the certificate of an endpoint.
const checkWithin = 5 * time.Second

// discovery finds the endpoints of a cluster in the DNS.
type discovery struct {
	domain   string
	name     string // suffix of the service names
	insecure bool
}

func (d *discovery) flags(f *pflag.FlagSet) {
	f.StringVar(&d.domain, "discovery-srv", "", "DNS `domain` whose SRV records list the endpoints")
	f.StringVar(&d.name, "discovery-srv-name", "", "`suffix` of the service names in these records")
	f.BoolVar(&d.insecure, "insecure-discovery", false, "also use discovered endpoints without TLS, and do not check certificates")
}

// find returns the endpoints of the domain. Unless the user has allowed others, it returns only
// those with a valid certificate for the domain.
func (d *discovery) find(ctx context.Context, caFile string, log *slog.Logger) (
	[]clientsrv.Endpoint, error) {
	found, err := clientsrv.Lookup(ctx, net.DefaultResolver, d.domain, d.name)
	if err != nil || d.insecure {
		return found, err
	}
	cfg, err := tlsfiles.Files{CA: caFile}.Config()
	if err != nil {
		return nil, err
	}
	cfg.ServerName = d.domain
	var valid []clientsrv.Endpoint
	for _, e := range found {
		if err := checkEndpoint(ctx, e, cfg); err != nil {
			log.Warn("ignoring a discovered endpoint", "endpoint", e.URL(), "error", err.Error())
			continue
		}
		valid = append(valid, e)
	}
	if len(valid) == 0 {
		return nil, fmt.Errorf("no endpoint in the SRV records of %s has a valid certificate for this "+
			"domain; --insecure-discovery uses them without this check", d.domain)
	}
	return valid, nil
}

func checkEndpoint(ctx context.Context, e clientsrv.Endpoint, cfg *tls.Config) error {
	if !e.Secure {
		return errors.New("it does not use TLS")
	}
	ctx, cancel := context.WithTimeout(ctx, checkWithin)
	defer cancel()
	c, err := (&tls.Dialer{Config: cfg}).DialContext(ctx, "tcp", e.Addr)
	if err != nil {
		return err
	}
	return c.Close()
}
