package server

import (
	"net/url"
	"slices"

	"github.com/cairn-kv/cairn/internal/api/listener"
	"github.com/cairn-kv/cairn/internal/base/serverurl"
	"github.com/cairn-kv/cairn/internal/base/tlsfiles"
	"github.com/cairn-kv/cairn/internal/config"
	"github.com/cairn-kv/cairn/internal/peer/clustersecret"
)

const protocolHTTP1 = "http/1.1"

// listen binds all addresses of the member. If one fails, it closes the others.
func (s *Server) listen() (clients clientListeners, peers []*listener.Listener, err error) {
	defer func() {
		if err != nil {
			listener.CloseAll(clients.all())
		}
	}()
	cfg := &s.cfg
	// A proxy that offers both protocols needs HTTP/2 for gRPC.
	o := clientOptions(cfg, s.tls.clients, "h2", protocolHTTP1)
	o.Certified = s.clientCerts.Note
	if clients.clients, err = listener.Listen(cfg.ListenClientURLs, o); err != nil {
		return clients, nil, err
	}
	o = clientOptions(cfg, s.tls.clients, protocolHTTP1)
	o.Certified = s.clientCerts.Note
	if clients.http, err = listener.Listen(cfg.ListenClientHTTPURLs, o); err != nil {
		return clients, nil, err
	}
	if clients.metrics, err = listener.Listen(cfg.ListenMetricsURLs, o); err != nil {
		return clients, nil, err
	}
	peers, err = listener.Listen(cfg.ListenPeerURLs, peerOptions(cfg, s.tls.peers, s.keys))
	return clients, peers, err
}

// clientOptions returns the options of listeners for clients that speak one of the protocols.
func clientOptions(c *config.Config, tls *tlsfiles.Source, protocols ...string) listener.Options {
	o := listener.Options{Endpoint: "client", Logger: c.Logger, Bind: c.Env().Listen}
	if tls != nil {
		o.TLS = tls.Server(protocols...)
	}
	return o
}

// peerOptions returns the options of listeners for other members. If the cluster has a secret,
// members prove it on each connection, and use TLS even for URLs without TLS.
func peerOptions(c *config.Config, tls *tlsfiles.Source,
	keys *clustersecret.Keys) listener.Options {
	o := listener.Options{Endpoint: "peer", Logger: c.Logger, Bind: c.Env().Listen}
	protocols := []string{protocolHTTP1}
	if keys != nil {
		protocols = []string{clustersecret.Protocol, protocolHTTP1}
		o.PlainTLS = keys.Server()
		o.Authenticate = keys.Accept
	}
	if tls != nil {
		o.TLS = tls.Server(protocols...)
	}
	return o
}

// reachable returns the URLs with the ports that the listeners have. If a URL has the port 0, the
// system has chosen one.
func reachable(urls []url.URL, bound []*listener.Listener) []url.URL {
	chosen := func(u url.URL) bool { return serverurl.IsTCP(u) && u.Port() == "0" }
	if !slices.ContainsFunc(urls, chosen) {
		return urls
	}
	var out []url.URL
	for _, l := range bound {
		if u, err := url.Parse(l.URL()); err == nil {
			out = append(out, *u)
		}
	}
	return out
}
