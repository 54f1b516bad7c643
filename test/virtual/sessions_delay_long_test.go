//go:build long

package virtual_test

import (
	"context"
	"net"
	"net/http"
	"strings"
	"testing"
	"time"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"
	pb "go.etcd.io/etcd/api/v3/etcdserverpb"
	"google.golang.org/grpc"
	"google.golang.org/grpc/credentials"
	"google.golang.org/grpc/credentials/insecure"
	"google.golang.org/grpc/metadata"

	"github.com/cairn-kv/cairn/test/virtual"
)

// visitor is a machine whose clients open a new connection to one member for each call.
type visitor struct {
	t       *testing.T
	cluster *virtual.Cluster
	member  *virtual.Member
	dialer  grpc.DialOption
}

func (v visitor) connect() *grpc.ClientConn {
	security := insecure.NewCredentials()
	scheme, address, _ := strings.Cut(v.member.URL(), "://")
	if scheme == "https" {
		security = credentials.NewTLS(v.cluster.ClientTLS())
	}
	conn, err := grpc.NewClient("passthrough:///"+address, v.dialer,
		grpc.WithTransportCredentials(security))
	require.NoError(v.t, err)
	v.t.Cleanup(func() { _ = conn.Close() })
	return conn
}

// context is that of a call of etcd's Go client. The token may be empty.
func (v visitor) context(token string) context.Context {
	return metadata.AppendToOutgoingContext(v.t.Context(), "client-api-version", "3.7",
		"token", token)
}

func (v visitor) login() string {
	resp, err := pb.NewAuthClient(v.connect()).Authenticate(v.t.Context(),
		&pb.AuthenticateRequest{Name: virtual.User, Password: virtual.Password})
	require.NoError(v.t, err)
	return resp.Token
}

func (v visitor) refusedKeepAlive(token string) {
	stream, err := pb.NewLeaseClient(v.connect()).LeaseKeepAlive(v.context(token))
	require.NoError(v.t, err)
	_, err = stream.Recv()
	require.ErrorContains(v.t, err, "try another one")
}

func (v visitor) refusedWatch(token string) {
	stream, err := pb.NewWatchClient(v.connect()).Watch(v.context(token))
	require.NoError(v.t, err)
	_, err = stream.Recv()
	require.ErrorContains(v.t, err, "try another one")
}

// delay returns the virtual time that a new connection waits, in tenths of a second.
func (v visitor) delay() time.Duration {
	began := time.Now()
	_, err := pb.NewWatchClient(v.connect()).Watch(v.t.Context())
	require.NoError(v.t, err)
	return time.Since(began).Round(100 * time.Millisecond)
}

func TestASickMemberDelaysOnlyTheHostOfAKeepAliveStreamWithANewToken(t *testing.T) {
	virtual.Test(t, func(t *testing.T) {
		c := virtual.New(t, virtual.Features{Passwords: true})
		m := c.Followers()[0]
		v, other := visitor{t, c, m, c.Dialer()}, visitor{t, c, m, c.Dialer()}
		first, second := v.login(), v.login()
		m.Isolate()
		time.Sleep(5 * time.Second)

		v.refusedKeepAlive("")
		assert.Zero(t, v.delay(), "after a stream without a token")
		v.refusedWatch(first)
		assert.Zero(t, v.delay(), "after a watch")
		v.refusedKeepAlive(first)
		assert.Zero(t, other.delay(), "of another host")
		assert.Equal(t, time.Second, v.delay(), "after a new token")
		time.Sleep(5 * time.Second)
		v.refusedKeepAlive(first)
		assert.Zero(t, v.delay(), "after the same token")
		v.refusedKeepAlive(second)
		assert.Equal(t, time.Second, v.delay(), "after another token")
	})
}

func TestTheDelayOfAConnectionEndsWhenTheMemberIsWell(t *testing.T) {
	virtual.Test(t, func(t *testing.T) {
		c := virtual.New(t, virtual.Features{Passwords: true})
		m := c.Followers()[0]
		v := visitor{t, c, m, c.Dialer()}
		token := v.login()
		m.Isolate()
		time.Sleep(2 * time.Second)
		v.refusedKeepAlive(token)
		c.Repair()
		c.BreakLinks() // the members connect again at once
		assert.Less(t, v.delay(), time.Second)
	})
}

// With TLS, gRPC and the pages of HTTP/2 have one server.
func TestASickMemberDelaysNoProbe(t *testing.T) {
	virtual.Test(t, func(t *testing.T) {
		c := virtual.New(t, virtual.Features{Passwords: true, TLS: true})
		m, probe := c.Followers()[0], c.HTTP()
		transport := probe.Transport.(*http.Transport)
		transport.ForceAttemptHTTP2 = true
		v := visitor{t, c, m, grpc.WithContextDialer(
			func(ctx context.Context, addr string) (net.Conn, error) {
				return transport.DialContext(ctx, "tcp", addr)
			})}
		token := v.login()
		m.Isolate()
		time.Sleep(5 * time.Second)
		v.refusedKeepAlive(token)
		probe.Timeout = 100 * time.Millisecond
		resp, err := probe.Get(m.URL() + "/livez")
		require.NoError(t, err)
		require.NoError(t, resp.Body.Close())
		assert.Equal(t, 2, resp.ProtoMajor)
		assert.Positive(t, v.delay(), "of gRPC")
	})
}
