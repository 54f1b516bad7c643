//go:build e2e

package security

import (
	"bytes"
	"context"
	"crypto/tls"
	"errors"
	"fmt"
	"io"
	"log/slog"
	"net"
	"net/http"
	"os"
	"path/filepath"
	"sync"
	"testing"

	"github.com/stretchr/testify/require"
	clientv3 "go.etcd.io/etcd/client/v3"
	"go.etcd.io/raft/v3/raftpb"
	"google.golang.org/protobuf/proto"

	"github.com/cairn-kv/cairn/internal/peer/clustersecret"
	"github.com/cairn-kv/cairn/internal/wire"
	"github.com/cairn-kv/cairn/test/certs"
	"github.com/cairn-kv/cairn/test/process"
	"github.com/cairn-kv/cairn/test/relay"
	"github.com/cairn-kv/cairn/test/testtime"
)

// keeper is a member whose peer port everyone can reach. Only the cluster secret protects it.
type keeper struct {
	*process.Member
	secret string
	root   *clientv3.Client
	id     uint64 // ID of the member
	of     string // ID of the cluster
}

func newKeeper(t *testing.T, flags ...string) *keeper {
	k := &keeper{secret: clustersecret.New().String()}
	file := filepath.Join(t.TempDir(), "secret")
	require.NoError(t, os.WriteFile(file, []byte(k.secret), 0o600))
	k.Member = process.NewMember(t, "keeper", append(flags, "--cluster-secret-file", file,
		"--bcrypt-cost", "4")...)
	k.Start("--initial-cluster", "keeper="+k.PeerURL())
	ctx := testtime.Context(t)
	g := &process.Group{T: t, Members: []*process.Member{k.Member}}
	c := g.Connect()
	s, err := c.Status(ctx, k.URL())
	require.NoError(t, err)
	k.id, k.of = s.Header.MemberId, fmt.Sprintf("%x", s.Header.ClusterId)
	_, err = c.UserAdd(ctx, "root", rootPassword)
	require.NoError(t, err)
	_, err = c.UserGrantRole(ctx, "root", "root")
	require.NoError(t, err)
	_, err = c.Put(ctx, "secret", treasure)
	require.NoError(t, err)
	_, err = c.AuthEnable(ctx)
	require.NoError(t, err)
	k.root, err = clientv3.New(clientv3.Config{Endpoints: []string{k.URL()}, Username: "root",
		Password: rootPassword, DialTimeout: testtime.Patience})
	require.NoError(t, err)
	t.Cleanup(func() { _ = k.root.Close() })
	return k
}

// forged returns a raft message with a command that turns off authentication. It pretends to come
// from the user root.
func (k *keeper) forged() []byte {
	c := wire.Command{ID: 12345, User: "root", AuthRevision: 1 << 63, Kind: wire.KindAuthDisable}
	b, _ := proto.Marshal(&raftpb.Message{Type: raftpb.MessageType_MsgProp.Enum(), To: &k.id,
		From:    proto.Uint64(0xabc),
		Entries: []*raftpb.Entry{{Data: wire.AppendCommand(nil, &c)}}})
	return b
}

// send sends a request to the peer port over a connection that dial makes.
func (k *keeper) send(t *testing.T, dial func(context.Context) (net.Conn, error), method,
	path string, body io.Reader) outcome {
	q, err := http.NewRequestWithContext(testtime.Context(t), method, "http://"+k.Peer+path,
		body)
	require.NoError(t, err)
	q.Header.Set("X-Etcd-Cluster-ID", k.of)
	q.Header.Set("X-Server-Version", "3.7.3")
	q.Header.Set("X-Min-Cluster-Version", "3.5.0")
	q.Header.Set("X-Raft-To", fmt.Sprintf("%x", k.id))
	way := &http.Transport{DisableKeepAlives: true,
		DialContext: func(ctx context.Context, _, _ string) (net.Conn, error) {
			return dial(ctx)
		}}
	r, err := way.RoundTrip(q)
	if err != nil {
		return refused(err)
	}
	defer r.Body.Close()
	text, _ := io.ReadAll(io.LimitReader(r.Body, 4096))
	s, err := k.root.AuthStatus(testtime.Context(t))
	if err != nil || !s.Enabled {
		return through("authentication is off")
	}
	return answer{r.StatusCode, string(text), nil}.judged()
}

func (k *keeper) tcp(ctx context.Context) (net.Conn, error) {
	return new(net.Dialer).DialContext(ctx, "tcp", k.Peer)
}

// member dials like a member with a secret, to the address of the keeper or of a relay.
func (k *keeper) member(t *testing.T, secret, addr string) func(context.Context) (net.Conn, error) {
	keys, err := clustersecret.Open("", secret, slog.New(slog.DiscardHandler))
	require.NoError(t, err)
	return func(ctx context.Context) (net.Conn, error) {
		return keys.Dial(ctx, addr, func() (net.Conn, error) {
			return new(net.Dialer).DialContext(ctx, "tcp", addr)
		}, nil)
	}
}

// secretAttempts attack a peer port that requires no certificate.
func secretAttempts() (out []attempt) {
	var once sync.Once
	var k *keeper
	try := func(name string, run func(k *keeper, t *testing.T) outcome) {
		out = append(out, attempt{name: name, run: func(w *world, t *testing.T) outcome {
			once.Do(func() { k = newKeeper(w.T.(*testing.T)) })
			return run(k, t)
		}})
	}
	try("who belongs there is let in", func(k *keeper, t *testing.T) outcome {
		if o := k.send(t, k.member(t, k.secret, k.Peer), "GET", "/cairn/image", nil); o.got == "" {
			return through("no member is let in: " + o.refused.Error())
		}
		return refused(errors.New("this was no attack"))
	})
	try("a forged command", func(k *keeper, t *testing.T) outcome {
		return k.send(t, k.tcp, "POST", "/raft", bytes.NewReader(k.forged()))
	})
	try("a forged command over TLS", func(k *keeper, t *testing.T) outcome {
		return k.send(t, func(ctx context.Context) (net.Conn, error) {
			return (&tls.Dialer{Config: untrusting()}).DialContext(ctx, "tcp", k.Peer)
		}, "POST", "/raft", bytes.NewReader(k.forged()))
	})
	try("a forged command after a greeting without a proof", func(k *keeper, t *testing.T) outcome {
		return k.send(t, func(ctx context.Context) (net.Conn, error) {
			c := untrusting()
			c.NextProtos = []string{clustersecret.Protocol}
			conn, err := (&tls.Dialer{Config: c}).DialContext(ctx, "tcp", k.Peer)
			if err == nil {
				_, err = conn.Write(append([]byte{1}, make([]byte, 32)...))
			}
			return conn, err
		}, "POST", "/raft", bytes.NewReader(k.forged()))
	})
	try("a member of another cluster", func(k *keeper, t *testing.T) outcome {
		return k.send(t, k.member(t, clustersecret.New().String(), k.Peer), "POST", "/raft",
			bytes.NewReader(k.forged()))
	})
	try("somebody between two members", func(k *keeper, t *testing.T) outcome {
		return k.send(t, k.member(t, k.secret, intercept(t, k.Peer)), "GET", "/cairn/image", nil)
	})
	for _, q := range [][2]string{{"GET", "/cairn/image"}, {"GET", "/raft/stream/msgapp/1"},
		{"GET", "/raft/stream/message/1"}, {"POST", "/raft/snapshot"},
		{"POST", "/raft/transfer"}, {"POST", "/raft/piece"}, {"POST", "/leases/many"},
		{"POST", "/members/promote/1"}, {"POST", "/leases"}, {"POST", "/leases/internal"},
		{"GET", "/members/hashkv"}, {"GET", "/downgrade/enabled"},
		{"POST", "/members"}, {"GET", "/members/"}, {"GET", "//cairn/image"}} {
		try(q[0]+" "+q[1]+" without the secret", func(k *keeper, t *testing.T) outcome {
			return k.send(t, k.tcp, q[0], q[1], bytes.NewReader(nil))
		})
	}
	try("a large body without the secret", func(k *keeper, t *testing.T) outcome {
		return k.send(t, k.tcp, "POST", "/raft", io.LimitReader(endless{}, 300<<20))
	})
	return out
}

type endless struct{}

func (endless) Read(b []byte) (int, error) { return len(b), nil }

// intercept runs a man-in-the-middle between two members: it uses TLS with both, and forwards
// their data.
func intercept(t *testing.T, to string) string {
	cert := certs.NewCA(t, "nobody").Issue(t, "relay", local).TLS(t)
	l, err := tls.Listen("tcp", "127.0.0.1:0", &tls.Config{Certificates: []tls.Certificate{cert},
		NextProtos: []string{clustersecret.Protocol}})
	require.NoError(t, err)

	dialer := tls.Dialer{Config: untrusting()}
	dialer.Config.NextProtos = []string{clustersecret.Protocol}
	link := &relay.Link{Dial: func(ctx context.Context, addr string) (net.Conn, error) {
		return dialer.DialContext(ctx, "tcp", addr)
	}}
	go link.Serve(t.Context(), l, to)
	return l.Addr().String()
}

// TestSecretWithOwnCertificates: with --peer-auto-tls, members do not verify certificates. The
// cluster secret protects them instead.
func TestSecretWithOwnCertificates(t *testing.T) {
	t.Parallel()
	first := newKeeper(t)
	g := &process.Group{T: t}
	for _, name := range []string{"a", "b"} {
		m := process.NewMember(t, name, "--peer-auto-tls", "--cluster-secret-file", first.Flags[1])
		m.PeerTLS = true
		g.Members = append(g.Members, m)
	}
	g.Start()
	_, err := g.Connect().Put(testtime.Context(t), "k", "v")
	require.NoError(t, err)
	g.Agree()
	for _, with := range []*tls.Config{nil, untrusting()} {
		c := &http.Client{Transport: &http.Transport{TLSClientConfig: with},
			Timeout: testtime.Patience}
		r, err := c.Get("https://" + g.Members[0].Peer + "/members/hashkv")
		if err != nil {
			continue
		}
		_ = r.Body.Close()
		require.Equal(t, http.StatusUnauthorized, r.StatusCode)
	}
	r, err := (&http.Client{Transport: &http.Transport{TLSClientConfig: untrusting()}}).Get(
		"https://" + g.Members[0].Peer + "/members")
	require.NoError(t, err)
	_ = r.Body.Close()
	require.Equal(t, http.StatusOK, r.StatusCode, "tools may read the member list")
}
