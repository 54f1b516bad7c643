package process

import (
	"cmp"
	"context"
	"crypto/tls"
	"errors"
	"io"
	"net"
	"net/http"
	"os"
	"path/filepath"
	"slices"
	"syscall"
	"testing"
	"time"

	"github.com/stretchr/testify/require"
	clientv3 "go.etcd.io/etcd/client/v3"

	"github.com/cairn-kv/cairn/test/testtime"
)

// Member is a server with etcd's flags, and its data directory. A test may kill it and start it
// again. Methods without an error as their result fail the test T.
type Member struct {
	T       testing.TB
	Name    string
	Program string      // path of another program than Binary, such as an earlier release
	Dir     string      // data directory
	Client  string      // address for clients
	Peer    string      // address for other members
	TLS     *tls.Config // for clients of this member; nil if it serves them over plain text
	PeerTLS bool        // this member serves other members over TLS
	Flags   []string    // added to the command line at each start
	Under   []string    // command that runs the binary, such as nice; usually empty
	Server
}

// NewMember returns a member on free ports of this machine. It starts nothing.
func NewMember(t testing.TB, name string, flags ...string) *Member {
	m := &Member{
		T:      t,
		Name:   name,
		Dir:    filepath.Join(t.TempDir(), name),
		Client: FreeAddr(t),
		Peer:   FreeAddr(t),
		Flags:  flags,
	}
	t.Cleanup(m.Kill)
	return m
}

// StartSingle starts a cluster of one member and waits until it serves.
func StartSingle(t testing.TB, flags ...string) *Member {
	t.Helper()
	m := NewMember(t, "default", flags...)
	m.Start()
	return m
}

// URL is the member's address for clients.
func (m *Member) URL() string { return scheme(m.TLS != nil) + m.Client }

// PeerURL is the member's address for other members.
func (m *Member) PeerURL() string { return scheme(m.PeerTLS) + m.Peer }

func scheme(secure bool) string {
	if secure {
		return "https://"
	}
	return "http://"
}

// Launch starts the process and does not wait until it serves.
func (m *Member) Launch(flags ...string) {
	m.T.Helper()
	_ = os.Getenv("CAIRN_BIN") // go test notes what a test reads, not what TestMain does
	NoteSources()
	_, err := os.Stat(Binary)
	require.NoError(m.T, err)
	require.NoError(m.T, m.Spawn(flags...))
}

// Spawn is Launch for a caller without a test.
func (m *Member) Spawn(flags ...string) error {
	return m.Exec(slices.Concat(m.Under, []string{cmp.Or(m.Program, Binary),
		"--name", m.Name, "--data-dir", m.Dir,
		"--listen-client-urls", m.URL(), "--advertise-client-urls", m.URL(),
		"--listen-peer-urls", m.PeerURL(), "--initial-advertise-peer-urls", m.PeerURL()},
		m.Flags, flags)...)
}

// Page gets a page of the member, from the member's own network.
func (m *Member) Page(path string, wait time.Duration) (_ *http.Response, body string, _ error) {
	transport := &http.Transport{
		DisableKeepAlives: true,
		TLSClientConfig:   m.TLS,
		DialContext: func(ctx context.Context, _, addr string) (net.Conn, error) {
			return m.Place.Dial(ctx, addr)
		},
	}
	resp, err := (&http.Client{Transport: transport, Timeout: wait}).Get(m.URL() + path)
	if err != nil {
		return nil, "", err
	}
	b, err := io.ReadAll(resp.Body)
	return resp, string(b), errors.Join(err, resp.Body.Close())
}

// Await waits until the member serves.
func (m *Member) Await() {
	m.T.Helper()
	testtime.UntilNoError(m.T, "member "+m.Name+" to serve", func() error {
		resp, _, err := m.Page("/health", testtime.Patience)
		if err == nil && resp.Header.Get("Retry-After") == "" { // else it has no leader yet
			return nil
		}
		m.Alive()
		return errors.Join(err, errors.New(m.Printed()))
	})
}

// Start starts the process and waits until it serves.
func (m *Member) Start(flags ...string) {
	m.T.Helper()
	m.Launch(flags...)
	m.Await()
}

// Connect returns a client of this member alone. It reaches the member from the member's own
// network. Each change may alter the client's configuration.
func (m *Member) Connect(change ...func(*clientv3.Config)) *clientv3.Client {
	m.T.Helper()
	c := connect(m.T, m.Place, []*Member{m}, change...)
	m.T.Cleanup(func() { _ = c.Close() })
	return c
}

// Alive fails the test if the process has ended.
func (m *Member) Alive() {
	m.T.Helper()
	select {
	case <-m.Ended:
		m.T.Fatalf("member %s has ended (%v): %s", m.Name, m.Cmd.ProcessState, m.Printed())
	default:
	}
}

// Signal sends a signal to the process.
func (m *Member) Signal(s syscall.Signal) { require.NoError(m.T, m.Cmd.Process.Signal(s)) }

// Stop ends the process as an operator does. The process must end without an error.
func (m *Member) Stop() {
	m.T.Helper()
	m.Signal(syscall.SIGTERM)
	m.AwaitSuccess(m.T)
}

// AwaitEnd waits until the process has ended.
func (m *Member) AwaitEnd() {
	m.T.Helper()
	m.AwaitExit(m.T)
}

// Refusal starts the process, which must end with an error, and returns its output.
func (m *Member) Refusal(flags ...string) string {
	m.T.Helper()
	m.Launch(flags...)
	m.AwaitEnd()
	if m.Cmd.ProcessState.Success() {
		m.T.Fatalf("member %s ended without an error: %s", m.Name, m.Printed())
	}
	return m.Printed()
}
