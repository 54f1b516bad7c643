//go:build e2e

package aging

import (
	"context"
	"crypto/tls"
	"errors"
	"fmt"
	"io"
	"net/http"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	"github.com/stretchr/testify/require"
	clientv3 "go.etcd.io/etcd/client/v3"
	"go.uber.org/zap"

	"github.com/cairn-kv/cairn/internal/base/ports"
	"github.com/cairn-kv/cairn/internal/base/tlsfiles"
	"github.com/cairn-kv/cairn/test/fakes3"
	"github.com/cairn-kv/cairn/test/process"
	"github.com/cairn-kv/cairn/test/testtime"
)

const (
	archiveURL = fakes3.URL + "/prod"
	// HTTP has no login by certificate, so the census and the v2 API use this administrator.
	httpUser     = "operator"
	httpPassword = "secret"
)

// site is a cluster of "cairn cluster new", with its archive and a standby.
type site struct {
	t          *testing.T
	dir        string
	members    []*process.Member
	standby    *process.Member
	root       *clientv3.Client
	shopTLS    *tls.Config // of a user who may use only the prefix "app/"
	http       *http.Client
	storeCalls atomic.Int64
}

// startSite starts all processes. They write their logs into the directory logs.
func startSite(t *testing.T, retention time.Duration, logs string) *site {
	s := &site{t: t, dir: filepath.Join(t.TempDir(), "prod")}
	fakes3.Start(t, 0).Admit(func(*http.Request) bool {
		s.storeCalls.Add(1)
		return true
	})
	port, err := ports.Block(6) // a member takes the port after its own for its peers
	require.NoError(t, err)
	create := []string{"cluster", "new", s.dir, "--local"}
	for i := range 3 {
		name := fmt.Sprint("m", i+1)
		m := &process.Member{T: t, Name: name, Dir: filepath.Join(s.dir, name, "data"),
			Client: fmt.Sprint("127.0.0.1:", port+2*i)}
		s.members = append(s.members, m)
		create = append(create, "--member", name+"="+m.Client)
	}
	s.run(create...)
	key := filepath.Join(s.dir, "archive.key")
	s.run("archive", "key", key)

	rootTLS := s.clientTLS("root")
	s.http = &http.Client{Transport: &http.Transport{TLSClientConfig: rootTLS.Clone()}}
	for _, m := range s.members {
		m.TLS = rootTLS
		s.start(m, logs, "--config-file", s.configure(m, retention, key))
	}
	for _, m := range s.members {
		testtime.UntilNoError(s.t, "start "+m.Name, func() error {
			ctx := testtime.Context(s.t)
			require.True(t, m.Running(), m.LogTail())
			_, err := s.request(ctx, m, http.MethodGet, "/health")
			return err
		})
	}
	s.run("cluster", "init", s.dir)
	s.run("cluster", "client", s.dir, "shop", "--prefix", "app/")
	s.shopTLS = s.clientTLS("shop")
	s.root, err = s.connect(clientv3.Config{TLS: rootTLS}, s.members...)
	require.NoError(t, err)
	t.Cleanup(func() { _ = s.root.Close() })
	_, err = s.root.UserAdd(testtime.Context(t), httpUser, httpPassword)
	require.NoError(t, err)
	_, err = s.root.UserGrantRole(testtime.Context(t), httpUser, "root")
	require.NoError(t, err)

	s.standby = process.NewMember(t, "standby")
	s.start(s.standby, logs, "restore", archiveURL, "--archive-key-file", key, "--follow",
		"--standby-listen", s.standby.Client, "--data-dir", s.standby.Dir)
	return s
}

func (s *site) run(args ...string) {
	out, err := exec.Command(process.Binary, args...).CombinedOutput()
	require.NoError(s.t, err, string(out))
}

func (s *site) start(m *process.Member, logs string, args ...string) {
	m.Log = filepath.Join(logs, m.Name+".log")
	require.NoError(s.t, os.WriteFile(m.Log, nil, 0o644)) // it may be left from an earlier run
	require.NoError(s.t, m.Exec(append([]string{process.Binary}, args...)...))
	s.t.Cleanup(m.Kill)
}

// configure shortens the retentions in the file of a member, and returns its path.
func (s *site) configure(m *process.Member, retention time.Duration, key string) string {
	const hourly, monthly = "auto-compaction-retention: 1h\n", "history-keep: 30d\n"
	file := filepath.Join(s.dir, m.Name, "cairn.yaml")
	text, err := os.ReadFile(file)
	require.NoError(s.t, err)
	require.Contains(s.t, string(text), hourly)
	require.Contains(s.t, string(text), monthly)
	short := fmt.Sprintf("auto-compaction-retention: %[1]v\nhistory-keep: %[4]v\n"+
		"archive-keep: %[1]v\narchive: %[2]s\narchive-key-file: %[3]s\n"+
		"enable-pprof: true\nbcrypt-cost: 4\n", retention, archiveURL, key,
		max(retention, time.Minute)) // the shortest local history
	text = []byte(strings.NewReplacer(hourly, short, monthly, "").Replace(string(text)))
	require.NoError(s.t, os.WriteFile(file, text, 0o600))
	return file
}

func (s *site) clientTLS(user string) *tls.Config {
	dir := filepath.Join(s.dir, "clients", user)
	config, err := tlsfiles.Files{CA: dir + "/ca.crt", Cert: dir + "/client.crt",
		Key: dir + "/client.key"}.Config()
	require.NoError(s.t, err)
	return config
}

// connect returns a client that the caller must close.
func (s *site) connect(cfg clientv3.Config, to ...*process.Member) (*clientv3.Client, error) {
	cfg.DialTimeout, cfg.Logger = testtime.Patience, zap.NewNop()
	for _, m := range to {
		cfg.Endpoints = append(cfg.Endpoints, m.URL())
	}
	return clientv3.New(cfg)
}

// request returns the body of a successful response.
func (s *site) request(
	ctx context.Context, m *process.Member, method, path string,
) (string, error) {
	q, err := http.NewRequestWithContext(ctx, method, m.URL()+path, nil)
	if err != nil {
		return "", err
	}
	q.SetBasicAuth(httpUser, httpPassword)
	response, err := s.http.Do(q)
	if err != nil {
		return "", err
	}
	body, err := io.ReadAll(response.Body)
	if response.StatusCode >= http.StatusMultipleChoices {
		err = fmt.Errorf("%s: %s %s: %s: %s", m.Name, method, path, response.Status, body)
	}
	return string(body), errors.Join(err, response.Body.Close())
}
