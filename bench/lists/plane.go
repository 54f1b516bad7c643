package main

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

	pb "go.etcd.io/etcd/api/v3/etcdserverpb"

	"github.com/cairn-kv/cairn/compat/process"
	"github.com/cairn-kv/cairn/internal/base/ports"
	child "github.com/cairn-kv/cairn/test/process"
)

// route is how the API server reaches the three members.
type route string

const (
	allMembers route = "all members"
	aFollower  route = "a follower"
	theProxy   route = "the proxy"
)

// side has the programs of one side of the comparison.
type side struct {
	store process.Program
	proxy string
}

// plane is an API server with its store.
type plane struct {
	running []*child.Server // in the order of their starts
	api     child.Server
	url     string
	client  *http.Client
}

func (p *plane) end() {
	for _, s := range p.running {
		_ = s.Cmd.Process.Kill() // it may have ended
		<-s.Ended
	}
}

func (p *plane) exec(s *child.Server, command ...string) error {
	err := s.Exec(command...)
	if err == nil {
		p.running = append(p.running, s)
	}
	return err
}

func (p *plane) start(ctx context.Context, dir string, of side, r route) error {
	ctx, cancel := context.WithTimeout(ctx, 2*time.Minute)
	defer cancel()
	all, follower, err := p.startMembers(ctx, dir, of.store)
	if err != nil {
		return err
	}
	switch r {
	case aFollower:
		all = follower
	case theProxy:
		addr, err := ports.Addr()
		if err != nil {
			return err
		}
		if err := p.exec(new(child.Server), of.proxy, "grpc-proxy", "start", "--endpoints", all,
			"--listen-addr", addr, "--advertise-client-url", addr); err != nil {
			return err
		}
		all = "http://" + addr
	}
	return p.startAPI(ctx, dir, all)
}

// startMembers returns the URLs of all members, and that of a follower.
func (p *plane) startMembers(ctx context.Context, dir string, store process.Program) (
	all, follower string, err error) {
	members, err := process.NewCluster(store, dir, 3)
	if err != nil {
		return "", "", err
	}
	for _, m := range members {
		if err := m.Spawn(); err != nil {
			return "", "", err
		}
		p.running = append(p.running, &m.Server)
	}
	var urls []string
	for _, m := range members {
		if err := m.WaitReady(ctx); err != nil {
			return "", "", err
		}
		conn, err := m.Dial()
		if err != nil {
			return "", "", err
		}
		st, err := pb.NewMaintenanceClient(conn).Status(ctx, &pb.StatusRequest{})
		if err = errors.Join(err, conn.Close()); err != nil {
			return "", "", err
		}
		if urls = append(urls, "http://"+m.Addr); st.Leader != st.Header.MemberId {
			follower = "http://" + m.Addr
		}
	}
	return strings.Join(urls, ","), follower, nil
}

func (p *plane) startAPI(ctx context.Context, dir, stores string) error {
	addr, err := ports.Addr()
	if err != nil {
		return err
	}
	_, port, err := net.SplitHostPort(addr)
	if err != nil {
		return err
	}
	key, err := rsa.GenerateKey(rand.Reader, 2048)
	if err != nil {
		return err
	}
	keyFile, tokens := filepath.Join(dir, "key"), filepath.Join(dir, "tokens")
	block := &pem.Block{Type: "RSA PRIVATE KEY", Bytes: x509.MarshalPKCS1PrivateKey(key)}
	if err := errors.Join(os.WriteFile(keyFile, pem.EncodeToMemory(block), 0o600),
		os.WriteFile(tokens, []byte("token,admin,1,system:masters"), 0o600)); err != nil {
		return err
	}
	p.url, p.api.Log = "https://"+addr, filepath.Join(dir, "api.log")
	p.client = &http.Client{Timeout: time.Minute, Transport: &http.Transport{
		ForceAttemptHTTP2: true,
		TLSClientConfig:   &tls.Config{InsecureSkipVerify: true}, // it signs its own certificate
	}}
	if err := p.exec(&p.api, filepath.Join(os.Getenv("KUBERNETES"), "kube-apiserver"),
		"--etcd-servers", stores, "--cert-dir", dir, "--secure-port", port,
		"--bind-address=127.0.0.1", "--advertise-address=127.0.0.1",
		"--endpoint-reconciler-type=none", "--service-cluster-ip-range=10.0.0.0/24",
		"--service-account-key-file", keyFile, "--service-account-signing-key-file", keyFile,
		"--service-account-issuer", p.url, "--token-auth-file", tokens); err != nil {
		return err
	}
	for {
		err := p.call(ctx, http.MethodGet, "/readyz", "")
		if err == nil {
			return p.createLeases(ctx)
		}
		select {
		case <-time.After(250 * time.Millisecond):
			continue
		case <-ctx.Done():
		case <-p.api.Ended:
		}
		return fmt.Errorf("lists: the API server is not ready: %w\n%s", err, p.api.LogTail())
	}
}

func (p *plane) call(ctx context.Context, method, path, body string) error {
	q, err := http.NewRequestWithContext(ctx, method, p.url+path, strings.NewReader(body))
	if err != nil {
		return err
	}
	q.Header = http.Header{"Authorization": {"Bearer token"}, "Content-Type": {"application/json"}}
	if method == http.MethodPatch {
		q.Header.Set("Content-Type", "application/merge-patch+json")
	}
	r, err := p.client.Do(q)
	if err != nil {
		return err
	}
	text, err := io.ReadAll(r.Body)
	if r.StatusCode >= http.StatusMultipleChoices {
		err = fmt.Errorf("%s %s: %s: %s", method, path, r.Status, text)
	}
	return errors.Join(err, r.Body.Close())
}
