// Package rpc is a gRPC server that needs little CPU time for a call. It serves the same service
// descriptions, interceptors and codecs as grpc-go's server, and knows nothing of what they do.
//
// A connection has one goroutine, which reads (conn.go). It handles all frames of one read, and
// then calls a worker. The worker runs the new calls and writes their answers together. Only a call
// that waits keeps a goroutine for itself (workers.go), unless its handler returns a Later.
//
// The connections come from package listener, which has done the TLS handshake. The server limits
// floods of frames (flood.go), and the memory and the pace of requests (inflow.go, shed.go).
// Local makes calls without a connection.
// Streams that are not gRPC go to the HTTP handler of the listener (page.go).
//
// The server accepts compressed requests, but compresses no answers.
// docs/decisions/network.md#a-lean-grpc-server has the reasons and the tests.
package rpc

import (
	"context"
	"log/slog"
	"net"
	"strings"
	"sync"
	"sync/atomic"
	"time"

	"google.golang.org/grpc"
	"google.golang.org/grpc/codes"
	"google.golang.org/grpc/encoding"
	"google.golang.org/grpc/status"

	"github.com/cairn-kv/cairn/internal/base/logging"
	"github.com/cairn-kv/cairn/internal/base/memory"
)

// Config has the parts and the limits of a server.
type Config struct {
	Codec   encoding.CodecV2             // of all messages
	Unary   grpc.UnaryServerInterceptor  // may be nil
	Stream  grpc.StreamServerInterceptor // may be nil
	Unknown grpc.StreamHandler           // serves all other methods; may be nil
	Memory  *memory.Pools                // nil stands for the largest sizes
	Logger  *slog.Logger                 // for ended connections; may be nil
	// Accepted runs before a new connection gets its first byte, and may delay it. It may be nil.
	// It does not run for a client that also speaks HTTP/1, because that may be a probe.
	Accepted func(from net.Addr)
	// HasParts reports whether the stream of a method is one response in several messages.
	// Shutdown waits for it as for a unary call. It may be nil.
	HasParts func(path string) bool

	MaxMessageBytes int    // of a request
	MaxHeaderBytes  uint32 // of the decoded headers of a call
	MaxStreams      uint32 // open streams of a connection, and its running handlers; 0 for no limit

	HandshakeTimeout time.Duration // for the preface and the first settings
	MinPingInterval  time.Duration // between a client's pings; 0 stands for 5 minutes
	PingAfter        time.Duration // of silence, the server pings; 0 stands for 2 hours
	PingTimeout      time.Duration // for the answer to that ping; 0 stands for 20 seconds
}

// Server is a gRPC server. All services are registered before the first call of Serve.
type Server struct {
	cfg      Config
	methods  map[string]*method // by path
	services map[string]grpc.ServiceInfo
	workers  workers
	readers  sync.WaitGroup // one for each connection
	inflater inflater
	pages    atomic.Int64 // see maxPages

	reportingConns atomic.Int64 // those that have a part of Pools.Unreserved
	wantsReceipts  atomic.Bool  // Shutdown has begun
	closings       logging.Repeated
	refusals       logging.Repeated

	mu        sync.Mutex // guards the fields below
	stopped   bool
	holds     bool // see Hold
	listeners map[net.Listener]struct{}
	conns     map[*conn]struct{}
}

// method is a method of a registered service.
type method struct {
	service any
	unary   grpc.MethodHandler // nil for a method with streams
	stream  grpc.StreamHandler
	info    grpc.StreamServerInfo
	parts   bool // see Config.HasParts
}

// NewServer returns a server without services.
func NewServer(cfg Config) *Server {
	cfg = cfg.withDefaults()
	return &Server{
		cfg:       cfg,
		closings:  logging.Repeated{Log: cfg.Logger},
		refusals:  logging.Repeated{Log: cfg.Logger},
		inflater:  newInflater(),
		methods:   map[string]*method{},
		services:  map[string]grpc.ServiceInfo{},
		listeners: map[net.Listener]struct{}{},
		conns:     map[*conn]struct{}{},
	}
}

// Memory returns the pools of the server.
func (s *Server) Memory() *memory.Pools { return s.cfg.Memory }

// RegisterService implements grpc.ServiceRegistrar.
func (s *Server) RegisterService(d *grpc.ServiceDesc, service any) {
	info := grpc.ServiceInfo{Metadata: d.Metadata}
	add := func(name string, m *method) {
		m.service, m.info.FullMethod = service, "/"+d.ServiceName+"/"+name
		m.parts = s.cfg.HasParts != nil && s.cfg.HasParts(m.info.FullMethod)
		s.methods[m.info.FullMethod] = m
		info.Methods = append(info.Methods, grpc.MethodInfo{Name: name,
			IsClientStream: m.info.IsClientStream, IsServerStream: m.info.IsServerStream})
	}
	for _, m := range d.Methods {
		add(m.MethodName, &method{unary: m.Handler})
	}
	for _, m := range d.Streams {
		add(m.StreamName, &method{stream: m.Handler, info: grpc.StreamServerInfo{
			IsClientStream: m.ClientStreams, IsServerStream: m.ServerStreams}})
	}
	s.services[d.ServiceName] = info
}

// GetServiceInfo returns the services by name. The caller must not change the map.
func (s *Server) GetServiceInfo() map[string]grpc.ServiceInfo { return s.services }

// find returns the method with a path, or nil.
func (s *Server) find(path string) *method {
	m := s.methods[path]
	if m != nil || s.cfg.Unknown == nil || strings.LastIndexByte(path, '/') < 1 || path[0] != '/' {
		return m
	}
	return &method{stream: s.cfg.Unknown,
		info: grpc.StreamServerInfo{FullMethod: path, IsClientStream: true, IsServerStream: true}}
}

// unknown returns the status for a path without a method, in the words of grpc-go.
func (s *Server) unknown(path string) *status.Status {
	at := strings.LastIndexByte(path, '/')
	if at < 1 || path[0] != '/' {
		return status.Newf(codes.Unimplemented, "malformed method name: %q", path)
	}
	service := path[1:at]
	if _, ok := s.services[service]; !ok {
		return status.Newf(codes.Unimplemented, "unknown service %v", service)
	}
	return status.Newf(codes.Unimplemented, "unknown method %v for service %v", path[at+1:],
		service)
}

// Serve serves the connections of a listener, and closes the listener at the end. It returns nil if
// the server was stopped.
func (s *Server) Serve(l net.Listener) error {
	defer l.Close()
	if !s.unlessStopped(func() { s.listeners[l] = struct{}{} }) {
		return nil
	}
	for {
		socket, err := l.Accept()
		if err != nil {
			if !s.unlessStopped(func() { delete(s.listeners, l) }) {
				return nil
			}
			return err
		}
		if !s.unlessStopped(func() { s.start(newConn(s, socket)) }) {
			_ = socket.Close()
		}
	}
}

// unlessStopped calls f with s.mu held, and reports whether it has.
func (s *Server) unlessStopped(f func()) bool {
	s.mu.Lock()
	defer s.mu.Unlock()
	if !s.stopped {
		f()
	}
	return !s.stopped
}

func (s *Server) start(c *conn) {
	s.conns[c] = struct{}{}
	c.held = s.holds
	s.readers.Go(func() {
		limitUnsent(c.socket)
		c.serve(context.Background())
		s.mu.Lock()
		defer s.mu.Unlock()
		delete(s.conns, c)
	})
}

// GracefulStop asks all clients to leave, and waits until their calls have ended.
func (s *Server) GracefulStop() {
	s.stop((*conn).drain)
	s.workers.running.Wait()
}

// Stop closes all connections, which ends the contexts of their calls. It does not wait for the
// handlers.
func (s *Server) Stop() {
	s.stop(func(c *conn) { c.unlessEnded(func() { c.hangUp("the server stops") }) })
}

func (s *Server) stop(end func(*conn)) {
	s.mu.Lock()
	s.stopped = true
	for l := range s.listeners {
		_ = l.Close()
	}
	for c := range s.conns {
		end(c)
	}
	s.mu.Unlock()
	s.readers.Wait()
	s.workers.stop()
}
