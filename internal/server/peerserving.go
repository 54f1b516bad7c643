package server

import (
	"context"
	"log/slog"
	"net"
	"net/http"
	"sync"
	"sync/atomic"

	"github.com/cairn-kv/cairn/internal/api/listener"
	"github.com/cairn-kv/cairn/internal/config"
	"github.com/cairn-kv/cairn/internal/peer/clustersecret"
	"github.com/cairn-kv/cairn/internal/state/cluster"
)

// peerServing is the server of the listeners that other members connect to.
type peerServing struct {
	listeners []*listener.Listener
	http      *listener.HTTPServer
	handler   atomic.Pointer[http.Handler] // nil while the member starts
	stopping  atomic.Bool
	wg        sync.WaitGroup
}

// servePeers starts to serve other members. Until setHandler is called, it answers that this member
// is starting. Otherwise, members that start together would wait for each other.
func servePeers(
	ls []*listener.Listener, keys *clustersecret.Keys, c *config.Config, log *slog.Logger,
) *peerServing {
	p := &peerServing{listeners: ls}
	sites := sitesBesideClients(c, log, c.ListenPeerURLs, c.InitialAdvertisePeerURLs)
	p.http = listener.NewHTTPServer(sites.Guard(p), log)
	p.http.ConnContext = func(ctx context.Context, c net.Conn) context.Context {
		return clustersecret.Context(ctx, c.(*listener.Conn).Conn)
	}
	for _, l := range ls {
		msg := "serving peer traffic"
		if l.Plain() && keys == nil && !l.Local() {
			msg = "serving peer traffic insecurely"
		}
		log.Info(msg, "address", l.Addr().String())
		p.wg.Go(func() {
			if err := l.ServeHTTP(p.http); !p.stopping.Load() {
				log.Error("the server for peers has stopped",
					"address", l.Addr().String(), "error", err.Error())
			}
		})
	}
	return p
}

// setHandler starts to answer the requests of other members. It is called before clients are
// served, because members need each other to become ready.
func (p *peerServing) setHandler(h http.Handler) { p.handler.Store(&h) }

// ServeHTTP implements http.Handler.
func (p *peerServing) ServeHTTP(w http.ResponseWriter, r *http.Request) {
	if h := p.handler.Load(); h != nil {
		(*h).ServeHTTP(w, r)
		return
	}
	http.Error(w, cluster.ErrStarting.Error(), http.StatusServiceUnavailable)
}

// stop closes all connections. The host has already closed its streams to other members.
func (p *peerServing) stop() error {
	p.stopping.Store(true)
	listener.CloseAll(p.listeners)
	err := p.http.Close()
	p.wg.Wait()
	return err
}

// PeerAddrs returns the addresses on which the member serves other members.
func (s *Server) PeerAddrs() (out []net.Addr) {
	for _, l := range s.peerServing.listeners {
		out = append(out, l.Addr())
	}
	return out
}
