// Package apiserver runs a real API server of Kubernetes. The variable KUBERNETES names the folder
// of kube-apiserver: test/controlplane/install.sh sets it.
package apiserver

import (
	"context"
	"crypto/rand"
	"crypto/rsa"
	"crypto/tls"
	"crypto/x509"
	"encoding/pem"
	"errors"
	"fmt"
	"io"
	"net"
	"net/http"
	"os"
	"path/filepath"
	"strings"
	"time"

	"github.com/cairn-kv/cairn/internal/base/ports"
	"github.com/cairn-kv/cairn/test/process"
)

// Server is an API server on the loopback address.
type Server struct {
	process.Server
	command []string
	url     string
	client  *http.Client
}

// CheckInstalled returns an error that says how to get the program, if it is missing.
func CheckInstalled() error {
	if os.Getenv("KUBERNETES") == "" {
		return errors.New("KUBERNETES is not set: run \". test/controlplane/install.sh\"")
	}
	return nil
}

// New prepares a server with its files in dir. stores has URLs with commas between them.
func New(dir, stores string, flags ...string) (*Server, error) {
	addr, err := ports.Addr()
	if err != nil {
		return nil, err
	}
	_, port, err := net.SplitHostPort(addr)
	if err != nil {
		return nil, err
	}
	key, err := rsa.GenerateKey(rand.Reader, 2048)
	if err != nil {
		return nil, err
	}
	keyFile, tokens := filepath.Join(dir, "key"), filepath.Join(dir, "tokens")
	block := &pem.Block{Type: "RSA PRIVATE KEY", Bytes: x509.MarshalPKCS1PrivateKey(key)}
	if err := errors.Join(os.WriteFile(keyFile, pem.EncodeToMemory(block), 0o600),
		os.WriteFile(tokens, []byte("token,admin,1,system:masters"), 0o600)); err != nil {
		return nil, err
	}
	s := &Server{url: "https://" + addr}
	s.Log = filepath.Join(dir, "api.log")
	s.client = &http.Client{Timeout: time.Minute, Transport: &http.Transport{
		ForceAttemptHTTP2: true,
		TLSClientConfig:   &tls.Config{InsecureSkipVerify: true}, // it signs its own certificate
	}}
	s.command = append([]string{filepath.Join(os.Getenv("KUBERNETES"), "kube-apiserver"),
		"--etcd-servers", stores, "--cert-dir", dir, "--secure-port", port,
		"--bind-address=127.0.0.1", "--advertise-address=127.0.0.1",
		"--endpoint-reconciler-type=none", "--service-cluster-ip-range=10.0.0.0/24",
		"--service-account-key-file", keyFile, "--service-account-signing-key-file", keyFile,
		"--service-account-issuer", s.url, "--token-auth-file", tokens}, flags...)
	return s, nil
}

// Start starts the process, and waits until it is ready. After an error, no process runs.
func (s *Server) Start(ctx context.Context) error {
	if err := s.Exec(s.command...); err != nil {
		return err
	}
	for {
		_, err := s.Call(ctx, http.MethodGet, "/readyz", "")
		if err == nil {
			return nil
		}
		select {
		case <-time.After(250 * time.Millisecond):
			continue
		case <-ctx.Done():
		case <-s.Ended:
		}
		s.Kill()
		return fmt.Errorf("the API server is not ready: %w\n%s", err, s.LogTail())
	}
}

// Call makes a request as an administrator, and returns the body of the response.
func (s *Server) Call(ctx context.Context, method, path, body string) ([]byte, error) {
	q, err := http.NewRequestWithContext(ctx, method, s.url+path, strings.NewReader(body))
	if err != nil {
		return nil, err
	}
	q.Header = http.Header{"Authorization": {"Bearer token"}, "Content-Type": {"application/json"}}
	if method == http.MethodPatch {
		q.Header.Set("Content-Type", "application/merge-patch+json")
	}
	r, err := s.client.Do(q)
	if err != nil {
		return nil, err
	}
	text, err := io.ReadAll(r.Body)
	if r.StatusCode >= http.StatusMultipleChoices {
		err = fmt.Errorf("%s %s: %s: %s", method, path, r.Status, text)
	}
	return text, errors.Join(err, r.Body.Close())
}
