// Package controlplane runs the API server, the controller manager and the scheduler of Kubernetes
// on loopback. The variable KUBERNETES names their folder: install.sh sets it.
package controlplane

import (
	"context"
	"crypto/tls"
	"crypto/x509"
	"errors"
	"fmt"
	"io"
	"net"
	"net/http"
	"os"
	"path/filepath"
	"strings"
	"sync"
	"testing"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"github.com/cairn-kv/cairn/test/certs"
	"github.com/cairn-kv/cairn/test/process"
	"github.com/cairn-kv/cairn/test/testtime"
)

const kubeconfig = `{"apiVersion": "v1", "kind": "Config", "current-context": "c",
"clusters": [{"name": "c", "cluster": {"server": %q, "certificate-authority": %q}}],
"users": [{"name": "u", "user": {"token": "token"}}],
"contexts": [{"name": "c", "context": {"cluster": "c", "user": "u"}}]}`

// Plane is a control plane without nodes.
type Plane struct {
	Kubeconfig string // path
	t          *testing.T
	ctx        context.Context
	url        string
	client     *http.Client

	serverFlags   []string
	stopServer    func()
	stopScheduler func()
}

// Start starts the API server at an address, and the scheduler. They end with the test, which fails
// if they exit before.
func Start(
	ctx context.Context, t *testing.T, address string, stores []string, flags ...string,
) *Plane {
	ca := certs.NewCA(t, "kubernetes")
	pair := ca.Issue(t, "server", []string{"127.0.0.1"})
	pem, err := os.ReadFile(ca.File)
	require.NoError(t, err)
	roots := x509.NewCertPool()
	roots.AppendCertsFromPEM(pem)
	p := &Plane{t: t, ctx: ctx, url: "https://" + address, client: &http.Client{
		Transport: &http.Transport{TLSClientConfig: &tls.Config{RootCAs: roots}}}}
	_, port, err := net.SplitHostPort(address)
	require.NoError(t, err)
	p.serverFlags = append([]string{"--etcd-servers", strings.Join(stores, ","),
		"--bind-address=127.0.0.1", "--advertise-address=127.0.0.1", "--secure-port", port,
		"--endpoint-reconciler-type=none", "--service-cluster-ip-range=10.0.0.0/22",
		"--tls-cert-file", pair.Cert, "--tls-private-key-file", pair.Key,
		"--service-account-key-file", pair.Cert, "--service-account-signing-key-file", pair.Key,
		"--service-account-issuer", p.url,
		"--token-auth-file", File(t, "token,admin,1,system:masters")}, flags...)
	p.stopServer = p.run(false, "kube-apiserver", p.serverFlags...)
	p.AwaitText("/readyz", "ok")
	p.Kubeconfig = File(t, fmt.Sprintf(kubeconfig, p.url, ca.File))
	p.stopScheduler = p.run(false, "kube-scheduler", "--kubeconfig", p.Kubeconfig,
		"--secure-port=0")
	return p
}

// RestartServer starts a new API server, and waits until it is ready. It ends the scheduler, which
// could lose its Lease meanwhile.
func (p *Plane) RestartServer() {
	p.stopScheduler()
	p.stopServer()
	p.stopServer = p.run(false, "kube-apiserver", p.serverFlags...)
	p.AwaitText("/readyz", "ok")
}

// StartManager starts a controller manager. With restarts, it starts again after an exit, as under
// a kubelet.
func (p *Plane) StartManager(restarts bool) (stop func()) {
	return p.run(restarts, "kube-controller-manager", "--kubeconfig", p.Kubeconfig,
		"--secure-port=0", "--flex-volume-plugin-dir", p.t.TempDir(),
		"--allocate-node-cidrs", "--cluster-cidr=10.244.0.0/16")
}

// File returns the path of a new file.
func File(t *testing.T, content string) string {
	path := filepath.Join(t.TempDir(), "file")
	require.NoError(t, os.WriteFile(path, []byte(content), 0o600))
	return path
}

func (p *Plane) run(restarts bool, name string, args ...string) (stop func()) {
	server := process.Server{Env: []string{}, Log: File(p.t, "")}
	command := append([]string{filepath.Join(os.Getenv("KUBERNETES"), name)}, args...)
	ctx, cancel := context.WithCancel(p.ctx)
	var supervisor sync.WaitGroup
	supervisor.Go(func() {
		for ctx.Err() == nil && assert.NoError(p.t, server.Exec(command...)) {
			select {
			case <-ctx.Done():
				server.Kill()
			case <-server.Ended:
			}
			if ctx.Err() == nil && !restarts {
				p.t.Errorf("%s has exited: %v", name, server.Cmd.ProcessState)
				return
			}
		}
	})
	stop = func() {
		cancel()
		supervisor.Wait()
	}
	p.t.Cleanup(func() {
		stop()
		if p.t.Failed() {
			p.t.Logf("%s:\n%s", name, server.LogTail())
		}
	})
	return stop
}

// Call sends a request with JSON to the API server, and returns the body of the response.
func (p *Plane) Call(method, path, body string) (string, error) {
	q, err := http.NewRequestWithContext(p.ctx, method, p.url+path, strings.NewReader(body))
	if err != nil {
		return "", err
	}
	q.Header = http.Header{"Authorization": {"Bearer token"}, "Content-Type": {"application/json"}}
	r, err := p.client.Do(q)
	if err != nil {
		return "", err
	}
	b, err := io.ReadAll(r.Body)
	if r.StatusCode >= http.StatusMultipleChoices {
		err = fmt.Errorf("%s: %s", r.Status, b)
	}
	return string(b), errors.Join(err, r.Body.Close())
}

// Await waits for a condition. It gives up when a program has exited.
func (p *Plane) Await(what string, done func() bool) {
	p.t.Helper()
	testtime.Until(p.t, what, func() bool {
		require.False(p.t, p.t.Failed(), what)
		return done()
	})
}

// AwaitText waits until a path has a text.
func (p *Plane) AwaitText(path, text string) {
	p.t.Helper()
	p.Await(path, func() bool {
		body, err := p.Call(http.MethodGet, path, "")
		return err == nil && strings.Contains(body, text)
	})
}
