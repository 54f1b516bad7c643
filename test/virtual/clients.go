package virtual

import (
	"context"
	"net"
	"net/http"
	"strings"

	"github.com/stretchr/testify/require"
	clientv3 "go.etcd.io/etcd/client/v3"
	"go.uber.org/zap"
	"google.golang.org/grpc"
	"google.golang.org/grpc/credentials"
	"google.golang.org/grpc/credentials/insecure"

	"github.com/cairn-kv/cairn/client"
	"github.com/cairn-kv/cairn/test/memnet"
)

// newHost returns the machine of a new client. Each client has its own address.
func (c *Cluster) newHost() *memnet.Host {
	return c.net.Host(address(clientNet, int(c.clients.Add(1))))
}

// Dialer connects a gRPC client from a new machine.
func (c *Cluster) Dialer() grpc.DialOption {
	host := c.newHost()
	return grpc.WithContextDialer(func(ctx context.Context, addr string) (net.Conn, error) {
		return host.Dial(ctx, "tcp", addr)
	})
}

// Etcd returns etcd's Go client, with its default settings. The end of the test closes it.
func (c *Cluster) Etcd(endpoints ...string) *clientv3.Client {
	c.t.Helper()
	k, err := c.NewEtcd(clientv3.Config{Endpoints: endpoints})
	require.NoError(c.t, err)
	return k
}

// NewEtcd is Etcd with other settings. It adds the network, TLS, and root's password.
func (c *Cluster) NewEtcd(cfg clientv3.Config) (*clientv3.Client, error) {
	k, err := c.DialEtcd(cfg)
	if err == nil {
		c.t.Cleanup(func() { _ = k.Close() }) // the test may have closed it
	}
	return k, err
}

// DialEtcd is NewEtcd for a client that the caller closes. The test keeps no reference to it.
func (c *Cluster) DialEtcd(cfg clientv3.Config) (*clientv3.Client, error) {
	cfg.TLS, cfg.Logger = c.ClientTLS(), zap.NewNop()
	cfg.DialOptions = append([]grpc.DialOption{c.Dialer()}, cfg.DialOptions...) // the last one wins
	if c.locked && cfg.Username == "" {
		cfg.Username, cfg.Password = User, Password
	}
	return clientv3.New(cfg)
}

// Cairn returns cairn's Go client, with its default settings. The end of the test closes it.
func (c *Cluster) Cairn(endpoints ...string) *client.Client {
	c.t.Helper()
	k, err := c.NewCairn(client.Config{Endpoints: endpoints})
	require.NoError(c.t, err)
	return k
}

// NewCairn is Cairn with other settings. It adds the network, TLS, and root's password.
func (c *Cluster) NewCairn(cfg client.Config) (*client.Client, error) {
	k, err := c.DialCairn(cfg)
	if err == nil {
		c.t.Cleanup(func() { _ = k.Close() }) // the test may have closed it
	}
	return k, err
}

// DialCairn is NewCairn for a client that the caller closes. The test keeps no reference to it.
func (c *Cluster) DialCairn(cfg client.Config) (*client.Client, error) {
	cfg.TLS, cfg.Log = c.ClientTLS(), c.logger("client")
	cfg.DialOptions = append(cfg.DialOptions, c.Dialer())
	if c.locked && cfg.Username == "" {
		cfg.Username, cfg.Password = User, Password
	}
	return client.New(cfg)
}

// Conn returns a plain gRPC connection, as the clients of other languages have one: it does not
// retry, and it does not log in. The end of the test closes it.
func (c *Cluster) Conn(endpoint string) *grpc.ClientConn {
	c.t.Helper()
	transport := insecure.NewCredentials()
	if c.TLS {
		transport = credentials.NewTLS(c.ClientTLS())
	}
	_, addr, _ := strings.Cut(endpoint, "://")
	conn, err := grpc.NewClient("passthrough:///"+addr, c.Dialer(),
		grpc.WithTransportCredentials(transport))
	require.NoError(c.t, err)
	c.t.Cleanup(func() { _ = conn.Close() }) // the test may have closed it
	return conn
}

// HTTP returns a client for the v2 API, the JSON API and the pages of members.
func (c *Cluster) HTTP() *http.Client {
	return &http.Client{Transport: &http.Transport{DialContext: c.newHost().Dial,
		TLSClientConfig: c.ClientTLS(), DisableKeepAlives: true}}
}
