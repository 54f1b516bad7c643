// Package gateway serves the v3 API as JSON over HTTP/1 and over WebSockets. Each request becomes
// a call of the member's own gRPC server, through memory. There it passes the same checks as
// every other call.
//
// The package only translates. It knows neither the member behind the server nor the meaning of a
// request.
package gateway

import (
	"context"
	"io"
	"math"
	"net"
	"net/http"
	"strconv"
	"sync"
	"sync/atomic"
	"time"

	"github.com/grpc-ecosystem/grpc-gateway/v2/runtime"
	"go.etcd.io/etcd/api/v3/etcdserverpb/gw"
	"google.golang.org/grpc"
	"google.golang.org/grpc/credentials/insecure"
	"google.golang.org/grpc/metadata"
	"google.golang.org/grpc/status"
	"google.golang.org/grpc/test/bufconn"
	"google.golang.org/protobuf/encoding/protojson"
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
	// AddressKey is the metadata key for the address of the HTTP client. The last value of the
	// key counts. If the key is empty, calls have no address.
	AddressKey string
	// CallKey is the metadata key for the name of a call over HTTP. Began is called before the
	// call, Written after each response of a stream, and Ended when all has been sent. abort ends
	// a call whose client does not read.
	CallKey string
	Began   func(call string, abort func())
	Written func(call string)
	Ended   func(call string)
}

// Memory is a budget of memory. Take waits for n bytes until the context ends.
type Memory interface {
	Take(ctx context.Context, n int64) (release func(), err error)
}

const (
	defaultMessageBytes = 4 << 20
	defaultTxnOps       = 128
	pipeBytes           = 256 << 10
	streamWindow        = 128 << 10
	connWindow          = 16 << 20
)

// Gateway is the handler of the paths below /v3/ and /cairn/v1/inspect/ of one member.
type Gateway struct {
	cfg  Config
	pipe *bufconn.Listener
	conn *grpc.ClientConn
	mux  *runtime.ServeMux
	stop context.CancelFunc
	ctx  context.Context

	calls   atomic.Uint64
	mu      sync.Mutex
	closed  bool
	bridges sync.WaitGroup // open WebSockets: the HTTP server does not wait for them
}

// New makes a gateway. The caller lets the gRPC server accept connections on Listener, and closes
// the gateway before that server.
func New(cfg Config) (*Gateway, error) {
	if cfg.MaxMessageBytes <= 0 {
		cfg.MaxMessageBytes = defaultMessageBytes
	}
	if cfg.MaxTxnOps <= 0 {
		cfg.MaxTxnOps = defaultTxnOps
	}
	g := &Gateway{cfg: cfg, pipe: bufconn.Listen(pipeBytes)}
	g.ctx, g.stop = context.WithCancel(context.Background())
	var err error
	g.conn, err = grpc.NewClient(
		"passthrough:///member",
		grpc.WithContextDialer(
			func(ctx context.Context, _ string) (net.Conn, error) {
				return g.pipe.DialContext(ctx)
			},
		),
		grpc.WithTransportCredentials(insecure.NewCredentials()),
		grpc.WithDefaultCallOptions(grpc.MaxCallRecvMsgSize(math.MaxInt32),
			grpc.MaxCallSendMsgSize(math.MaxInt32)),
		grpc.WithDisableServiceConfig(),
		grpc.WithDisableRetry(),
		// A window that grows would let each stream buffer megabytes.
		grpc.WithStaticStreamWindowSize(streamWindow),
		grpc.WithStaticConnWindowSize(connWindow),
		grpc.WithStreamInterceptor(g.reportWrites),
	)
	if err != nil {
		return nil, err
	}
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
		runtime.WithMetadata(g.own),
		runtime.WithStreamErrorHandler(
			func(ctx context.Context, err error) *status.Status {
				return status.Convert(reason(ctx, err))
			},
		),
		runtime.WithDisablePathLengthFallback(),
	)
	for _, register := range []func(context.Context, *runtime.ServeMux, *grpc.ClientConn) error{
		gw.RegisterKVHandler, gw.RegisterWatchHandler, gw.RegisterLeaseHandler,
		gw.RegisterClusterHandler,
		gw.RegisterMaintenanceHandler, gw.RegisterAuthHandler, registerConcurrency, registerInspect,
		registerLimits,
	} {
		if err := register(g.ctx, g.mux, g.conn); err != nil {
			g.Close()
			return nil, err
		}
	}
	return g, nil
}

// own appends the address of the client and the name of the call to the metadata. The client may
// have sent the same keys. The last value counts, so both are always set.
func (g *Gateway) own(_ context.Context, r *http.Request) metadata.MD {
	if g.cfg.AddressKey == "" {
		return nil
	}
	name, _ := r.Context().Value(callName{}).(string)
	md := metadata.Pairs(g.cfg.AddressKey, r.RemoteAddr, g.cfg.CallKey, name)
	for _, h := range traceHeaders {
		if v := r.Header.Get(h); v != "" {
			md.Append(h, v)
		}
	}
	return md
}

// traceHeaders tell which trace a request belongs to (W3C Trace Context).
var traceHeaders = []string{"traceparent", "tracestate"}

// callName is the key of a call's name in the context of its request.
type callName struct{}

// graceAfterAbort is the time that the client of an aborted call has for its last response.
const graceAfterAbort = 5 * time.Second

// named returns the request of a call with a name. Call ended when the response has been
// sent. Until then, interrupt may be called: it must make writes fail.
func (g *Gateway) named(r *http.Request, interrupt func()) (_ *http.Request, ended func()) {
	if g.cfg.Ended == nil {
		return r, func() {}
	}
	name := strconv.FormatUint(g.calls.Add(1), 36)
	var once sync.Once
	g.cfg.Began(name, func() { time.AfterFunc(graceAfterAbort, func() { once.Do(interrupt) }) })
	return r.WithContext(context.WithValue(r.Context(), callName{}, name)), func() {
		once.Do(func() {}) // the connection may serve another request now
		g.cfg.Ended(name)
	}
}

// reportWrites lets a stream call Config.Written.
func (g *Gateway) reportWrites(ctx context.Context, desc *grpc.StreamDesc, conn *grpc.ClientConn,
	method string, open grpc.Streamer, opts ...grpc.CallOption) (grpc.ClientStream, error) {
	st, err := open(ctx, desc, conn, method, opts...)
	name, _ := ctx.Value(callName{}).(string)
	if err != nil || name == "" || g.cfg.Written == nil {
		return st, err
	}
	return &reportingStream{ClientStream: st, written: func() { g.cfg.Written(name) }}, nil
}

// reportingStream knows that a response is written when the gateway asks for the next one.
type reportingStream struct {
	grpc.ClientStream
	written func()
	begun   bool
}

func (s *reportingStream) RecvMsg(m any) error {
	if s.begun {
		s.written()
	}
	s.begun = true
	return s.ClientStream.RecvMsg(m)
}

// Listener returns the listener on which the gRPC server accepts the gateway's calls.
func (g *Gateway) Listener() net.Listener { return listener{g.pipe} }

// listener returns the same error as a socket when it is closed.
type listener struct{ *bufconn.Listener }

func (l listener) Accept() (net.Conn, error) {
	c, err := l.Listener.Accept()
	if err != nil {
		return nil, net.ErrClosed
	}
	return c, nil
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
	_ = g.conn.Close()
	_ = g.pipe.Close()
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
	body := r.Body
	g.wrapBody(r, end)
	r, ended := g.named(r,
		func() { _ = http.NewResponseController(w).SetWriteDeadline(time.Now()) })
	defer ended()
	if streams[r.URL.Path] {
		g.mux.ServeHTTP(w, r)
		return
	}
	g.mux.ServeHTTP(&hurried{ResponseWriter: w}, r)
	discardBody(w, body)
}

const (
	largeAnswer = 64 << 10
	graceToRead = 30 * time.Second
	minRate     = 256 << 10 // bytes per second
)

// readBy is the time until which a client must have read n bytes.
func readBy(n int) time.Time {
	return time.Now().Add(graceToRead + time.Duration(n/minRate)*time.Second)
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
