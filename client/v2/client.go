// Package client speaks the v2 API of etcd: keys and directories over HTTP. It has the names of
// go.etcd.io/etcd/client/v2, for programs that still use that package.
//
//	c, err := client.New(client.Config{Endpoints: []string{"http://127.0.0.1:2379"}})
//	...
//	_, err = client.NewKeysAPI(c).Set(ctx, "/greeting", "hello", nil)
package client

import (
	"context"
	"errors"
	"fmt"
	"net"
	"net/http"
	"slices"
	"sync/atomic"
	"time"

	"go.etcd.io/etcd/api/v3/version"

	"github.com/cairn-kv/cairn/internal/base/clientsrv"
	"github.com/cairn-kv/cairn/internal/wire/v2client"
)

// CancelableTransport is a http.RoundTripper. CancelRequest is not called: requests end with their
// contexts.
type CancelableTransport interface {
	http.RoundTripper
	CancelRequest(req *http.Request)
}

// DefaultTransport is used by clients without a Transport.
var DefaultTransport CancelableTransport = &http.Transport{
	Proxy:               http.ProxyFromEnvironment,
	DialContext:         (&net.Dialer{Timeout: dialTimeout, KeepAlive: dialTimeout}).DialContext,
	TLSHandshakeTimeout: 10 * time.Second,
}

const (
	dialTimeout   = 30 * time.Second
	mostRedirects = 10
)

// DefaultRequestTimeout is a limit for programs that have none of their own.
var DefaultRequestTimeout = 5 * time.Second

// CheckRedirectFunc decides whether to follow a redirect after a number of requests.
type CheckRedirectFunc func(via int) error

// DefaultCheckRedirect follows 10 redirects.
var DefaultCheckRedirect CheckRedirectFunc = func(via int) error {
	if via > mostRedirects {
		return ErrTooManyRedirects
	}
	return nil
}

// EndpointSelectionMode says which endpoint a client prefers.
type EndpointSelectionMode int

const (
	// EndpointSelectionRandom prefers any endpoint.
	EndpointSelectionRandom EndpointSelectionMode = iota
	// EndpointSelectionPrioritizeLeader prefers the leader, as the last Sync has seen it.
	EndpointSelectionPrioritizeLeader
)

// Config configures a Client. Only Endpoints is required.
type Config struct {
	// Endpoints are URLs of members.
	Endpoints     []string
	Transport     CancelableTransport
	CheckRedirect CheckRedirectFunc
	Username      string
	Password      string
	// HeaderTimeoutPerRequest limits the time until a response begins, except for watches. 0 means
	// no limit.
	HeaderTimeoutPerRequest time.Duration
	SelectionMode           EndpointSelectionMode
}

// Client sends requests to one endpoint, and to the others if that does not answer. New makes one.
type Client interface {
	// Sync replaces the endpoints by the client URLs of all members.
	Sync(ctx context.Context) error
	// AutoSync calls Sync again and again, until ctx ends or an error comes.
	AutoSync(ctx context.Context, interval time.Duration) error
	Endpoints() []string
	SetEndpoints(eps []string) error
	// GetVersion returns the versions of a server and of the cluster.
	GetVersion(ctx context.Context) (*version.Versions, error)

	inner() *v2client.Client
}

type httpClient struct {
	*v2client.Client
	mode EndpointSelectionMode
}

// New returns a client. It does not connect yet.
func New(cfg Config) (Client, error) {
	if cfg.Transport == nil {
		cfg.Transport = DefaultTransport
	}
	if cfg.CheckRedirect == nil {
		cfg.CheckRedirect = DefaultCheckRedirect
	}
	c, err := v2client.New(v2client.Config{
		Endpoints: cfg.Endpoints, Username: cfg.Username, Password: cfg.Password,
		HeaderTimeout: cfg.HeaderTimeoutPerRequest, Transport: cfg.Transport,
		CheckRedirect: func(via int) error {
			debug("redirect %d", via)
			return cfg.CheckRedirect(via)
		},
		Trace: func(s v2client.Sent) { debug("curl -X %s %s -d %q", s.Method, s.URL, s.Body) },
	})
	if err != nil {
		return nil, err
	}
	return &httpClient{c, cfg.SelectionMode}, nil
}

func (c *httpClient) inner() *v2client.Client { return c.Client }

func (c *httpClient) Sync(ctx context.Context) error {
	if err := c.Client.Sync(ctx); err != nil {
		return plain(err)
	}
	if c.mode != EndpointSelectionPrioritizeLeader {
		return nil
	}
	leader, err := c.Leader(ctx)
	if err != nil || len(leader.ClientURLs) == 0 {
		return ErrNoLeaderEndpoint
	}
	c.Prefer(leader.ClientURLs[0])
	return nil
}

func (c *httpClient) AutoSync(ctx context.Context, interval time.Duration) error {
	ticker := time.NewTicker(interval)
	defer ticker.Stop()
	for {
		if err := c.Sync(ctx); err != nil {
			return err
		}
		select {
		case <-ctx.Done():
			return ctx.Err()
		case <-ticker.C:
		}
	}
}

func (c *httpClient) GetVersion(ctx context.Context) (*version.Versions, error) {
	v, err := c.Version(ctx)
	if err != nil {
		return nil, plain(err)
	}
	return &version.Versions{Server: v.Server, Cluster: v.Cluster}, nil
}

// debugging is whether requests are printed.
var debugging atomic.Bool

// EnablecURLDebug prints each request as a command for curl, and DisablecURLDebug ends that.
func EnablecURLDebug()  { debugging.Store(true) }
func DisablecURLDebug() { debugging.Store(false) }

func debug(format string, args ...any) {
	if debugging.Load() {
		fmt.Printf(format+"\n", args...)
	}
}

// Member is one member of the cluster. A member without a name has not started yet.
type Member struct {
	ID         string   `json:"id"` // in hex
	Name       string   `json:"name"`
	PeerURLs   []string `json:"peerURLs"`
	ClientURLs []string `json:"clientURLs"`
}

// MembersAPI lists and changes the members.
type MembersAPI interface {
	List(ctx context.Context) ([]Member, error)
	// Add adds a member, which must be started afterwards.
	Add(ctx context.Context, peerURL string) (*Member, error)
	Remove(ctx context.Context, mID string) error
	Update(ctx context.Context, mID string, peerURLs []string) error
	Leader(ctx context.Context) (*Member, error)
}

type members struct{ c *v2client.Client }

// NewMembersAPI returns the MembersAPI of a client.
func NewMembersAPI(c Client) MembersAPI { return members{c.inner()} }

func (m members) List(ctx context.Context) ([]Member, error) {
	all, err := m.c.Members(ctx)
	if err != nil {
		return nil, plain(err)
	}
	out := make([]Member, len(all))
	for i := range all {
		out[i] = Member(all[i])
	}
	return out, nil
}

func (m members) Add(ctx context.Context, peerURL string) (*Member, error) {
	return member(m.c.AddMember(ctx, peerURL))
}

func (m members) Leader(ctx context.Context) (*Member, error) { return member(m.c.Leader(ctx)) }

func member(m *v2client.Member, err error) (*Member, error) {
	if err != nil {
		return nil, plain(err)
	}
	return (*Member)(m), nil
}

func (m members) Remove(ctx context.Context, id string) error {
	return withStatus(m.c.RemoveMember(ctx, id))
}

func (m members) Update(ctx context.Context, id string, peerURLs []string) error {
	return withStatus(m.c.UpdateMember(ctx, id, peerURLs))
}

// withStatus adds the HTTP status to a refusal, because programs look for it in the text.
func withStatus(err error) error {
	var refused *v2client.Refusal
	if errors.As(err, &refused) {
		return fmt.Errorf("unexpected status code %d: %w", refused.Status, refused)
	}
	return plain(err)
}

// Discoverer finds members in the DNS.
type Discoverer interface {
	Discover(domain string, serviceName string) ([]string, error)
}

type srv struct{}

// NewSRVDiscover returns a Discoverer that reads SRV records.
func NewSRVDiscover() Discoverer { return srv{} }

func (srv) Discover(domain, serviceName string) (urls []string, err error) {
	found, err := clientsrv.Lookup(context.Background(), net.DefaultResolver, domain, serviceName)
	for _, e := range found {
		host, port, _ := net.SplitHostPort(e.Addr)
		e.Addr = net.JoinHostPort(host+".", port) // etcd's client returns absolute names
		urls = append(urls, e.URL())
	}
	return slices.Compact(urls), err
}
