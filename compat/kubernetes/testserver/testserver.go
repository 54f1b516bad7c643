// Package testserver takes the place of the package of k8s.io/apiserver that starts an etcd for the
// tests of its storage layer. It starts the program that the variable SERVER names.
package testserver

import (
	"fmt"
	"os"
	"testing"

	"github.com/stretchr/testify/require"
	clientv3 "go.etcd.io/etcd/client/v3"
	"go.etcd.io/etcd/client/v3/kubernetes"
	"go.etcd.io/etcd/server/v3/embed"
	storagetesting "k8s.io/apiserver/pkg/storage/testing"

	"github.com/cairn-kv/cairn/test/process"
	"github.com/cairn-kv/cairn/test/testtime"
)

// T is the test that owns a server. Packages of Kubernetes use this name.
type T = testing.TB

// RunEtcd starts the server and returns a client. The server ends with the test.
func RunEtcd(t T, changes ...func(*embed.Config)) *kubernetes.Client {
	t.Helper()
	cfg := embed.NewConfig()
	for _, change := range changes {
		change(cfg)
	}
	m := process.NewMember(t, cfg.Name, "--log-level", "error",
		"--watch-progress-notify-interval", cfg.WatchProgressNotifyInterval.String())
	m.Program = os.Getenv("SERVER")
	if info := cfg.ClientTLSInfo; !info.Empty() {
		var err error
		m.TLS, err = info.ClientConfig()
		require.NoError(t, err)
		m.Flags = append(m.Flags, "--cert-file", info.CertFile, "--key-file", info.KeyFile,
			"--trusted-ca-file", info.TrustedCAFile,
			fmt.Sprint("--client-cert-auth=", info.ClientCertAuth))
	}
	require.NoError(t, m.Spawn("--initial-cluster", m.Name+"="+m.PeerURL()))
	m.Await()

	c, err := kubernetes.New(clientv3.Config{TLS: m.TLS, Endpoints: []string{m.URL()},
		DialTimeout: testtime.Patience})
	require.NoError(t, err)
	t.Cleanup(func() { _ = c.Close() })
	recorder := storagetesting.NewKubernetesRecorder(c.Kubernetes)
	c.KV = storagetesting.NewKVRecorder(c.KV, recorder)
	c.Kubernetes = recorder
	return c
}
