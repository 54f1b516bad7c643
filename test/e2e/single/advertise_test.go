//go:build e2e && linux

package single

import (
	"context"
	"fmt"
	"io"
	"net"
	"net/http"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"
	clientv3 "go.etcd.io/etcd/client/v3"
	"go.uber.org/zap"
	"google.golang.org/grpc"

	"github.com/cairn-kv/cairn/test/process"
	"github.com/cairn-kv/cairn/test/testtime"
)

// A client in another container knows the member only by a name, and has nothing at localhost.
func TestARemoteClientKeepsItsWayToTheImage(t *testing.T) {
	const name, loopback = "store.test:12379", "http://localhost:2379"
	for variable, want := range map[string]string{
		"CAIRN_DEFAULT_ETCD_ADVERTISE_CLIENT_URLS": "http://" + name,
		"ETCD_ADVERTISE_CLIENT_URLS":               loopback,
	} {
		t.Run(variable, func(t *testing.T) {
			m, ctx := process.NewMember(t, "default"), testtime.Context(t)
			m.Env = []string{"CAIRN_DEFAULT_ETCD_LISTEN_CLIENT_URLS=" + m.URL(),
				variable + "=" + loopback}
			require.NoError(t, m.Exec(process.Binary, "--data-dir", m.Dir, "--listen-peer-urls",
				m.PeerURL(), "--initial-advertise-peer-urls", m.PeerURL(),
				"--initial-cluster", "default="+m.PeerURL()))
			m.Await()
			dial := func(ctx context.Context, addr string) (net.Conn, error) {
				if addr != name {
					return nil, fmt.Errorf("nothing listens at %s", addr)
				}
				return new(net.Dialer).DialContext(ctx, "tcp", m.Client)
			}

			c, err := clientv3.New(clientv3.Config{Endpoints: []string{name}, Logger: zap.NewNop(),
				DialOptions: []grpc.DialOption{grpc.WithContextDialer(dial)}})
			require.NoError(t, err)
			defer func() { _ = c.Close() }()
			require.NoError(t, c.Sync(ctx))
			require.Equal(t, []string{want}, c.Endpoints())
			if want != loopback {
				require.NoError(t, c.Sync(ctx))
				_, err = c.Put(ctx, "key", "value")
				require.NoError(t, err)
			}

			for path, method := range map[string]string{"/v3/cluster/member/list": http.MethodPost,
				"/v2/members": http.MethodGet, "/v2/machines": http.MethodGet} {
				request, err := http.NewRequestWithContext(ctx, method, m.URL()+path,
					strings.NewReader("{}"))
				require.NoError(t, err)
				request.Host = name
				response, err := http.DefaultClient.Do(request)
				require.NoError(t, err)
				body, err := io.ReadAll(response.Body)
				require.NoError(t, err)
				require.NoError(t, response.Body.Close())
				require.Contains(t, string(body), want, path)
			}

			_, local, err := m.Page("/v2/machines", testtime.Patience)
			require.NoError(t, err)
			require.Equal(t, loopback, local)
		})
	}
}
