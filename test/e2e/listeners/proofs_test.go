//go:build e2e

package listeners

import (
	"context"
	"crypto/tls"
	"net/http"
	"os"
	"os/exec"
	"path/filepath"
	"strconv"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"
	clientv3 "go.etcd.io/etcd/client/v3"
	"google.golang.org/grpc"
	"google.golang.org/grpc/credentials"
	"google.golang.org/grpc/metadata"

	"github.com/cairn-kv/cairn/test/certs"
	"github.com/cairn-kv/cairn/test/process"
	"github.com/cairn-kv/cairn/test/testtime"
)

func run(t *testing.T, args ...string) (string, error) {
	out, err := exec.CommandContext(testtime.Context(t), process.Binary, args...).CombinedOutput()
	return string(out), err
}

// The commands of an operator whose cluster has only users of the v2 API.
func TestRootOfV2MakesBackupsAndUsersOfV3(t *testing.T) {
	t.Parallel()
	m := process.StartSingle(t, "--bcrypt-cost", "4")
	for _, q := range [][2]string{{"keys/key?value=" + v2Value, ""},
		{"auth/users/root", `{"user":"root","password":"of-v2"}`}, {"auth/enable", ""}} {
		require.True(t, send(t, http.MethodPut, m.URL()+"/v2/"+q[0], q[1], nil).accepted)
	}
	m.Stop()
	m.Start("--enable-v2=false") // the data are still there

	backup := filepath.Join(t.TempDir(), "backup.db")
	for _, command := range [][]string{
		{"snapshot", "save", backup}, {"user", "add", "root:of-v3"}, {"auth", "enable"},
	} {
		command = append([]string{"ctl", "--endpoints", m.URL()}, command...)
		for _, user := range []string{"--user=", "--user=root:wrong"} {
			out, err := run(t, append(command, user)...)
			require.Error(t, err, out)
			require.Contains(t, out, "add --user root")
		}
		out, err := run(t, append(command, "--user=root:of-v2")...)
		require.NoError(t, err, out)
	}
	require.Contains(t, string(must(os.ReadFile(backup))), v2Value)
	out, err := run(t, "user", "list", "--endpoints", m.URL(), "--user=root:of-v2")
	require.Error(t, err, out)
}

func TestRecoverNeedsTheDataDirectory(t *testing.T) {
	t.Parallel()
	g := process.NewGroup(t, 2)
	survivor := g.Members[0]
	g.Members[1].Kill()
	command := []string{"recover", "--yes", "--name", survivor.Name,
		"--initial-advertise-peer-urls", survivor.PeerURL(), "--data-dir"}

	for _, dir := range []string{t.TempDir(), g.Members[1].Dir} {
		out, err := run(t, append(command, dir)...)
		require.Error(t, err, out)
		require.Contains(t, out, "with the full path in --data-dir")
	}
	out, err := run(t, append(command, survivor.Dir, "--initial-advertise-peer-urls",
		strings.Replace(survivor.PeerURL(), "127.0.0.1", "localhost", 1))...)
	require.Error(t, err, out)
	require.Contains(t, out, "signed for another address than "+survivor.PeerURL())

	out, err = run(t, append(command, survivor.Dir)...)
	require.NoError(t, err, out)
	require.Contains(t, out, "leads the cluster")
	require.Empty(t, must(filepath.Glob(filepath.Join(survivor.Dir, "member", "recover-key*"))))
}

func TestAJoinerNeedsAProofWhereClientsNeedOne(t *testing.T) {
	t.Parallel()
	first := process.NewMember(t, "a", "--autopilot", "--cluster-size", "3", "--bcrypt-cost", "4")
	first.Start("--initial-cluster", "a="+first.PeerURL())
	c, ctx := first.Connect(), testtime.Context(t)
	must(c.UserAdd(ctx, "root", password))
	must(c.UserGrantRole(ctx, "root", "root"))
	must(c.AuthEnable(ctx))

	stranger := process.NewMember(t, "b", "--autopilot", "--cluster-size", "3")
	stranger.Launch("--join", first.PeerURL())
	testtime.Until(t, "the refusal", func() bool {
		return strings.Contains(stranger.Printed(), "a joiner needs a proof")
	})
	require.NotContains(t, string(send(t, get, first.PeerURL()+"/members", "", nil).body),
		stranger.PeerURL())
}

// withTLS starts a member whose clients and peers need certificates.
func withTLS(t *testing.T, clients, peers *certs.CA, flags ...string) *process.Member {
	for prefix, ca := range map[string]*certs.CA{"--": clients, "--peer-": peers} {
		pair := ca.Issue(t, "member", []string{"127.0.0.1"})
		flags = append(flags, prefix+"cert-file", pair.Cert, prefix+"key-file", pair.Key,
			prefix+"trusted-ca-file", ca.File, prefix+"client-cert-auth")
	}
	m := process.NewMember(t, "a", flags...)
	m.TLS, m.PeerTLS = showing(t, clients, "root"), true
	m.Start("--initial-cluster", "a="+m.PeerURL())
	return m
}

func showing(t *testing.T, ca *certs.CA, name string) *tls.Config {
	return &tls.Config{RootCAs: ca.Pool(),
		Certificates: []tls.Certificate{ca.Issue(t, name, []string{"127.0.0.1"}).TLS(t)}}
}

func TestOnlyACertificateThatNoClientHasProvesAMember(t *testing.T) {
	t.Parallel()
	clients, peers := certs.NewCA(t, "clients"), certs.NewCA(t, "peers")
	for name, c := range map[string]struct {
		peerCA *certs.CA
		flags  []string
		want   int
	}{
		"a CA for members": {peers, nil, http.StatusOK},
		"one CA":           {clients, nil, http.StatusUnauthorized},
		"one CA and a name": {clients, []string{"--peer-cert-allowed-cn", "member"},
			http.StatusOK},
	} {
		m := withTLS(t, clients, c.peerCA, c.flags...)
		id := must(m.Connect().MemberList(testtime.Context(t))).Header.ClusterId
		q := must(http.NewRequestWithContext(t.Context(), get, m.PeerURL()+"/cairn/image", nil))
		q.Header.Set("X-Etcd-Cluster-ID", strconv.FormatUint(id, 16))
		r := must((&http.Transport{TLSClientConfig: showing(t, c.peerCA, "member")}).RoundTrip(q))
		require.NoError(t, r.Body.Close())
		require.Equal(t, c.want, r.StatusCode, name)
	}
}

func TestNoForwardedCallRunsAsTheProxy(t *testing.T) {
	t.Parallel()
	m := withTLS(t, certs.NewCA(t, "clients"), certs.NewCA(t, "peers"), "--bcrypt-cost", "4")
	root, ctx := m.Connect(), testtime.Context(t)
	must(root.Put(ctx, v3Key, v3Value))
	must(root.UserAdd(ctx, "root", password))
	must(root.UserGrantRole(ctx, "root", "root"))
	must(root.AuthEnable(ctx))

	forwarded := grpc.WithStreamInterceptor(func(ctx context.Context, d *grpc.StreamDesc,
		conn *grpc.ClientConn, name string, open grpc.Streamer, options ...grpc.CallOption,
	) (grpc.ClientStream, error) {
		ctx = metadata.AppendToOutgoingContext(ctx, "x-forwarded-for", "192.0.2.1")
		return open(ctx, d, conn, name, options...)
	})
	proxy := must(grpc.NewClient(m.Client, forwarded,
		grpc.WithTransportCredentials(credentials.NewTLS(m.TLS))))
	defer func() { _ = proxy.Close() }()
	c := &cluster{users: users{v3: true}, nowhere: "https://" + process.FreeAddr(t)}
	for _, row := range c.methods() {
		c.judge(t, row.name, row.rule, call(t, proxy, row, ""), c.protected())
	}
	require.EqualValues(t, 1, must(root.Get(ctx, v3Key)).Count)
}

func TestWhoMayPromoteAtThePeerPort(t *testing.T) {
	t.Parallel()
	c := newCluster(t, users{v3: true})
	token := must(c.root.Authenticate(t.Context(), "root", password)).Token
	asEtcd := send(t, post, c.leader.PeerURL()+"/members/promote/7", "",
		http.Header{"Authorization": {token}})
	require.Contains(t, string(asEtcd.body), "ID not found")

	follower := c.Others(c.leader)[0].Connect(func(cfg *clientv3.Config) {
		cfg.Username, cfg.Password = "root", password
	})
	testtime.UntilNoError(t, "the promotion", func() error {
		_, err := follower.MemberPromote(t.Context(), c.learner)
		return err
	})
}

func TestAGuardedMirrorEndsOnlyBehindUsersOfV3(t *testing.T) {
	t.Parallel()
	m := process.StartSingle(t, "--bcrypt-cost", "4", "--v2-mirror-prefix", mirror)
	root := http.Header{"Authorization": {basic("root", password)}}
	for _, q := range [][2]string{
		{"auth/users/root", `{"user":"root","password":"` + password + `"}`}, {"auth/enable", ""},
		{"auth/roles/guest", `{"role":"guest","revoke":{"kv":{"read":["/*"]}}}`},
		{"auth/roles/guest", `{"role":"guest","grant":{"kv":{"read":["/public/*"]}}}`},
		{"keys/key?value=" + v2Value, ""},
	} {
		require.True(t, send(t, http.MethodPut, m.URL()+"/v2/"+q[0], q[1], root).accepted)
	}
	testtime.Until(t, "the mirror", func() bool {
		return strings.Contains(m.Printed(), "are mirrored")
	})
	m.Stop()
	m.Start("--v2-mirror-prefix=")
	testtime.Until(t, "the refusal", func() bool {
		return strings.Contains(m.Printed(), "before you end or move the mirror")
	})
	ctx := testtime.Context(t)
	_, err := m.Connect().Get(ctx, mirror+"/key", clientv3.WithRev(2))
	require.ErrorContains(t, err, "reaches the mirror")

	c := m.Connect(func(cfg *clientv3.Config) { cfg.Username, cfg.Password = "root", password })
	must(c.UserAdd(ctx, "root", password))
	must(c.UserGrantRole(ctx, "root", "root"))
	must(c.AuthEnable(ctx))
	testtime.Until(t, "the end of the mirror", func() bool {
		return must(c.Get(ctx, mirror+"/key")).Count == 0
	})
}
