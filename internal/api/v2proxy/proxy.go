// Package v2proxy forwards the v2 HTTP API to the members of a cluster (v2-http.md section 16). It
// learns the members from their peer ports, keeps the list up to date, and tries the next member
// when one cannot be reached. The members check permissions.
//
// It does not know what a request means, and stores no keys.
package v2proxy

import (
	"bytes"
	"context"
	"crypto/tls"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"log/slog"
	"net"
	"net/http"
	"net/http/httputil"
	"net/url"
	"slices"
	"strconv"
	"strings"
	"sync"
	"time"

	"github.com/prometheus/client_golang/prometheus"

	"github.com/cairn-kv/cairn/internal/base/clock"
	"github.com/cairn-kv/cairn/internal/wire"
)

// maxBody bounds the body of a request, in bytes. The proxy keeps the body until a member has
// answered.
const maxBody = 16 << 20

// Config has the members to forward to, and the limits for doing so.
type Config struct {
	Peers []string // peer URLs to ask first
	File  string   // file with the known peers
	// Ask asks a peer for the members.
	Ask func(ctx context.Context, peerURL string) (clientURLs, peerURLs []string, err error)
	// Dial connects to members. If it is nil, the operating system does.
	Dial func(ctx context.Context, network, addr string) (net.Conn, error)

	// returns the configuration for one connection, which may change it; nil for Go's default
	TLS             func() *tls.Config
	ReadOnly        bool
	FailureWait     time.Duration // time without requests for an endpoint that has failed
	RefreshInterval time.Duration // interval between updates of the member list
	DialTimeout     time.Duration // 0 for no timeout; the same holds for the next two
	WriteTimeout    time.Duration // for each write
	ReadTimeout     time.Duration // for each read; it also ends long polls
	Own             []string      // URLs of this proxy: it must not forward to itself
	// Changed is called with the client URLs of the members after each update.
	Changed func(clientURLs []string)

	Registry *prometheus.Registry
	Logger   *slog.Logger
}

// Proxy is the handler that forwards requests. Close ends it.
type Proxy struct {
	cfg       Config
	endpoints *endpoints
	transport *http.Transport
	reverse   *httputil.ReverseProxy
	metrics   *metrics
	cancel    context.CancelFunc
	wg        sync.WaitGroup
}

// New makes a proxy, asks for the members, and updates the list in the background.
func New(ctx context.Context, cfg Config) (*Proxy, error) {
	e, err := newEndpoints(cfg)
	if err != nil {
		return nil, err
	}
	p := &Proxy{
		cfg:       cfg,
		endpoints: e,
		metrics:   newMetrics(cfg.Registry),
		transport: newTransport(cfg),
	}
	p.reverse = &httputil.ReverseProxy{
		Rewrite: rewrite, Transport: transport{p}, FlushInterval: -1, // send events at once
		ErrorHandler: p.fail, ErrorLog: slog.NewLogLogger(cfg.Logger.Handler(), slog.LevelDebug),
	}
	p.endpoints.refresh(ctx)
	own, cancel := context.WithCancel(context.Background())
	p.cancel = cancel
	p.wg.Go(func() { p.endpoints.update(own) })
	return p, nil
}

// Close ends the goroutines of the proxy.
func (p *Proxy) Close() {
	p.cancel()
	p.wg.Wait()
	p.transport.CloseIdleConnections()
}

// rewrite makes the request that is forwarded. ReverseProxy has removed the headers of the
// connection, but would forward a request to change the protocol.
func rewrite(r *httputil.ProxyRequest) {
	for _, h := range []string{"Connection", "Upgrade", "Te"} {
		r.Out.Header.Del(h)
	}
	// Without this header, a member would take the proxy's certificate for that of the client.
	client, _, err := net.SplitHostPort(r.In.RemoteAddr)
	if err != nil {
		client = "unknown" // on a Unix socket
	}
	senders := append(slices.Clone(r.In.Header["X-Forwarded-For"]), client)
	r.Out.Header.Set("X-Forwarded-For", strings.Join(senders, ", "))
	r.Out.URL.Scheme, r.Out.URL.Host = "http", "cluster" // transport sets the member
	r.Out.URL.RawQuery = r.In.URL.RawQuery               // unchanged, even if it is invalid
}

// ServeHTTP forwards a request.
func (p *Proxy) ServeHTTP(w http.ResponseWriter, r *http.Request) {
	began := time.Now()
	p.metrics.requests.WithLabelValues(method(r)).Inc()
	if p.cfg.ReadOnly && r.Method != http.MethodGet {
		w.WriteHeader(http.StatusNotImplemented)
		return
	}
	if r.Body != nil && r.Body != http.NoBody {
		b, err := io.ReadAll(http.MaxBytesReader(w, r.Body, maxBody))
		if err != nil {
			p.message(w, r, http.StatusInternalServerError, "failed_sending_request",
				fmt.Sprintf("httpproxy: failed to read request body: %v", err))
			return
		}
		r.Body, r.ContentLength = io.NopCloser(bytes.NewReader(b)), int64(len(b))
		r.GetBody = func() (io.ReadCloser, error) { return io.NopCloser(bytes.NewReader(b)), nil }
	}
	s := &seen{ResponseWriter: w}
	p.reverse.ServeHTTP(s, r)
	if s.status != 0 && !s.own {
		p.metrics.handled.WithLabelValues(method(r), strconv.Itoa(s.status)).Inc()
		p.metrics.took.WithLabelValues(method(r)).Observe(time.Since(began).Seconds())
	}
}

// method returns the method of a request as a label for metrics. Clients can invent methods,
// which must not become labels.
func method(r *http.Request) string {
	switch r.Method {
	case http.MethodGet,
		http.MethodHead,
		http.MethodPut,
		http.MethodPost,
		http.MethodDelete,
		http.MethodOptions,
		http.MethodPatch:
		return r.Method
	}
	return "other"
}

// seen records the status of a response, and whether the proxy itself has made it.
type seen struct {
	http.ResponseWriter
	status int
	own    bool
}

func (s *seen) WriteHeader(status int) {
	s.status = status
	s.ResponseWriter.WriteHeader(status)
}

// Unwrap gives http.ResponseController access to the writer.
func (s *seen) Unwrap() http.ResponseWriter { return s.ResponseWriter }

// errNone means that there is no member to forward to, and failedError that no member could be
// reached.
var errNone = errors.New("httpproxy: zero endpoints currently available")

type failedError int // number of members that were tried

func (n failedError) Error() string {
	return fmt.Sprintf("httpproxy: unable to get response from %d endpoint(s)", int(n))
}

// fail answers a request that could not be forwarded.
func (p *Proxy) fail(w http.ResponseWriter, r *http.Request, err error) {
	var failed failedError
	switch {
	case errors.Is(err, errNone):
		p.message(w, r, http.StatusServiceUnavailable, "zero_endpoints", err.Error())
	case errors.As(err, &failed):
		p.message(w, r, http.StatusBadGateway, "failed_getting_response", err.Error())
	case r.Context().Err() != nil: // the client has left
	default:
		p.message(w, r, http.StatusBadGateway, "failed_sending_request", "httpproxy: "+err.Error())
	}
}

func (p *Proxy) message(w http.ResponseWriter, r *http.Request, status int, why, text string) {
	p.metrics.dropped.WithLabelValues(method(r), why).Inc()
	if s, ok := w.(*seen); ok {
		s.own = true
	}
	b, err := json.Marshal(map[string]string{"message": text})
	if err != nil {
		panic(err) // a string has a JSON form
	}
	w.Header().Set("Content-Type", "application/json")
	w.WriteHeader(status)
	_, _ = w.Write(b)
}

// During a slow election, all members refuse. A write goes round until they have a leader.
const (
	refusedRounds = 30
	roundTime     = 100 * time.Millisecond
)

// transport sends a request to the first endpoint that can be reached and can serve. If all are
// sick, the request waits at one of them.
type transport struct{ *Proxy }

func (p transport) RoundTrip(r *http.Request) (*http.Response, error) {
	turn := p.endpoints.available()
	if len(turn) == 0 {
		return nil, errNone
	}
	body := r.GetBody
	all, rounds := len(turn), refusedRounds
	if r.Method == http.MethodGet || r.Method == http.MethodHead {
		rounds = 1 // a sick member can answer most reads
	}
	asking := all * rounds // attempts that a member may refuse
	for i := 0; i < len(turn); i++ {
		e, q := turn[i], r.Clone(r.Context())
		if q.Header.Del(wire.RetryHeader); i < asking && all > 1 {
			q.Header.Set(wire.RetryHeader, "1")
		}
		q.URL.Scheme, q.URL.Host, q.Host = e.url.Scheme, e.url.Host, e.url.Host
		q.URL.Path, q.URL.RawPath = join(e.url, r.URL)
		if body != nil {
			q.Body, _ = body()
		}
		resp, err := p.transport.RoundTrip(q)
		switch {
		case err == nil && i < asking && resp.Header.Get(wire.RefusedHeader) != "":
			_, _ = io.CopyN(io.Discard, resp.Body, maxBody) // keeps the connection
			_ = resp.Body.Close()
			if turn = append(slices.Clip(turn), e); i >= all {
				_ = clock.Sleep(r.Context(), roundTime/time.Duration(all)) // or the next one fails
			}
			continue
		case err == nil:
			return resp, nil
		case r.Context().Err() != nil:
			return nil, r.Context().Err()
		}
		p.cfg.Logger.Warn("failed to forward a request", "endpoint", e.url.String(), "error", err.Error())
		p.endpoints.failed(e)
	}
	return nil, failedError(all)
}

// join returns the path of a request below the path of an endpoint, with its escapes.
func join(e, r *url.URL) (path, raw string) {
	base := strings.TrimSuffix(e.Path, "/")
	if r.RawPath != "" {
		raw = base + r.RawPath
	}
	return base + r.Path, raw
}

// ServeConfig serves /v2/config/local/proxy: the endpoints in their present order.
func (p *Proxy) ServeConfig(w http.ResponseWriter, r *http.Request) {
	if r.Method != http.MethodGet {
		w.Header().Set("Allow", http.MethodGet)
		http.Error(w, "Method Not Allowed", http.StatusMethodNotAllowed)
		return
	}
	out := struct {
		Endpoints []string `json:"endpoints"`
	}{[]string{}}
	for _, e := range p.endpoints.available() {
		out.Endpoints = append(out.Endpoints, e.url.String())
	}
	b, err := json.Marshal(out)
	if err != nil {
		http.Error(w, err.Error(), http.StatusInternalServerError)
		return
	}
	w.Header().Set("Content-Type", "application/json")
	_, _ = w.Write(append(b, '\n'))
}
