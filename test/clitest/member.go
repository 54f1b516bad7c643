// Package clitest runs cairn's own commands against a member in the process of a test.
package clitest

import (
	"bytes"
	"cmp"
	"context"
	"fmt"
	"io"
	"log/slog"
	"net/url"
	"os"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/cairn-kv/cairn"
	"github.com/cairn-kv/cairn/client"
	"github.com/cairn-kv/cairn/internal/base/ports"
	"github.com/cairn-kv/cairn/internal/cli/etcd/etcdctl"
	"github.com/cairn-kv/cairn/internal/cli/frame"
	"github.com/cairn-kv/cairn/test/testtime"
)

// Member is a real server whose limits for a txn are below those that the commands expect.
type Member struct {
	*client.Client
	T      *testing.T
	extend func(*frame.Session)
	Tap    io.Writer // also gets the standard output of commands
	Sleep  func(context.Context, time.Duration) error
}

// Start starts a member. extend adds the commands that the test runs.
func Start(t *testing.T, extend func(*frame.Session), options ...func(*cairn.Config)) *Member {
	t.Parallel()
	return start(t, extend, options...)
}

// StartAnother starts a second cluster with the same commands.
func (m *Member) StartAnother(options ...func(*cairn.Config)) *Member {
	return start(m.T, m.extend, options...)
}

func start(t *testing.T, extend func(*frame.Session), options ...func(*cairn.Config)) *Member {
	cfg := cairn.DefaultConfig()
	cfg.DataDir, cfg.Logger, cfg.BcryptCost = t.TempDir(), slog.New(slog.DiscardHandler), 4
	cfg.ListenClientURLs = []url.URL{{Scheme: "http", Host: ports.Free(t)}}
	cfg.ListenPeerURLs = []url.URL{{Scheme: "http", Host: ports.Free(t)}}
	cfg.HeartbeatInterval, cfg.ElectionTimeout = 10*time.Millisecond, 100*time.Millisecond
	cfg.MaxTxnOps, cfg.MaxRequestBytes = 50, 300_000
	for _, set := range options {
		set(&cfg)
	}
	s, err := cairn.Start(context.Background(), cfg)
	require.NoError(t, err)
	t.Cleanup(func() { require.NoError(t, s.Stop()) })
	c, err := client.NewFromURL(cfg.ListenClientURLs[0].Host)
	require.NoError(t, err)
	t.Cleanup(func() { _ = c.Close() })
	return &Member{Client: c, T: t, extend: extend}
}

// Run runs "cairn LINE", and checks the exit code. Two apostrophes are an empty word.
func (m *Member) Run(code int, stdin, line string) (stdout, stderr string) {
	m.T.Helper()
	words := strings.Split(strings.ReplaceAll(line, "''", ""), " ")
	patience := testtime.Patience.String()
	p, out, errs := Program(m.T, m.extend, stdin, append(words[1:], "--endpoints", m.Endpoints()[0],
		"--command-timeout", patience, "--dial-timeout", patience)...)
	p.Sleep = m.Sleep
	p.Short, p.Stdout = words[:1], io.MultiWriter(out, cmp.Or(m.Tap, io.Discard))
	require.Equal(m.T, code, p.Run(), "%s\n%s%s", line, out, errs)
	return out.String(), errs.String()
}

func (m *Member) OK(line string) string {
	m.T.Helper()
	stdout, stderr := m.Run(0, "", line)
	return stdout + stderr
}

// Put writes pairs of key and value in one revision, and returns it as a value of --at.
func (m *Member) Put(lease client.LeaseID, pairs ...string) string {
	var ops []client.Op
	for pair := range slices.Chunk(pairs, 2) {
		ops = append(ops, client.OpPut(pair[0], pair[1], client.WithLease(lease)))
	}
	resp, err := m.Txn(m.T.Context()).Then(ops...).Commit()
	require.NoError(m.T, err)
	return fmt.Sprint("rev:", resp.Header.Revision)
}

func (m *Member) NewLease() client.LeaseID {
	resp, err := m.Grant(m.T.Context(), 3600)
	require.NoError(m.T, err)
	return resp.ID
}

func (m *Member) EndLease(id client.LeaseID) {
	_, err := m.Revoke(m.T.Context(), id)
	require.NoError(m.T, err)
}

func (m *Member) All() map[string]string {
	all := map[string]string{}
	for kv, err := range m.Prefix(m.T.Context(), "") {
		require.NoError(m.T, err)
		all[string(kv.Key)] = string(kv.Value)
	}
	return all
}

// OnOutput calls a function for each write of a command.
type OnOutput func(string)

func (f OnOutput) Write(p []byte) (int, error) {
	f(string(p))
	return len(p), nil
}

func (m *Member) CompactAll() {
	m.OK("compaction --physical " + strings.TrimPrefix(m.Put(0), "rev:"))
}

// Program returns a run without environment variables, and its output.
func Program(
	t *testing.T, extend func(*frame.Session), stdin string, args ...string,
) (p *etcdctl.Program, stdout, stderr *bytes.Buffer) {
	ctx := testtime.Context(t)
	stdout, stderr = &bytes.Buffer{}, &bytes.Buffer{}
	return &etcdctl.Program{
		Args: args, Stdin: strings.NewReader(stdin), Stdout: stdout, Stderr: stderr,
		Environ: []string{}, Context: ctx, Signals: make(chan os.Signal), Extend: extend,
	}, stdout, stderr
}

// LoginAs returns a client of a user.
func (m *Member) LoginAs(user, password string) *client.Client {
	c, err := client.New(client.Config{Endpoints: m.Endpoints(), Username: user,
		Password: password})
	require.NoError(m.T, err)
	m.T.Cleanup(func() { _ = c.Close() })
	return c
}

// AllowOnly turns authentication on, with the users root:r and ann:a.
func (m *Member) AllowOnly(permission string) {
	for _, line := range []string{"user add root:r", "user grant-role root root", "user add ann:a",
		"role add r", "user grant-role ann r", "role grant-permission r " + permission, "auth enable"} {
		m.OK(line)
	}
}

func (m *Member) WatchKey(key string, options ...client.OpOption) {
	created := <-m.Watch(m.T.Context(), key, append(options, client.WithCreatedNotify())...)
	require.True(m.T, created.Created)
}
