// Package gateway serves the v3 API as JSON over HTTP/1 and over WebSockets. Each request becomes
// a call of the member's own gRPC server, through rpc.Local. There it passes the same checks as
// every other call.
//
// The package only translates. It knows neither the member behind the server nor the meaning of a
// request.
package gateway

import (
	"context"
	"errors"
	"io"
	"net/http"
	"regexp"
	"strings"
	"sync"
	"time"

	"github.com/grpc-ecosystem/grpc-gateway/v2/runtime"
	pb "go.etcd.io/etcd/api/v3/etcdserverpb"
	"go.etcd.io/etcd/api/v3/etcdserverpb/gw"
	"google.golang.org/grpc/status"
	"google.golang.org/protobuf/encoding/protojson"

	"github.com/cairn-kv/cairn/internal/api/rpc"
	"github.com/cairn-kv/cairn/internal/base/memory"
	"github.com/cairn-kv/cairn/internal/wire"
)

// Config has the limits of a gateway, and its connections to the rest of the member.
type Config struct {
	// MaxMessageBytes bounds the size of one JSON message of a request; 0 stands for 4 MiB.
	MaxMessageBytes int
	// Memory is the memory that requests share; nil stands for no limit. The messages of
	// WebSockets take it here. The bodies of other requests have taken it before.
	Memory Memory
	// MaxTxnOps bounds the operations of a transaction; 0 stands for 128.
	MaxTxnOps int
	// CheckToken returns an error if a caller with this token may do nothing. The gateway asks
	// before it reads a large message. It may be nil.
	CheckToken func(ctx context.Context, token string) error
	// Trusted reports whether a request may open a WebSocket; nil allows all.
	Trusted func(*http.Request) bool
}

// Memory is a budget of memory. Take waits for n bytes until the context ends.
type Memory interface {
	Take(ctx context.Context, n int64) (release func(), err error)
}

const (
	defaultMessageBytes = 4 << 20
	defaultTxnOps       = 128
)

// Gateway is the handler of the paths below /v3/ and /cairn/v1/inspect/ of one member.
type Gateway struct {
	cfg  Config
	mux  *runtime.ServeMux
	kv   map[string]runtime.HandlerFunc // see kvRoutes
	stop context.CancelFunc
	ctx  context.Context

	mu      sync.Mutex
	closed  bool
	bridges sync.WaitGroup // open WebSockets: the HTTP server does not wait for them
}

// New makes a gateway to a server. The caller closes the gateway before it stops that server.
func New(to *rpc.Server, cfg Config) (*Gateway, error) {
	if cfg.MaxMessageBytes <= 0 {
		cfg.MaxMessageBytes = defaultMessageBytes
	}
	if cfg.MaxTxnOps <= 0 {
		cfg.MaxTxnOps = defaultTxnOps
	}
	g := &Gateway{cfg: cfg}
	g.ctx, g.stop = context.WithCancel(context.Background())
	g.mux = runtime.NewServeMux(
		runtime.WithMarshalerOption(
			runtime.MIMEWildcard,
			&marshaler{
				limit:  int64(cfg.MaxMessageBytes),
				txnOps: cfg.MaxTxnOps,
				JSONPb: runtime.JSONPb{
					MarshalOptions:   protojson.MarshalOptions{UseProtoNames: true},
					UnmarshalOptions: protojson.UnmarshalOptions{DiscardUnknown: true},
				},
			},
		),
		runtime.WithErrorHandler(writeError),
		runtime.WithIncomingHeaderMatcher(metadataKey),
		runtime.WithStreamErrorHandler(
			func(ctx context.Context, err error) *status.Status {
				return status.Convert(reason(ctx, err))
			},
		),
		runtime.WithDisablePathLengthFallback(),
	)
	conn := rpc.Local{Server: to}
	g.kv = kvRoutes(g.mux, conn)
	if err := errors.Join(
		gw.RegisterKVHandlerClient(g.ctx, g.mux, pb.NewKVClient(conn)),
		gw.RegisterWatchHandlerClient(g.ctx, g.mux, pb.NewWatchClient(conn)),
		gw.RegisterLeaseHandlerClient(g.ctx, g.mux, pb.NewLeaseClient(conn)),
		gw.RegisterClusterHandlerClient(g.ctx, g.mux, pb.NewClusterClient(conn)),
		gw.RegisterMaintenanceHandlerClient(g.ctx, g.mux, pb.NewMaintenanceClient(conn)),
		gw.RegisterAuthHandlerClient(g.ctx, g.mux, pb.NewAuthClient(conn)),
		registerConcurrency(g.mux, conn), registerInspect(g.mux, conn), registerLimits(g.mux, conn),
	); err != nil {
		g.Close()
		return nil, err
	}
	return g, nil
}

// metadataKey also passes on the headers of traces, and the wish to leave a sick member.
func metadataKey(header string) (string, bool) {
	if header == "Traceparent" || header == "Tracestate" || header == wire.RetryHeader {
		return header, true
	}
	// Clients of etcd send tokens in such headers, which the library drops by default.
	if key, isMetadata := strings.CutPrefix(header, runtime.MetadataHeaderPrefix); isMetadata {
		return key, true
	}
	return runtime.DefaultHeaderMatcher(header)
}

// zeroTimeout matches a Grpc-Timeout that etcd takes for none. The library would end the call.
var zeroTimeout = regexp.MustCompile(`^0+[HMSmun]$`)

// graceAfterAbort is the time that the client of an aborted call has for its last response.
const graceAfterAbort = 5 * time.Second

// call makes the call of a request, and writes its responses. Meanwhile, interrupt may be called:
// it must make writes fail.
func (g *Gateway) call(w http.ResponseWriter, r *http.Request, interrupt func()) {
	var once sync.Once
	defer once.Do(func() {}) // the connection may serve another request then
	caller := &rpc.Caller{Address: r.RemoteAddr,
		Interrupt: func() { time.AfterFunc(graceAfterAbort, func() { once.Do(interrupt) }) }}
	defer caller.End()
	r = r.WithContext(rpc.WithCaller(r.Context(), caller))
	if zeroTimeout.MatchString(r.Header.Get("Grpc-Timeout")) {
		r.Header.Del("Grpc-Timeout")
	}
	if h := g.kv[r.URL.Path]; h != nil && r.Method == http.MethodPost {
		h(w, r, nil)
	} else {
		g.mux.ServeHTTP(w, r)
	}
	if f, ok := w.(*frames); ok {
		f.end()
	}
}

// graceForBridges is the time that WebSockets have to tell their clients that the server has
// ended the calls.
const graceForBridges = 500 * time.Millisecond

// Close rejects new calls and ends the present ones. If the streams of the server have ended
// before, WebSockets tell their clients the reason.
func (g *Gateway) Close() {
	g.mu.Lock()
	g.closed = true
	g.mu.Unlock()
	ended := make(chan struct{})
	go func() {
		g.bridges.Wait()
		close(ended)
	}()
	select {
	case <-ended:
	case <-time.After(graceForBridges):
	}
	g.stop()
	<-ended
}

// The routes with more than one request.
const (
	watchPath     = "/v3/watch"
	keepAlivePath = "/v3/lease/keepalive"
)

// streams has the routes whose request or response has more than one message.
var streams = map[string]bool{
	watchPath: true, keepAlivePath: true, "/v3/maintenance/snapshot": true,
	"/v3/election/observe": true,
	inspectPath + "search": true, inspectPath + "events": true,
}

// waits has the routes with one request and one response that may wait for days in between.
var waits = map[string]bool{"/v3/lock/lock": true, "/v3/election/campaign": true}

// Streams reports whether a request has no limit in time.
func Streams(r *http.Request) bool { return streams[r.URL.Path] || waits[r.URL.Path] }

// ServeHTTP answers one request.
func (g *Gateway) ServeHTTP(w http.ResponseWriter, r *http.Request) {
	ctx, end := context.WithCancelCause(r.Context())
	defer end(nil)
	defer context.AfterFunc(g.ctx, func() { end(nil) })()
	r = r.WithContext(ctx)
	if isUpgrade(r) {
		g.mu.Lock()
		closed := g.closed
		if !closed {
			g.bridges.Add(1)
		}
		g.mu.Unlock()
		if closed {
			http.Error(w, "the server is stopping", http.StatusServiceUnavailable)
			return
		}
		defer g.bridges.Done()
		g.bridge(w, r)
		return
	}
	if streams[r.URL.Path] && r.ProtoMajor == 1 {
		// The client may still send when the first response goes out. If the writer does not
		// support that, responses start when the request has ended.
		_ = http.NewResponseController(w).EnableFullDuplex()
	}
	body := g.wrapBody(r, end)
	interrupt := func() { _ = http.NewResponseController(w).SetWriteDeadline(time.Now()) }
	if streams[r.URL.Path] {
		g.call(w, r, interrupt)
		return
	}
	g.call(&hurried{ResponseWriter: w}, r, interrupt)
	if !body.complete {
		discardBody(w, body.ReadCloser)
	}
}

const largeAnswer = 64 << 10

// readBy is the time until which a client must have read n bytes.
func readBy(n int) time.Time {
	return time.Now().Add(memory.MaxSilence + memory.Reading.TimeFor(int64(n)))
}

// hurried limits the time in which a client must read a large response, because other clients
// wait for the memory.
type hurried struct{ http.ResponseWriter }

func (w *hurried) Write(b []byte) (int, error) {
	if len(b) > largeAnswer {
		rc := http.NewResponseController(w.ResponseWriter)
		// Some writers have no deadlines.
		_ = rc.SetWriteDeadline(readBy(len(b)))
		defer func() { _ = rc.SetWriteDeadline(time.Time{}) }()
	}
	return w.ResponseWriter.Write(b)
}

// Unwrap gives http.ResponseController access to the writer.
func (w *hurried) Unwrap() http.ResponseWriter { return w.ResponseWriter }

const (
	passOverBytes  = 64 << 20
	passOverWithin = 2 * time.Second
)

// discardBody reads the rest of the body, within limits. If the server closed the connection
// while the client still sends, the client would see a reset connection instead of the response.
func discardBody(w http.ResponseWriter, body io.Reader) {
	// If the writer has no deadlines, the number of bytes is the only limit.
	_ = http.NewResponseController(w).SetReadDeadline(time.Now().Add(passOverWithin))
	if b, ok := body.(interface{ Rest() io.Reader }); ok {
		body = b.Rest()
	}
	_, _ = io.CopyN(io.Discard, body, passOverBytes)
	_ = http.NewResponseController(w).SetReadDeadline(time.Time{})
}
