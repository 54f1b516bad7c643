package grpcproxy

import (
	"context"
	"errors"
	"log/slog"
	"net"
	"net/http"
	"slices"
	"sync"

	"github.com/cairn-kv/cairn/internal/api/access"
	"github.com/cairn-kv/cairn/internal/api/gateway"
	"github.com/cairn-kv/cairn/internal/api/listener"
)

// ServerConfig has the parts of a Server.
type ServerConfig struct {
	Proxy     *Proxy
	Listeners []*listener.Listener
	// MetricsListeners serve only Pages.
	MetricsListeners []*listener.Listener
	// Pages serves HTTP requests to other paths than /v3/.
	Pages http.Handler
	Sites *access.Sites
	// MaxMessageBytes bounds the size of one JSON message, and BodyBytes the memory for requests
	// that are arriving.
	MaxMessageBytes int
	BodyBytes       int64
	Logger          *slog.Logger
}

// Server serves a Proxy on the addresses of a process: with gRPC, and as JSON over HTTP, beside
// other pages.
type Server struct {
	cfg     ServerConfig
	bodies  *listener.Budget
	gateway *gateway.Gateway
	web     *listener.HTTPServer
	metrics *listener.HTTPServer
	wg      sync.WaitGroup
	once    sync.Once
	done    chan struct{}
	err     error
}

// NewServer starts to accept connections.
func NewServer(cfg ServerConfig) (*Server, error) {
	s := &Server{cfg: cfg, bodies: listener.NewBudget(cfg.BodyBytes), done: make(chan struct{})}
	var err error
	s.gateway, err = gateway.New(gateway.Config{MaxMessageBytes: cfg.MaxMessageBytes,
		Memory: s.bodies, Trusted: cfg.Sites.Trusted})
	if err != nil {
		s.bodies.Close()
		return nil, err
	}
	mux := http.NewServeMux()
	mux.Handle("/v3/", s.gateway)
	mux.Handle("/", cfg.Pages)
	s.web = listener.NewHTTPServer(cfg.Sites.Guard(s.bodies.Bodies(mux, gateway.Streams)),
		cfg.Logger)
	s.metrics = listener.NewHTTPServer(cfg.Sites.Guard(cfg.Pages), cfg.Logger)
	for _, l := range cfg.MetricsListeners {
		s.run(func() error { return l.ServeHTTP(s.metrics) })
	}
	ready := make(chan struct{})
	close(ready)
	s.run(func() error { return cfg.Proxy.Serve(s.gateway.Listener()) })
	for _, l := range cfg.Listeners {
		p := l.Protocols()
		p.Bodies, p.Ready, p.Pages = s.bodies, ready, s.web
		s.run(func() error { return cfg.Proxy.Serve(p.Mixed()) })
		s.run(func() error { return cfg.Proxy.Serve(p.GRPC()) })
		s.run(func() error { return s.web.Serve(p.HTTP()) })
		s.run(p.Run)
	}
	return s, nil
}

// run runs a part of the server. If the part stops by itself, the server is done.
func (s *Server) run(f func() error) {
	s.wg.Go(func() {
		err := f()
		if err != nil && !errors.Is(err, net.ErrClosed) && !errors.Is(err, http.ErrServerClosed) {
			s.once.Do(func() {
				s.err = err
				close(s.done)
			})
		}
	})
}

// Done returns a channel that is closed when the server stops without a call of Stop. Err then
// returns the reason.
func (s *Server) Done() <-chan struct{} { return s.done }

// Err returns the reason why the server has stopped.
func (s *Server) Err() error { return s.err }

// Stop ends the server and the proxy. Running requests may take until the context ends. Those that
// wait for changes end at once.
func (s *Server) Stop(ctx context.Context) {
	listener.CloseAll(slices.Concat(s.cfg.Listeners, s.cfg.MetricsListeners))
	s.cfg.Proxy.EndStreams()
	s.web.Stop(ctx)
	s.metrics.Stop(ctx)
	s.gateway.Close()
	s.cfg.Proxy.Close(ctx)
	s.wg.Wait()
	s.bodies.Close()
}
