// Package v2client is a client for etcd's v2 HTTP API: keys, watches, members, users, roles and
// statistics.
//
// A Client has a list of endpoints in random order. It sends a request to the endpoint that
// answered last. If that endpoint cannot be reached or cannot serve the request, the client tries
// the next one. It does not repeat a request that must not be executed twice, if the server may
// have received it.
package v2client

import (
	"context"
	"crypto/tls"
	"errors"
	"fmt"
	"math/rand/v2"
	"net"
	"net/http"
	"net/url"
	"slices"
	"strings"
	"sync"
	"time"

	"github.com/cairn-kv/cairn/internal/base/tlsfiles"
)

// Config configures a Client.
type Config struct {
	Endpoints []string // at least one; http if there is no scheme
	// Username and Password are sent with every request, unless Username is empty.
	Username string
	Password string
	TLS      *tls.Config // for https endpoints; nil for the CAs of the system
	// DialTimeout limits the time for opening a connection. HeaderTimeout limits the time until a
	// response begins, except for watches. 0 means no limit.
	DialTimeout   time.Duration
	HeaderTimeout time.Duration
	// Transport sends the requests. If it is nil, TLS and DialTimeout apply.
	Transport http.RoundTripper
	// CheckRedirect, if not nil, is called before a redirect is followed, with the number of
	// requests so far. Its error ends the request. The default allows 10 redirects.
	CheckRedirect func(via int) error
	// Trace, if not nil, is called before each request is sent.
	Trace func(Sent)
}

// Sent describes a request for Trace.
type Sent struct {
	Method  string
	URL     string
	Body    string // without passwords
	HasBody bool
}

// Client sends requests. Any goroutine may use it. Close closes its connections.
type Client struct {
	*connection
	keys string // the path of the key space
}

// connection is what a Client shares with those that Below returns.
type connection struct {
	cfg       Config
	transport http.RoundTripper

	mu        sync.Mutex
	endpoints []url.URL
	first     int // position of the endpoint that is tried first
}

const keepAlive = 30 * time.Second

// New returns a client. It does not connect yet.
func New(cfg Config) (*Client, error) {
	dialer := &net.Dialer{Timeout: cfg.DialTimeout, KeepAlive: keepAlive}
	c := &Client{&connection{cfg: cfg, transport: cfg.Transport}, keysPath}
	if c.transport == nil {
		c.transport = tlsfiles.Following(&http.Transport{
			Proxy:               http.ProxyFromEnvironment,
			DialContext:         dialer.DialContext,
			TLSHandshakeTimeout: 10 * time.Second,
			TLSClientConfig:     cfg.TLS,
		})
	}
	if err := c.SetEndpoints(cfg.Endpoints); err != nil {
		return nil, err
	}
	return c, nil
}

// Close closes the idle connections.
func (c *Client) Close() {
	if t, ok := c.transport.(*http.Transport); ok {
		t.CloseIdleConnections()
	}
}

// Below returns a client with the same connections whose keys are at another URL path. The path of
// all keys is /v2/keys.
func (c *Client) Below(path string) *Client { return &Client{c.connection, path} }

// SetEndpoints sets the endpoints in random order, so that clients use different members.
func (c *Client) SetEndpoints(endpoints []string) error {
	if len(endpoints) == 0 {
		return ErrNoEndpoints
	}
	urls := make([]url.URL, len(endpoints))
	for i, e := range endpoints {
		e = strings.TrimSpace(e)
		if !strings.Contains(e, "://") {
			e = "http://" + e
		}
		u, err := url.Parse(e)
		if err != nil {
			return err
		}
		if u.Host == "" {
			return fmt.Errorf("client: endpoint %q has no host", endpoints[i])
		}
		urls[i] = *u
	}
	rand.Shuffle(len(urls), func(i, j int) { urls[i], urls[j] = urls[j], urls[i] })
	c.mu.Lock()
	defer c.mu.Unlock()
	c.endpoints, c.first = urls, 0
	return nil
}

// Endpoints returns the endpoints in the order in which they are tried.
func (c *Client) Endpoints() []string {
	c.mu.Lock()
	defer c.mu.Unlock()
	out := make([]string, len(c.endpoints))
	for i := range c.endpoints {
		out[i] = c.endpoints[i].String()
	}
	return out
}

// Prefer makes the client try an endpoint first, if it has it.
func (c *Client) Prefer(endpoint string) {
	c.mu.Lock()
	defer c.mu.Unlock()
	for i := range c.endpoints {
		if c.endpoints[i].String() == endpoint {
			c.first = i
			return
		}
	}
}

// Sync replaces the endpoints by the client URLs of all members.
func (c *Client) Sync(ctx context.Context) error {
	members, err := c.Members(ctx)
	if err != nil {
		return err
	}
	var published []string
	for _, m := range members {
		published = append(published, m.ClientURLs...)
	}
	slices.Sort(published)
	if now := c.Endpoints(); slices.Equal(published, slices.Sorted(slices.Values(now))) {
		return nil // the endpoint that has answered stays first
	}
	return c.SetEndpoints(published)
}

// do sends a request to the endpoints in turn, until one answers.
func (c *Client) do(ctx context.Context, r *request) (*response, error) {
	c.mu.Lock()
	endpoints, first := slices.Clone(c.endpoints), c.first
	c.mu.Unlock()
	var failed []error
	for i := range endpoints {
		k := (first + i) % len(endpoints)
		resp, err := c.ask(ctx, &endpoints[k], r)
		if err == nil {
			err = resp.unable(&endpoints[k])
		}
		if err == nil {
			c.mu.Lock()
			if k < len(c.endpoints) && c.endpoints[k] == endpoints[k] {
				c.first = k
			}
			c.mu.Unlock()
			return resp, nil
		}
		if ctx.Err() != nil {
			return nil, ctx.Err()
		}
		if r.once && !isDial(err) {
			return nil, err // the server may have executed the request
		}
		failed = append(failed, err)
	}
	return nil, &ClusterError{failed}
}

// isDial reports whether an error means that the request was not sent.
func isDial(err error) bool {
	var op *net.OpError
	return errors.As(err, &op) && op.Op == "dial"
}
