package server

import (
	"context"
	"errors"
	"log/slog"
	"net"
	"net/http"
	"slices"
	"sync"
	"time"

	"github.com/cairn-kv/cairn/internal/api/access"
	"github.com/cairn-kv/cairn/internal/api/fair"
	"github.com/cairn-kv/cairn/internal/api/gateway"
	"github.com/cairn-kv/cairn/internal/api/http1"
	"github.com/cairn-kv/cairn/internal/api/listener"
)

// clientListeners has the addresses that clients connect to.
type clientListeners struct {
	clients []*listener.Listener
	// http is for HTTP only. If it is not empty, the other listeners serve only gRPC.
	http    []*listener.Listener
	metrics []*listener.Listener
}

func (l *clientListeners) all() []*listener.Listener {
	return slices.Concat(l.clients, l.http, l.metrics)
}

// rpcServer is the gRPC server of a member or of a proxy.
type rpcServer interface {
	Serve(net.Listener) error
	// EndStreams ends the calls that have no limit in time.
	EndStreams()
	// Shutdown waits for the other calls until the context ends.
	Shutdown(context.Context)
}

// serving has the servers of all client listeners of a member or a proxy.
type serving struct {
	rpc        rpcServer
	ready      <-chan struct{} // see listener.Protocols.Ready
	drawsCalls <-chan struct{} // see listener.Protocols.DrawsCalls
	log        *slog.Logger
	listeners  clientListeners
	http       *listener.HTTPServer
	// elsewhere answers HTTP requests to addresses that serve only gRPC. It names the address for
	// HTTP. It is nil if HTTP has no separate addresses.
	elsewhere *listener.HTTPServer
	metrics   *listener.HTTPServer
	plain     []*http1.Server // serve plain requests to /v2/keys
	gateway   *gateway.Gateway
	endWaits  func() // ends the HTTP requests that wait for changes; may be nil
	wg        sync.WaitGroup
	once      sync.Once
	done      chan struct{} // closed when a server has stopped by itself
	err       error         // the reason; nil if the member was removed from its cluster
}

// serve starts the servers of all client listeners.
func (s *Server) serve(ls clientListeners) error {
	s.registry.MustRegister(fair.Collector(s.queues))
	w, err := s.web()
	if err != nil {
		return err
	}
	s.serving = &serving{rpc: s.rpc, ready: s.life.Gates.WaitIsOver(), log: s.log, listeners: ls,
		drawsCalls: s.rpc.DrawsCalls(),
		endWaits:   func() { s.host.Paths().Reset(s.host.Tree().Index) }}
	s.serving.start(w)
	return nil
}

func (sv *serving) start(w *web) {
	ls := sv.listeners
	sv.http = listener.NewHTTPServer(w.clients, sv.log)
	sv.metrics = listener.NewHTTPServer(w.metrics, sv.log)
	sv.gateway, sv.done = w.gateway, make(chan struct{})
	for _, l := range ls.clients {
		if len(ls.http) == 0 {
			sv.serveClients(l, sv.http, w.keys, "grpc+http")
			continue
		}
		if sv.elsewhere == nil {
			sv.elsewhere = listener.NewHTTPServer(httpIsAt(ls.http[0].URL()), sv.log)
		}
		sv.serveClients(l, sv.elsewhere, nil, "grpc")
	}
	for _, l := range ls.http {
		sv.serveClients(l, sv.http, w.keys, "http")
	}
	for _, l := range ls.metrics {
		sv.log.Info("serving metrics", "address", l.Addr().String())
		sv.run(func() error { return l.ServeHTTP(sv.metrics) })
	}
}

// serveClients serves the connections of one address: gRPC and pages. keys, if it is
// set, serves plain requests to /v2/keys.
func (sv *serving) serveClients(
	l *listener.Listener, pages *listener.HTTPServer, keys http.Handler, traffic string,
) {
	p := l.Protocols()
	p.Pages, p.Ready, p.DrawsCalls = pages, sv.ready, sv.drawsCalls
	p.OnlyHTTP = traffic == "http"
	if keys != nil {
		plain := http1.New(http1.Config{
			Prefix:  access.KeysPath,
			Handler: keys,
			Logger:  sv.log,
			Pass: func(c net.Conn, read []byte) {
				own := c.(*listener.Conn)
				own.Return(read)
				p.AddHTTP(own)
			},
		})
		sv.plain = append(sv.plain, plain)
		p.HTTP1 = func(c *listener.Conn) { plain.Serve(c, c.Taken()) }
	}
	address := l.Addr().String()
	if l.Plain() {
		msg := "serving client traffic insecurely; this is strongly discouraged!"
		if l.Local() {
			msg = "serving client traffic"
		}
		sv.log.Info(msg, "traffic", traffic, "address", address)
	}
	if l.Secure() {
		sv.log.Info("serving client traffic securely", "traffic", traffic, "address", address)
	}
	sv.run(func() error { return sv.rpc.Serve(p.GRPC()) })
	sv.run(func() error { return pages.Serve(p.HTTP()) })
	sv.run(p.Run)
}

// httpIsAt answers HTTP requests to an address that serves only gRPC. The response names the
// address for HTTP.
func httpIsAt(url string) http.Handler {
	return http.HandlerFunc(func(w http.ResponseWriter, _ *http.Request) {
		text := "This address serves gRPC only. HTTP is served at " + url + " (--listen-client-http-urls)."
		http.Error(w, text, http.StatusMisdirectedRequest)
	})
}

// run runs a server in a goroutine. If the server stops by itself, serving ends.
func (sv *serving) run(f func() error) {
	sv.wg.Go(func() {
		err := f()
		if err != nil && !errors.Is(err, net.ErrClosed) && !errors.Is(err, http.ErrServerClosed) {
			sv.end(err)
		}
	})
}

// end reports that serving has ended. err is nil for a member that was removed from its cluster.
func (sv *serving) end(err error) {
	sv.once.Do(func() {
		sv.err = err
		close(sv.done)
	})
}

func (sv *serving) addrs() (out []net.Addr) {
	for _, l := range sv.listeners.clients {
		out = append(out, l.Addr())
	}
	return out
}

// stop stops all servers. Running requests may take as long as limit.
func (sv *serving) stop(limit time.Duration) {
	ctx, cancel := context.WithTimeout(context.Background(), limit)
	defer cancel()
	listener.CloseAll(sv.listeners.all())
	sv.rpc.EndStreams() // including those of the gateway
	if sv.endWaits != nil {
		sv.endWaits()
	}
	for _, l := range sv.plain {
		l.Shutdown(ctx)
	}
	for _, h := range []*listener.HTTPServer{sv.http, sv.metrics, sv.elsewhere} {
		if h != nil {
			h.Stop(ctx)
		}
	}
	if sv.gateway != nil {
		sv.gateway.Close() // WebSockets, and calls that are still running
	}
	sv.rpc.Shutdown(ctx)
	sv.wg.Wait()
}
