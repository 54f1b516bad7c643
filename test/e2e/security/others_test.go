//go:build e2e

package security

import (
	"bufio"
	"context"
	"errors"
	"fmt"
	"io"
	"net"
	"net/http"
	"os"
	"path/filepath"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	"github.com/stretchr/testify/require"
	pb "go.etcd.io/etcd/api/v3/etcdserverpb"
	"google.golang.org/grpc"
	"google.golang.org/grpc/credentials/insecure"

	"github.com/cairn-kv/cairn/test/process"
	"github.com/cairn-kv/cairn/test/testtime"
)

// attacker dials from the address of the attacker. The client that must be served has another
// address.
var attacker = &net.Dialer{LocalAddr: &net.TCPAddr{IP: net.IPv4(127, 0, 0, 2)},
	Timeout: testtime.Patience}

// TestAttacksOnPlaces: one address uses all connections of a member, idle ones and busy ones. Other
// clients and monitoring still get connections.
func TestAttacksOnPlaces(t *testing.T) {
	t.Parallel()
	p := newPrey(t, "--log-level", "error")
	p.Stop()
	metrics := process.FreeAddr(t)
	p.Under = []string{"sh", "-c", `ulimit -n 300; exec "$0" "$@"`}
	p.Start("--listen-metrics-urls", "http://"+metrics)
	health := func(addr string) {
		c := http.Client{Transport: &http.Transport{DisableKeepAlives: true},
			Timeout: testtime.Patience}
		r, err := c.Get("http://" + addr + "/health")
		require.NoError(t, err)
		_ = r.Body.Close()
		require.Equal(t, 200, r.StatusCode)
	}
	for name, request := range map[string]string{
		"idle": "GET /version HTTP/1.1\r\nHost: localhost\r\n\r\n",
		// An endless body for a call without a time limit.
		"busy": "POST /v3/watch HTTP/1.1\r\nHost: localhost\r\nTransfer-Encoding: chunked\r\n\r\n",
	} {
		for range 200 {
			c, err := attacker.Dial("tcp", p.Client)
			require.NoError(t, err)
			defer c.Close()
			_, _ = io.WriteString(c, request)
			if name == "idle" {
				// real time: the response does not matter
				_ = c.SetReadDeadline(time.Now().Add(100 * time.Millisecond))
				_, _ = bufio.NewReader(c).ReadByte()
			}
		}
		health(p.Client)
		health(metrics)
	}
	_, err := p.root.Put(testtime.Context(t), "k", "v")
	require.NoError(t, err)
}

// TestAttacksOnLogins: one address tries thousands of passwords. In the meantime, other users can
// log in and change passwords.
func TestAttacksOnLogins(t *testing.T) {
	t.Parallel()
	p := newPrey(t, "--bcrypt-cost", "10")
	conn, err := grpc.NewClient(p.Client, grpc.WithTransportCredentials(insecure.NewCredentials()),
		grpc.WithContextDialer(func(ctx context.Context, addr string) (net.Conn, error) {
			return attacker.DialContext(ctx, "tcp", addr)
		}))
	require.NoError(t, err)
	defer conn.Close()
	ctx, cancel := context.WithCancel(t.Context())
	defer cancel()
	tried := make(chan struct{}, 10_000)
	const guessers = 1300
	var checked atomic.Int64
	for i := range guessers {
		go func() {
			for ctx.Err() == nil {
				_, err := pb.NewAuthClient(conn).Authenticate(ctx,
					&pb.AuthenticateRequest{Name: fmt.Sprintf("user%d", i), Password: "x"})
				if err != nil && strings.Contains(err.Error(), "authentication failed") {
					checked.Add(1)
				}
				select {
				case tried <- struct{}{}:
				default:
				}
				time.Sleep(10 * time.Millisecond) // real time: the pace of the load
			}
		}()
	}
	<-tried
	before := checked.Load()
	other, err := grpc.NewClient(p.Client, grpc.WithTransportCredentials(insecure.NewCredentials()))
	require.NoError(t, err)
	defer other.Close()
	_, err = pb.NewAuthClient(other).Authenticate(testtime.Context(t),
		&pb.AuthenticateRequest{Name: "eve", Password: rootPassword})
	require.NoError(t, err)
	_, err = p.root.UserAdd(testtime.Context(t), "new", "new")
	require.NoError(t, err)
	require.Less(t, checked.Load()-before, int64(guessers/2), "they waited behind the guesses")
}

// TestAttacksOnTheAuditLog: a client without credentials tries to fill the audit log. The records
// of an administrator must stay in it.
func TestAttacksOnTheAuditLog(t *testing.T) {
	t.Parallel()
	file := filepath.Join(t.TempDir(), "audit.log")
	p := newPrey(t, "--audit-log", file, "--audit-log-level", "all", "--audit-log-max-size", "1",
		"--audit-log-max-backups", "1")
	long := strings.Repeat("A", 900_000)
	key := strings.Repeat("\x01", 1000)
	txn := `{"success":[` + strings.Repeat(`{"request_put":{"key":"`+strings.Repeat("AQEB", 300)+`"}},`,
		100) + `{}]}`
	for range 10 {
		c, err := net.Dial("tcp", p.Client)
		require.NoError(t, err)
		a := exchange(c, "PUT /v2/auth/"+long+" HTTP/1.1\r\nHost: localhost\r\nContent-Length: 0\r\nConnection: close\r\n\r\n")
		require.GreaterOrEqual(t, a.status, 400)
		_ = c.Close()
	}
	conn, err := grpc.NewClient(p.Client, grpc.WithTransportCredentials(insecure.NewCredentials()))
	require.NoError(t, err)
	defer conn.Close()
	require.NoError(t, many(10, func() error {
		for range 50 {
			if _, err := pb.NewKVClient(conn).Put(testtime.Context(t),
				&pb.PutRequest{Key: []byte(key)}); err == nil {
				return errors.New("a put without a name")
			}
			r, err := http.Post(p.URL()+"/v3/kv/txn", "", strings.NewReader(txn))
			if err != nil {
				return err
			}
			_, _ = io.Copy(io.Discard, r.Body)
			_ = r.Body.Close()
		}
		return nil
	}))
	p.Stop()
	all := ""
	files, err := filepath.Glob(filepath.Join(filepath.Dir(file), "*"))
	require.NoError(t, err)
	for _, f := range files {
		b, err := os.ReadFile(f)
		require.NoError(t, err)
		all += string(b)
	}
	require.Contains(t, all, `/etcdserverpb.Auth/AuthEnable`)
	require.Contains(t, all, `"method":"repeated"`)
	require.Less(t, len(all), 1<<20)
}

// TestAttacksOfWebPages sends the requests that a browser sends for a page of another site, and for
// a site whose name leads to this server for a moment (DNS rebinding).
func TestAttacksOfWebPages(t *testing.T) {
	t.Parallel()
	m := process.NewMember(t, "a") // without users: every client may do everything
	m.Start("--initial-cluster", "a="+m.PeerURL())
	ask := func(method, path, body string, header ...string) answer {
		c, err := net.Dial("tcp", m.Client)
		require.NoError(t, err)
		defer c.Close()
		head := ""
		for i := 0; i < len(header); i += 2 {
			head += header[i] + ": " + header[i+1] + "\r\n"
		}
		return exchange(c, fmt.Sprintf("%s %s HTTP/1.1\r\nContent-Length: %d\r\nConnection: close\r\n%s\r\n%s", method, path, len(body), head, body))
	}
	put := `{"key":"c2VjcmV0","value":"ZXZl"}`
	upgrade := []string{"Connection", "Upgrade", "Upgrade", "websocket", "Sec-WebSocket-Version", "13",
		"Sec-WebSocket-Key", "AAAAAAAAAAAAAAAAAAAAAA=="}
	for _, origin := range []string{"https://evil.example", "null", "http://127.0.0.1:1"} {
		for _, q := range [][3]string{{"POST", "/v3/kv/put", put},
			{"POST", "/v2/members", `{"peerURLs":["http://127.0.0.1:1"]}`}, {"PUT", "/v2/keys/k?value=x", ""},
			{"DELETE", "/v2/keys/k", ""},
			{"PUT", "/config/local/log", `{"Level":"ERROR"}`}} {
			a := ask(q[0], q[1], q[2], "Host", m.Client, "Origin", origin, "Content-Type",
				"text/plain")
			require.Equal(t, 403, a.status, q)
			require.Contains(t, a.body, "--cors")
		}
		a := ask("GET", "/v3/watch", "", append([]string{"Host", m.Client, "Origin", origin},
			upgrade...)...)
		require.Equal(t, 403, a.status)
	}
	for _, path := range []string{"/v3/kv/range", "/v2/keys/", "/v2/members", "/debug/vars",
		"/cairn/report"} {
		a := ask("GET", path, "", "Host", "rebind.evil.example", "Accept-Language", "en")
		require.Equal(t, 421, a.status, path)
		require.Contains(t, a.body, "--host-whitelist")
	}
	own := "http://" + m.Client
	require.Equal(t, 200, ask("POST", "/v3/kv/put", put, "Host", m.Client, "Origin", own).status,
		"the member's own page")
	require.Equal(t, 200, ask("GET", "/health", "", "Host", "balancer.example").status)
}
