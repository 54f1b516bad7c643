package measure

import (
	"context"
	"crypto/tls"
	"fmt"
	"net"
	"slices"

	"google.golang.org/grpc"
	"google.golang.org/grpc/credentials"

	"github.com/cairn-kv/cairn/bench/report"
	"github.com/cairn-kv/cairn/compat/process"
	"github.com/cairn-kv/cairn/internal/base/ports"
)

const (
	fewClients = 16
	fewObjects = 10 * fewClients // of each resource
)

// secureClusterScene has a cluster as most people run it: TLS everywhere, users, and few clients.
func secureClusterScene() *scene {
	return &scene{members: 3, secure: true, rows: []row{{
		work:    fmt.Sprintf("3 members with TLS and users: kubernetes, %d clients", fewClients),
		measure: spread(secureMix), targets: targets{times(report.CPUPerOp, 0.4)}}}}
}

func secureMix(ctx context.Context, s *subject) (report.Sample, error) {
	s.plan.Conns, s.plan.Nodes, s.plan.Page = fewClients, fewObjects, 0 // the cluster has a copy
	for n := range resources {
		if err := s.loadSized(ctx, resource(n), fewObjects, objectSize); err != nil {
			return nil, err
		}
	}
	if err := addUsers(ctx, s); err != nil {
		return nil, err
	}
	encrypted := s.way
	if err := s.become(ctx, userName); err != nil {
		return nil, err
	}
	s.way = append(s.way, encrypted...)
	return mix(resources, resource, objectSize, listsToEach)(ctx, s)
}

// secureMembers gives members that have not started mutual TLS between them, and a second address
// with TLS. The clients of the subject use that address.
func (s *subject) secureMembers(dir string) error {
	flags, trust, err := certify(dir)
	if err != nil {
		return err
	}
	cert, key := flags[1], flags[3]
	process.Secure(s.members, "--peer-cert-file", cert, "--peer-key-file", key,
		"--peer-trusted-ca-file", cert, "--peer-client-cert-auth")
	if s.plan.clientCerts {
		pair, err := tls.LoadX509KeyPair(cert, key)
		if err != nil {
			return err
		}
		trust.Certificates = []tls.Certificate{pair}
		flags = append(flags, "--trusted-ca-file", cert, "--client-cert-auth")
	}
	s.tls = trust
	addrs := map[string]string{}
	for _, m := range s.members {
		if addrs[m.Addr], err = ports.Addr(); err != nil {
			return err
		}
		s.tlsURLs = append(s.tlsURLs, "https://"+addrs[m.Addr])
		m.Args = slices.Concat(m.Args, flags,
			[]string{"--listen-client-urls", "http://" + m.Addr + ",https://" + addrs[m.Addr]})
	}
	s.way = []grpc.DialOption{grpc.WithTransportCredentials(credentials.NewTLS(trust)),
		grpc.WithAuthority("127.0.0.1"),
		grpc.WithContextDialer(func(ctx context.Context, plain string) (net.Conn, error) {
			return new(net.Dialer).DialContext(ctx, "tcp", addrs[plain])
		})}
	return nil
}
