//go:build e2e && linux

package callers

import (
	"context"
	"errors"
	"fmt"
	"io"
	"net"
	"net/http"
	"os"
	"path/filepath"
	"strings"

	"github.com/stretchr/testify/require"
	"github.com/zeromicro/go-zero/core/discov"
	clientv3 "go.etcd.io/etcd/client/v3"
	"go.etcd.io/etcd/client/v3/naming/resolver"
	"google.golang.org/grpc"
	"google.golang.org/grpc/credentials/insecure"
	"google.golang.org/protobuf/types/known/emptypb"
	"google.golang.org/protobuf/types/known/wrapperspb"

	"github.com/cairn-kv/cairn/internal/base/ports"
	"github.com/cairn-kv/cairn/test/testtime"
)

// call sends one call to some instance, and returns its answer. It never tries a second one.
type call func(context.Context) (string, error)

// caller is a program of another project that finds instances.
type caller struct {
	name     string
	flags    string // of "cairn run"
	protocol string // of the program
	start    func(*scene) call
}

var callers = []caller{
	{"gRPC", "--service web --health grpc:// --meta zone=b", "grpc", startResolver},
	{"Kratos", "--service web --layout kratos --meta version=v2", "grpc", startKratos},
	{"Kitex", "--service web --layout kitex --meta weight=20 --meta zone=b", "http", startKitex},
	{"go-zero", "--service web.rpc --layout go-zero", "http", startGoZero},
	{"Traefik", "--service web --layout traefik --health /", "http", startTraefik},
	{"CoreDNS", "--service web.example.local --layout coredns", "http", startCoreDNS},
	{"nginx", "--service web --health /", "http", startNginx},
}

func startResolver(s *scene) call {
	c, err := clientv3.New(clientv3.Config{Endpoints: []string{s.server.Addr}})
	require.NoError(s.t, err)
	s.t.Cleanup(func() { _ = c.Close() })
	builder, err := resolver.NewBuilder(c)
	require.NoError(s.t, err)
	conn, err := grpc.NewClient("etcd:///web", grpc.WithResolvers(builder),
		grpc.WithDefaultServiceConfig(`{"loadBalancingConfig": [{"round_robin": {}}]}`),
		grpc.WithTransportCredentials(insecure.NewCredentials()))
	require.NoError(s.t, err)
	s.t.Cleanup(func() { _ = conn.Close() })
	return func(ctx context.Context) (string, error) {
		var answer wrapperspb.StringValue
		err := conn.Invoke(ctx, "/shop.Web/Ask", &emptypb.Empty{}, &answer)
		return answer.Value, err
	}
}

func startGoZero(s *scene) call {
	subscriber, err := discov.NewSubscriber([]string{s.server.Addr}, "web.rpc")
	require.NoError(s.t, err)
	s.t.Cleanup(subscriber.Close)
	return inTurn(func(context.Context) ([]string, error) { return subscriber.Values(), nil })
}

func startTraefik(s *scene) call {
	addr := ports.Free(s.t)
	s.run("put", "traefik/http/routers/web/rule", "PathPrefix(`/`)")
	s.run("put", "traefik/http/routers/web/service", "web")
	s.start("traefik", "--entrypoints.web.address="+addr,
		"--providers.etcd.endpoints="+s.server.Addr,
		"--global.checknewversion=false", "--global.sendanonymoususage=false")
	return func(ctx context.Context) (string, error) { return fetch(ctx, addr) }
}

// corefile returns that of the guide, for other addresses.
func corefile(s *scene, port string) string {
	guide, err := os.ReadFile("../../../docs/guide/service.md")
	require.NoError(s.t, err)
	_, block, found := strings.Cut(string(guide), "```\nexample.local {")
	require.True(s.t, found, "the guide has no Corefile")
	block, _, _ = strings.Cut(block, "```")
	return "example.local:" + port + " {\n    bind 127.0.0.1" +
		strings.Replace(block, "10.0.0.1:2379", s.server.Addr, 1)
}

func startCoreDNS(s *scene) call {
	addr, file := ports.Free(s.t), filepath.Join(s.t.TempDir(), "Corefile")
	s.write(file, corefile(s, portOf(addr)))
	s.start("coredns", "-conf", file)
	dns := net.Resolver{PreferGo: true,
		Dial: func(ctx context.Context, _, _ string) (net.Conn, error) {
			return new(net.Dialer).DialContext(ctx, "tcp", addr)
		}}
	return inTurn(func(ctx context.Context) (addrs []string, _ error) {
		const name = "web.example.local."
		hosts, err := dns.LookupIP(ctx, "ip4", name)
		if err != nil {
			return nil, err
		}
		_, records, err := dns.LookupSRV(ctx, "", "", name)
		for _, r := range records {
			addrs = append(addrs, fmt.Sprint(hosts[0], ":", r.Port)) // all have one host
		}
		return addrs, err
	})
}

const nginxResource = `[template]
src = "nginx.tmpl"
dest = "DIR/nginx.conf"
check_cmd = "nginx -e stderr -t -c {{.src}}"
reload_cmd = "test ! -s DIR/pid || nginx -e stderr -s reload -c DIR/nginx.conf"
`

const nginxTemplate = `daemon off; pid DIR/pid;
events {}
http {
  access_log off;
  client_body_temp_path DIR/t; proxy_temp_path DIR/t; fastcgi_temp_path DIR/t;
  uwsgi_temp_path DIR/t; scgi_temp_path DIR/t;
  upstream web { {{range service "web"}} server {{.Address}}; {{end}} }
  server { listen ADDRESS; location / { proxy_pass http://web; proxy_next_upstream off; } }
}
`

func startNginx(s *scene) call {
	addr, dir := ports.Free(s.t), s.t.TempDir()
	here := strings.NewReplacer("DIR", dir, "ADDRESS", addr).Replace
	s.write(filepath.Join(dir, "conf.d/nginx.toml"), here(nginxResource))
	s.write(filepath.Join(dir, "templates/nginx.tmpl"), here(nginxTemplate))
	render := s.start(s.cairn, "render", "--confdir", dir, "--watch", "--endpoints", s.server.Addr)
	testtime.Until(s.t, "the file of nginx", func() bool {
		return strings.Contains(render.Printed(), "Up to date")
	})
	s.start("nginx", "-e", "stderr", "-c", filepath.Join(dir, "nginx.conf"))
	return func(ctx context.Context) (string, error) { return fetch(ctx, addr) }
}

func (s *scene) write(file, text string) {
	require.NoError(s.t, os.MkdirAll(filepath.Dir(file), 0o700))
	require.NoError(s.t, os.WriteFile(file, []byte(text), 0o600))
}

// inTurn is for a caller that only finds addresses.
func inTurn(find func(context.Context) ([]string, error)) call {
	calls := 0
	return func(ctx context.Context) (string, error) {
		addrs, err := find(ctx)
		if len(addrs) == 0 {
			return "", errors.Join(errors.New("no instance"), err)
		}
		calls++
		return fetch(ctx, addrs[calls%len(addrs)])
	}
}

// fetch uses a connection of its own, because Go repeats a request that fails on an old one.
func fetch(ctx context.Context, addr string) (string, error) {
	request, err := http.NewRequestWithContext(ctx, http.MethodGet, "http://"+addr, nil)
	if err != nil {
		return "", err
	}
	response, err := (&http.Transport{DisableKeepAlives: true}).RoundTrip(request)
	if err != nil {
		return "", err
	}
	defer func() { _ = response.Body.Close() }()
	body, err := io.ReadAll(response.Body)
	if response.StatusCode != http.StatusOK {
		return "", fmt.Errorf("%s: %s", response.Status, body)
	}
	return string(body), err
}
