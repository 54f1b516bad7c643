//go:build e2e && linux

package sick

import (
	"crypto/tls"
	"crypto/x509"
	"errors"
	"flag"
	"fmt"
	"io"
	"net/http"
	"os"
	"path/filepath"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/cairn-kv/cairn/test/certs"
	"github.com/cairn-kv/cairn/test/faultlab"
)

var onEtcd = flag.Bool("sick.etcd", false, "run Kubernetes on etcd, for comparison")

const (
	apiServer  = "https://127.0.0.1:6443"
	kubeconfig = `{"apiVersion": "v1", "kind": "Config", "current-context": "c",
"clusters": [{"name": "c", "cluster": {"server": %q, "certificate-authority": %q}}],
"users": [{"name": "u", "user": {"token": "token"}}],
"contexts": [{"name": "c", "context": {"cluster": "c", "user": "u"}}]}`
	deployment = `{"metadata": {"name": %q}, "spec": {"selector": {"matchLabels": {"a": %[1]q}},
"template": {"metadata": {"labels": {"a": %[1]q}},
"spec": {"containers": [{"name": "c", "image": "none"}]}}}}`
)

// controlPlane has an API server with all endpoints, a controller manager and a scheduler.
type controlPlane struct {
	*scene
	client   *http.Client
	programs map[string]*program
}

func startControlPlane(s *scene) *controlPlane {
	ca := certs.NewCA(s.t, "kubernetes")
	pair := ca.Issue(s.t, "server", []string{"127.0.0.1"})
	pem, err := os.ReadFile(ca.File)
	require.NoError(s.t, err)
	roots := x509.NewCertPool()
	roots.AppendCertsFromPEM(pem)
	k := &controlPlane{scene: s, programs: map[string]*program{}, client: &http.Client{
		Transport: &http.Transport{TLSClientConfig: &tls.Config{RootCAs: roots}}}}
	file := func(content string) string {
		path := filepath.Join(s.t.TempDir(), "file")
		require.NoError(s.t, os.WriteFile(path, []byte(content), 0o600))
		return path
	}
	start := func(name string, args ...string) {
		k.programs[name] = s.start(filepath.Join(os.Getenv("KUBERNETES"), name), args...)
	}
	start("kube-apiserver", "--etcd-servers", strings.Join(s.URLs(), ","),
		"--bind-address=127.0.0.1", "--advertise-address=127.0.0.1",
		"--endpoint-reconciler-type=none", "--service-cluster-ip-range=10.0.0.0/24",
		"--tls-cert-file", pair.Cert, "--tls-private-key-file", pair.Key,
		"--service-account-key-file", pair.Cert, "--service-account-signing-key-file", pair.Key,
		"--service-account-issuer", apiServer,
		"--token-auth-file", file("token,admin,1,system:masters"))
	k.awaitText("/readyz", "ok")
	config := file(fmt.Sprintf(kubeconfig, apiServer, ca.File))
	start("kube-controller-manager", "--kubeconfig", config, "--secure-port=0",
		"--flex-volume-plugin-dir", s.t.TempDir())
	start("kube-scheduler", "--kubeconfig", config, "--secure-port=0")
	return k
}

func (k *controlPlane) call(method, path, body string) (string, error) {
	q, err := http.NewRequestWithContext(k.ctx, method, apiServer+path, strings.NewReader(body))
	if err != nil {
		return "", err
	}
	q.Header = http.Header{"Authorization": {"Bearer token"}, "Content-Type": {"application/json"}}
	r, err := k.client.Do(q)
	if err != nil {
		return "", err
	}
	b, err := io.ReadAll(r.Body)
	if r.StatusCode >= http.StatusMultipleChoices {
		err = fmt.Errorf("%s: %s", r.Status, b)
	}
	return string(b), errors.Join(err, r.Body.Close())
}

// awaitText also checks that no program has exited.
func (k *controlPlane) awaitText(path, text string) {
	k.await(path, func() bool {
		for name, p := range k.programs {
			select {
			case <-p.ended:
				k.t.Fatalf("%s has exited: %v", name, p.err)
			default:
			}
		}
		body, err := k.call(http.MethodGet, path, "")
		return err == nil && strings.Contains(body, text)
	})
}

// deploy waits until the controllers have made a Pod, and the scheduler has looked for a node.
func (k *controlPlane) deploy(name string) {
	k.awaitText("/api/v1/namespaces/default/serviceaccounts/default", "default")
	_, err := k.call(http.MethodPost, "/apis/apps/v1/namespaces/default/deployments",
		fmt.Sprintf(deployment, name))
	require.NoError(k.t, err)
	k.awaitText("/api/v1/namespaces/default/pods?labelSelector=a="+name, "Unschedulable")
}

func TestKubernetesBesideAnIsolatedFollower(t *testing.T) {
	store := cairn
	if *onEtcd {
		store = etcd
	}
	k := startControlPlane(newScene(t, store))
	k.deploy("before")
	sick, err := k.Pick(k.ctx, false)
	require.NoError(t, err)
	require.NoError(t, faultlab.Isolated(k.Cluster, sick))
	var writes sync.WaitGroup
	var failed, slow atomic.Int32
	for i := range 240 {
		writes.Go(func() {
			began := time.Now()
			if _, err := k.call(http.MethodPost, "/api/v1/namespaces/default/configmaps",
				fmt.Sprintf(`{"metadata": {"name": "m%d"}}`, i)); err != nil {
				t.Logf("write %d: %v", i, err)
				failed.Add(1)
			}
			if time.Since(began) > time.Second {
				slow.Add(1)
			}
		})
		time.Sleep(time.Second / 4)
	}
	writes.Wait()
	t.Logf("of 240 writes, %d have failed, and %d took more than 1 s", failed.Load(), slow.Load())
	k.deploy("meanwhile")
	require.LessOrEqual(t, int(failed.Load()), 2)
}
