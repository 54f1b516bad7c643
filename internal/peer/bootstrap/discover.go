package bootstrap

import (
	"context"
	"errors"
	"fmt"
	"maps"
	"net"
	"slices"
	"strings"
	"time"

	"github.com/cairn-kv/cairn/client"
	"github.com/cairn-kv/cairn/internal/base/serverurl"
	"github.com/cairn-kv/cairn/internal/base/tlsfiles"
	"github.com/cairn-kv/cairn/internal/peer/bootstrap/discovery"
	"github.com/cairn-kv/cairn/internal/state/cluster"
)

// ErrFull is returned if the cluster at a discovery URL has all its members already, and
// Discovery.Fallback allows the process to serve as a proxy to it.
var ErrFull = errors.New("discovery: cluster is full: this process must run as a proxy")

// errWithExisting refuses discovery for a member that joins a running cluster.
var errWithExisting = errors.New("discovery URL should not be set when joining existing " +
	"initial cluster: with --initial-cluster-state=existing, give --initial-cluster")

// Discovery says where a new member finds the first members: in the DNS (SRV), at a URL of the v2
// discovery protocol (URL), or in another cluster (Token and Endpoints). At most one of them is
// set.
type Discovery struct {
	// SRV is a DNS domain whose SRV records list the members.
	SRV string
	// SRVName is a suffix of the service name in these records.
	SRVName string

	// URL is that of a token in the v2 API of another cluster.
	URL string
	// Proxy is an HTTP proxy for requests to URL.
	Proxy string
	// Fallback says what happens if the cluster of URL already has all its members: with
	// "exit", discovery returns an error, otherwise ErrFull, which is cairn.ErrProxyInstead.
	Fallback string

	// Token is a token in the v3 API of another cluster.
	Token string
	// Endpoints are those of the other cluster.
	Endpoints []string
	// DialTimeout limits the time to connect to an endpoint.
	DialTimeout time.Duration
	// RequestTimeout limits the time of one request.
	RequestTimeout time.Duration
	// KeepaliveTime is the time between two pings to an endpoint.
	KeepaliveTime time.Duration
	// KeepaliveTimeout limits the time until a ping is answered.
	KeepaliveTimeout time.Duration
	// Insecure connects without TLS, unless Cert or CACert is set.
	Insecure bool
	// SkipVerify accepts any certificate of an endpoint.
	SkipVerify bool
	// Cert is the file of the certificate that the member shows to the endpoints.
	Cert string
	// Key is the file of the private key of Cert.
	Key string
	// CACert is the file of the CA certificate that the endpoints are checked against.
	CACert string
	// User is a user of the other cluster, as "name" or "name:password".
	User string
	// Password is the password of User.
	Password string
}

// discover replaces InitialCluster and Token by the result of Discovery, if Discovery is used.
func (o *Options) discover(ctx context.Context) error {
	d := &o.Discovery
	own := serverurl.Strings(o.PeerURLs)
	switch {
	case d.SRV != "":
		members, err := d.fromDNS(ctx, o)
		if err != nil {
			return err
		}
		o.Logger.Info("found the first members in the DNS",
			"domain", d.SRV, "initial-cluster", members)
		o.InitialCluster = members
	case d.URL != "":
		if o.Existing {
			return errWithExisting
		}
		o.Token = d.URL
		t := discovery.Token{URL: d.URL, Proxy: d.Proxy, Logger: o.Logger}
		members, err := t.Join(ctx, cluster.MemberID(own, d.URL, 0), formatMember(o.Name, own))
		switch {
		case errors.Is(err, discovery.ErrFull) && d.Fallback != "exit":
			return ErrFull
		case err != nil:
			return explain(err)
		}
		o.Logger.Info("found the first members at the discovery URL",
			"url", d.URL, "initial-cluster", members)
		o.InitialCluster = members
	case len(d.Endpoints) > 0:
		if o.Existing {
			return errWithExisting
		}
		cfg, err := d.client()
		if err != nil {
			return err
		}
		cfg.Log = o.Logger
		o.Token = d.Token
		r := discovery.Registry{
			Token:          d.Token,
			Client:         cfg,
			RequestTimeout: d.RequestTimeout,
			Logger:         o.Logger,
		}
		members, err := r.Join(ctx, cluster.MemberID(own, d.Token, 0), formatMember(o.Name, own))
		if err != nil {
			return explain(err)
		}
		o.Logger.Info("found the first members in the registry", "initial-cluster", members)
		o.InitialCluster = members
	}
	return nil
}

// fromDNS returns the members in SRV records. The member with the address of this one gets its
// name. A proxy has no own address.
func (d *Discovery) fromDNS(ctx context.Context, o *Options) (string, error) {
	srv := discovery.SRV{Domain: d.SRV, Suffix: d.SRVName, Resolver: net.DefaultResolver}
	members, err := srv.Members(ctx, o.Name, o.PeerURLs)
	if err != nil {
		return "", fmt.Errorf("--discovery-srv: %w", err)
	}
	return members, nil
}

// FindPeers returns the peer URLs of the members, for a proxy to their cluster. It uses only
// InitialCluster, Discovery and Logger.
func FindPeers(ctx context.Context, o Options) ([]string, error) {
	d, members := &o.Discovery, o.InitialCluster
	var err error
	switch {
	case d.URL != "":
		t := discovery.Token{URL: d.URL, Proxy: d.Proxy, Logger: o.Logger}
		if members, err = t.Members(ctx); err != nil {
			return nil, explain(err)
		}
	case d.SRV != "":
		if members, err = d.fromDNS(ctx, &Options{}); err != nil {
			return nil, err
		}
	}
	if members == "" {
		return nil, errors.New("a proxy has to know peer URLs: " +
			"give --initial-cluster, --discovery or --discovery-srv")
	}
	listed, err := parseMembers(members)
	if err != nil {
		return nil, err
	}
	var out []string
	for _, name := range slices.Sorted(maps.Keys(listed)) {
		out = append(out, listed[name]...)
	}
	return out, nil
}

// explain adds advice to an error of discovery.
func explain(err error) error {
	if errors.Is(err, discovery.ErrFull) || errors.Is(err, discovery.ErrDuplicate) {
		return fmt.Errorf("failed to bootstrap; discovery token was already used: %w: "+
			"do not reuse discovery token; generate a new one to bootstrap a cluster", err)
	}
	return fmt.Errorf("failed to bootstrap with the discovery token: %w", err)
}

// client returns the configuration of a client for Endpoints.
func (d *Discovery) client() (client.Config, error) {
	cfg := client.Config{
		Endpoints:            d.Endpoints,
		DialTimeout:          d.DialTimeout,
		DialKeepAliveTime:    d.KeepaliveTime,
		DialKeepAliveTimeout: d.KeepaliveTimeout,
		Username:             d.User,
		Password:             d.Password,
	}
	if name, password, ok := strings.Cut(d.User, ":"); ok && d.Password == "" {
		cfg.Username = name
		cfg.Password = password
	}
	if d.Insecure && d.Cert == "" && d.CACert == "" {
		return cfg, nil
	}
	files, err := tlsfiles.Files{Cert: d.Cert, Key: d.Key, CA: d.CACert}.Config()
	if err != nil {
		return cfg, fmt.Errorf("--discovery-cert, --discovery-key, --discovery-cacert: %w", err)
	}
	files.InsecureSkipVerify = d.SkipVerify
	cfg.TLS = files
	return cfg, nil
}
