package connections

import (
	"crypto/tls"
	"flag"
	"fmt"
	"net"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/cairn-kv/cairn/compat/process"
	"github.com/cairn-kv/cairn/internal/base/ports"
	"github.com/cairn-kv/cairn/test/certs"
	harness "github.com/cairn-kv/cairn/test/process"
	"github.com/cairn-kv/cairn/test/testtime"
)

var long = flag.Bool("long", false, "also run the slow cases, and those behind nginx and HAProxy")

// route is a way to a server.
type route struct {
	server string
	way    string
	addr   string
	tls    *tls.Config // nil for none
}

func (r route) String() string { return r.server + "/" + r.way }

// startRoutes starts etcd, cairn, and the proxies in front of them.
func startRoutes(t *testing.T) (all []route) {
	etcd, cairn, err := process.Build()
	require.NoError(t, err)
	ca := certs.NewCA(t, "ca")
	cert := filepath.Join(t.TempDir(), "server.pem")
	ca.Issue(t, "server", []string{"127.0.0.1", "cairn.example"}).Copy(t, cert, cert+".key")
	files := []string{"--cert-file", cert, "--key-file", cert + ".key"}
	trust := &tls.Config{RootCAs: ca.Pool(), ServerName: "127.0.0.1"}
	for _, server := range []string{"etcd", "cairn"} {
		s, err := process.New(etcd, t.TempDir(), files...)
		require.NoError(t, err)
		secure := ports.Free(t)
		s.Args = append(s.Args, "--listen-client-urls", "http://"+s.Addr+",https://"+secure)
		if server != "etcd" {
			s.Program = cairn
		}
		require.NoError(t, s.Start(testtime.Context(t)))
		t.Cleanup(func() {
			require.NoError(t, s.Kill())
			if t.Failed() && server != "etcd" {
				t.Log(s.LogTail())
			}
		})
		all = append(all, route{server, "plain", s.Addr, nil}, route{server, "TLS", secure, trust})
		add := func(way string) string {
			all = append(all, route{server, way, ports.Free(t), trust})
			return all[len(all)-1].addr
		}
		if server == "cairn" {
			addr := add("grpc-proxy")
			run(t, addr, cairn.Path, append([]string{"grpc-proxy", "start", "--endpoints", s.Addr,
				"--listen-addr", addr, "--data-dir", t.TempDir()}, files...)...)
		}
		if *long {
			for _, proxy := range []string{"nginx", "haproxy"} {
				addr := add(proxy)
				startProxy(t, proxy, addr, strings.NewReplacer("10.0.0.9:2379", addr,
					"10.0.0.1:2379", secure, "/etc/cairn/proxy.pem", cert,
					"/etc/cairn/ca.pem", ca.File))
			}
		}
	}
	return all
}

// startProxy starts nginx or haproxy with the settings of the guide.
func startProxy(t *testing.T, proxy, addr string, places *strings.Replacer) {
	guide, err := os.ReadFile("../../docs/guide/reverse-proxy.md")
	require.NoError(t, err)
	_, settings, _ := strings.Cut(string(guide), "```"+proxy+"\n")
	settings, _, _ = strings.Cut(places.Replace(settings), "```")
	require.NotContains(t, settings, "10.0.0.")
	file := filepath.Join(t.TempDir(), "settings")
	args := []string{"-db", "-n", "1000", "-f", file}
	if proxy == "nginx" {
		args = []string{"-e", "stderr", "-c", file}
		settings = fmt.Sprintf("daemon off; master_process off; pid %s.pid;\n"+
			"events { worker_connections 4096; }\nhttp { access_log off;\n%s}", file, settings)
	}
	require.NoError(t, os.WriteFile(file, []byte(settings), 0o600))
	run(t, addr, proxy, args...)
}

// run starts a program, and waits until it listens.
func run(t *testing.T, addr, program string, args ...string) {
	var proxy harness.Server
	require.NoError(t, proxy.Exec(append([]string{program}, args...)...))
	t.Cleanup(func() {
		proxy.Kill()
		if t.Failed() {
			t.Log(proxy.LogTail())
		}
	})
	require.NoError(t, proxy.Poll(t.Context(), func() error {
		c, err := net.Dial("tcp", addr)
		if err != nil {
			return err
		}
		return c.Close()
	}))
}
