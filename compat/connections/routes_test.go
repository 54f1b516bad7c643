package connections

import (
	"crypto/tls"
	"flag"
	"path/filepath"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/cairn-kv/cairn/compat/process"
	"github.com/cairn-kv/cairn/internal/base/ports"
	"github.com/cairn-kv/cairn/test/certs"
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
			process.RunProxy(t, addr, cairn.Path, append([]string{"grpc-proxy", "start",
				"--endpoints", s.Addr, "--listen-addr", addr, "--data-dir", t.TempDir()},
				files...)...)
		}
		if *long {
			for _, proxy := range []string{"nginx", "haproxy"} {
				process.RunReverseProxy(t, proxy, add(proxy), []string{secure}, cert, ca.File)
			}
		}
	}
	return all
}
