// Package testserver takes the place of the package of k8s.io/apiserver that starts an etcd for the
// tests of its storage layer. It starts the program that the variable SERVER names.
package testserver

import (
	"errors"
	"net"
	"net/http"
	"net/url"
	"os"
	"strings"
	"testing"

	clientv3 "go.etcd.io/etcd/client/v3"
	"go.etcd.io/etcd/client/v3/kubernetes"
	"go.etcd.io/etcd/server/v3/embed"
	storagetesting "k8s.io/apiserver/pkg/storage/testing"

	"github.com/cairn-kv/cairn/test/process"
	"github.com/cairn-kv/cairn/test/testtime"
)

// T is the test that owns a server.
type T = testing.TB

// newConfig returns a configuration with free ports.
func newConfig(t T) *embed.Config {
	cfg := embed.NewConfig()
	var urls []url.URL
	for range 2 {
		l, err := net.Listen("tcp", "127.0.0.1:0")
		if err != nil {
			t.Fatal(err)
		}
		defer l.Close()
		urls = append(urls, url.URL{Scheme: "http", Host: l.Addr().String()})
	}
	cfg.ListenClientUrls, cfg.AdvertiseClientUrls = urls[:1], urls[:1]
	cfg.ListenPeerUrls, cfg.AdvertisePeerUrls = urls[1:], urls[1:]
	cfg.InitialCluster = cfg.InitialClusterFromName(cfg.Name)
	cfg.Dir = t.TempDir()
	return cfg
}

// RunEtcd starts the server and returns a client. The server ends with the test.
func RunEtcd(t T, changes ...func(*embed.Config)) *kubernetes.Client {
	t.Helper()
	cfg := newConfig(t)
	for _, change := range changes {
		change(cfg)
	}
	client := cfg.AdvertiseClientUrls[0].String()
	args := []string{
		"--data-dir", cfg.Dir, "--log-level", "error", "--initial-cluster", cfg.InitialCluster,
		"--listen-client-urls", cfg.ListenClientUrls[0].String(), "--advertise-client-urls", client,
		"--listen-peer-urls", cfg.ListenPeerUrls[0].String(),
		"--initial-advertise-peer-urls", cfg.AdvertisePeerUrls[0].String(),
		"--watch-progress-notify-interval", cfg.WatchProgressNotifyInterval.String(),
	}
	for flag, value := range map[string]string{
		"--cert-file":       cfg.ClientTLSInfo.CertFile,
		"--key-file":        cfg.ClientTLSInfo.KeyFile,
		"--trusted-ca-file": cfg.ClientTLSInfo.TrustedCAFile,
	} {
		if value != "" {
			args = append(args, flag, value)
		}
	}
	if cfg.ClientTLSInfo.ClientCertAuth {
		args = append(args, "--client-cert-auth")
	}
	var server process.Server
	err := server.Exec(append([]string{os.Getenv("SERVER")}, args...)...)
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(server.Kill)
	err = server.Poll(t.Context(), func() error { return checkReady(cfg.ListenClientUrls[0]) })
	if err != nil {
		t.Fatal(err)
	}
	tls, err := cfg.ClientTLSInfo.ClientConfig()
	if err != nil {
		t.Fatal(err)
	}
	c, err := kubernetes.New(clientv3.Config{TLS: tls, Endpoints: []string{client},
		DialTimeout: testtime.Patience})
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { _ = c.Close() })
	recorder := storagetesting.NewKubernetesRecorder(c.Kubernetes)
	c.KV = storagetesting.NewKVRecorder(c.KV, recorder)
	c.Kubernetes = recorder
	return c
}

func checkReady(u url.URL) error {
	if u.Scheme == "https" { // without a client certificate, only the port shows it
		c, err := net.Dial("tcp", u.Host)
		if err != nil {
			return err
		}
		return c.Close()
	}
	resp, err := http.Get(strings.TrimSuffix(u.String(), "/") + "/readyz")
	if err != nil {
		return err
	}
	if resp.StatusCode != http.StatusOK {
		err = errors.New(resp.Status)
	}
	return errors.Join(err, resp.Body.Close())
}
