//go:build e2e

package security

import (
	"bytes"
	"encoding/base64"
	"fmt"
	"io"
	"net/http"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"
	pb "go.etcd.io/etcd/api/v3/etcdserverpb"
	clientv3 "go.etcd.io/etcd/client/v3"
	"go.uber.org/zap"
	"google.golang.org/grpc"
	"google.golang.org/grpc/codes"
	"google.golang.org/grpc/status"
	"google.golang.org/protobuf/encoding/protowire"

	"github.com/cairn-kv/cairn/internal/wire"
	"github.com/cairn-kv/cairn/test/process"
	"github.com/cairn-kv/cairn/test/testtime"
)

// house is one member without TLS. It has the v3 users root and eve. Eve has all permissions below
// eve/ and v2/eve/.
type house struct {
	*process.Member
	root *clientv3.Client
}

func newHouse(t *testing.T, flags ...string) *house {
	h := &house{Member: process.NewMember(t, "a",
		append([]string{"--bcrypt-cost", "4", "--auth-token-ttl", "3600"}, flags...)...)}
	h.Start("--initial-cluster", "a="+h.PeerURL())
	c := h.as(t, "", "")
	ctx := testtime.Context(t)
	for _, u := range []string{"root", "eve"} {
		_, err := c.UserAdd(ctx, u, u+"-pw")
		require.NoError(t, err)
	}
	_, err := c.RoleAdd(ctx, "eve")
	require.NoError(t, err)
	for _, prefix := range []string{"eve/", "/v2/eve/"} {
		_, err = c.RoleGrantPermission(ctx, "eve", prefix, clientv3.GetPrefixRangeEnd(prefix),
			clientv3.PermissionType(clientv3.PermReadWrite))
		require.NoError(t, err)
	}
	_, err = c.UserGrantRole(ctx, "eve", "eve")
	require.NoError(t, err)
	_, err = c.UserGrantRole(ctx, "root", "root")
	require.NoError(t, err)
	_, err = c.Put(ctx, "secret", treasure)
	require.NoError(t, err)
	_, err = c.AuthEnable(ctx)
	require.NoError(t, err)
	h.root = h.as(t, "root", "root-pw")
	return h
}

// as returns a client that is logged in as a user.
func (h *house) as(t testing.TB, name, password string) *clientv3.Client {
	c, err := clientv3.New(clientv3.Config{Endpoints: []string{h.URL()}, Username: name,
		Password: password, DialTimeout: testtime.Patience, Logger: zap.NewNop()})
	require.NoError(t, err)
	t.Cleanup(func() { _ = c.Close() })
	return c
}

// ask sends a request. If authorization is not empty, it is the value of the Authorization header.
func (h *house) ask(t testing.TB, authorization, method, path, body string,
	header ...string) answer {
	t.Helper()
	r, err := http.NewRequestWithContext(testtime.Context(t), method, h.URL()+path,
		strings.NewReader(body))
	require.NoError(t, err)
	r.Header.Set("Content-Type", "application/x-www-form-urlencoded")
	if strings.HasPrefix(body, "{") {
		r.Header.Set("Content-Type", "application/json")
	}
	if authorization != "" {
		r.Header.Set("Authorization", authorization)
	}
	for i := 0; i < len(header); i += 2 {
		r.Header.Set(header[i], header[i+1])
	}
	resp, err := http.DefaultClient.Do(r)
	require.NoError(t, err)
	defer resp.Body.Close()
	b, err := io.ReadAll(resp.Body)
	require.NoError(t, err)
	return answer{status: resp.StatusCode, body: string(b)}
}

// administering lists HTTP requests that only an administrator may send. The later ones undo the
// changes of the first ones.
var administering = []struct{ method, path, body string }{
	{"PUT", "/config/local/log", `{"Level":"INFO"}`},
	{"PUT", "/v2/auth/users/root", `{"user":"root","password":"mine"}`},
	{"PUT", "/v2/auth/users/ann", `{"user":"ann","password":"ann-pw","roles":["root"]}`},
	{"GET", "/v2/auth/enable", ""},
	{"PUT", "/v2/auth/enable", ""},
	{"GET", "/v2/auth/users", ""},
	{"GET", "/v2/auth/users/root", ""},
	{"PUT", "/v2/auth/roles/r", `{"role":"r","permissions":{"kv":{"read":["/*"],"write":["/*"]}}}`},
	{"GET", "/v2/auth/roles", ""},
	{"DELETE", "/v2/auth/roles/r", ""},
	{"DELETE", "/v2/auth/enable", ""},
	{"DELETE", "/v2/auth/users/ann", ""},
	{"DELETE", "/v2/auth/users/root", ""},
	{"PUT", "/v2/members/ID", `{"peerURLs":["PEER"]}`},
	{"GET", "/debug/vars", ""},
	{"PUT", "/v2/keys/x", "value=1"},
	{"DELETE", "/v2/keys/x", ""},
}

// looking lists requests that any user may send.
var looking = []string{"/v2/members", "/v2/members/leader", "/v2/machines", "/v2/stats/self",
	"/v2/stats/leader", "/v2/stats/store", "/cairn/report"}

// TestAttacksOnV2: while authentication of the v3 API is on, HTTP pages that do not know its users
// reject all callers.
func TestAttacksOnV2(t *testing.T) {
	t.Parallel()
	h := newHouse(t, "--v2-mirror-prefix", "/v2", "--log-level", "debug")
	members, err := h.root.MemberList(testtime.Context(t))
	require.NoError(t, err)
	place := strings.NewReplacer("ID", fmt.Sprintf("%x", members.Members[0].ID), "PEER",
		h.PeerURL())
	token, err := h.root.Authenticate(testtime.Context(t), "root", "root-pw")
	require.NoError(t, err)
	eves, err := h.root.Authenticate(testtime.Context(t), "eve", "eve-pw")
	require.NoError(t, err)
	root, eve := "Basic "+basic("root", "root-pw"), "Basic "+basic("eve", "eve-pw")

	strangers := map[string]string{"nobody": "", "eve": eve, "eve's token": eves.Token,
		"no token": "Bearer x.1", "rubbish": "Basic !"}
	for who, header := range strangers {
		for _, q := range administering {
			a := h.ask(t, header, q.method, place.Replace(q.path), place.Replace(q.body))
			require.Contains(t, []int{401, 403}, a.status, "%s: %s %s: %s", who, q.method, q.path,
				a.body)
			require.Contains(t, a.body, "Insufficient credentials", "%s: %s %s", who, q.method, q.path)
		}
		a := h.ask(t, header, "POST", "/v2/members", `{"peerURLs":["http://127.0.0.1:1"]}`)
		require.Contains(t, []int{401, 403}, a.status, "%s: %s", who, a.body)
		a = h.ask(t, header, "GET", "/v2/keys/?recursive=true", "")
		require.Equal(t, 401, a.status, "%s: %s", who, a.body)
		for _, path := range looking {
			a := h.ask(t, header, "GET", path, "")
			if who == "eve" || who == "eve's token" {
				require.Equal(t, 200, a.status, "%s: %s: %s", who, path, a.body)
			} else {
				require.Equal(t, 401, a.status, "%s: %s: %s", who, path, a.body)
			}
		}
	}
	for _, path := range []string{"/v2/keys/x", "/v2/auth/users", "/cairn/report"} {
		a := h.ask(t, "Basic "+basic("root", "wrong"), "GET", path, "")
		require.Equal(t, 401, a.status, a.body)
	}
	now, err := h.root.MemberList(testtime.Context(t))
	require.NoError(t, err)
	require.Len(t, now.Members, 1)

	for _, header := range []string{root, token.Token, "Bearer " + token.Token} {
		for _, q := range administering {
			a := h.ask(t, header, q.method, place.Replace(q.path), place.Replace(q.body))
			require.Less(t, a.status, 300, "%s %s: %s", q.method, q.path, a.body)
		}
	}

	// The mirror repeats the writes of v2 users in the v3 API. So the user also needs the
	// permission to write there.
	for _, u := range []string{"eve", "ann"} {
		a := h.ask(t, root, "PUT", "/v2/auth/users/"+u, fmt.Sprintf(`{"user":%q,"password":%q,"roles":["root"]}`, u,
			u+"-pw"))
		require.Less(t, a.status, 300, a.body)
	}
	testtime.Until(t, "the v2 write", func() bool {
		return h.ask(t, root, "PUT", "/v2/keys/theirs", "value=1").status < 300 &&
			h.has(t, "/v2/theirs")
	})
	for _, q := range []struct {
		who, method, path, body string
		status                  int
	}{
		{"eve", "PUT", "/eve/x", "value=1", 201}, {"eve", "PUT", "/theirs", "value=2", 401},
		{"eve", "DELETE", "/theirs", "", 401}, {"eve", "POST", "/eve", "value=1", 201},
		{"eve", "POST", "/other", "value=1", 401}, {"eve", "PUT", "/eve?dir=true&prevExist=true&ttl=1", "", 401},
		{"eve", "GET", "/theirs", "", 200},
		{"ann", "PUT", "/eve/x", "value=1", 401}, {"ann", "GET", "/eve/x", "", 200},
	} {
		a := h.ask(t, "Basic "+basic(q.who, q.who+"-pw"), q.method, "/v2/keys"+q.path, q.body)
		require.Equal(t, q.status, a.status, "%v: %s", q, a.body)
	}
	require.NotContains(t, h.Out.String(), "root-pw")
}

func (h *house) has(t testing.TB, key string) bool {
	r, err := h.root.Get(testtime.Context(t), key)
	require.NoError(t, err)
	return r.Count > 0
}

// TestAttacksWithOldTokens: a signed token of an administrator stays valid while other users
// change. When the password or the roles of its own user change, it becomes invalid for all
// methods.
func TestAttacksWithOldTokens(t *testing.T) {
	t.Parallel()
	secret := filepath.Join(t.TempDir(), "secret")
	require.NoError(t, os.WriteFile(secret, []byte("a secret of the members"), 0o600))
	h := newHouse(t, "--auth-token", "jwt,sign-method=HS256,ttl=1h,priv-key="+secret)
	ctx := testtime.Context(t)
	token := func(user, password string) string {
		r, err := h.root.Authenticate(ctx, user, password)
		require.NoError(t, err)
		return r.Token
	}
	b64 := func(s string) string { return base64.StdEncoding.EncodeToString([]byte(s)) }
	old := token("root", "root-pw")
	for _, q := range []struct{ path, body string }{
		{"user/add", `{"name":"ann","password":"ann-pw"}`}, {"role/add", `{"name":"more"}`},
		{"user/grant", `{"user":"ann","role":"more"}`},
		{"role/grant", `{"name":"more","perm":{"permType":"READ","key":"` + b64("a") + `"}}`},
		{"user/grant", `{"user":"ann","role":"root"}`},
	} {
		a := h.ask(t, old, "POST", "/v3/auth/"+q.path, q.body)
		require.Equal(t, 200, a.status, "%s: %s", q.path, a.body)
	}
	anns := token("ann", "ann-pw")
	refuse := func(token string) {
		t.Helper()
		for _, path := range []string{"maintenance/snapshot", "maintenance/status",
			"maintenance/hash", "maintenance/defragment", "cluster/member/list", "lease/grant",
			"lease/leases",
			"auth/user/list", "auth/role/list", "auth/disable", "kv/compaction"} {
			a := h.ask(t, token, "POST", "/v3/"+path, "{}")
			require.GreaterOrEqual(t, a.status, 400, "%s: %s", path, a.body)
			require.Contains(t, a.body, "revision of auth store is old", path)
		}
		require.Equal(t, 401, h.ask(t, token, "GET", "/v2/auth/users", "").status)
		require.Equal(t, 401, h.ask(t, token, "GET", "/cairn/report", "").status)
	}
	_, err := h.root.UserChangePassword(ctx, "root", "other-pw")
	require.NoError(t, err)
	refuse(old)
	fresh := token("root", "other-pw")
	a := h.ask(t, fresh, "POST", "/v3/auth/user/revoke", `{"name":"ann","role":"more"}`)
	require.Equal(t, 200, a.status, a.body)
	refuse(anns)
	h.Stop()
	h.Start()
	refuse(old)
	refuse(anns)
	status, err := h.as(t, "root", "other-pw").AuthStatus(ctx)
	require.NoError(t, err)
	require.True(t, status.Enabled)
}

// TestAttacksLeaveNoTrace: a rejected request changes neither the raft log nor the alarms.
func TestAttacksLeaveNoTrace(t *testing.T) {
	t.Parallel()
	h := newHouse(t, "--quota-backend-bytes", "100000000")
	ctx := testtime.Context(t)
	index := func() uint64 {
		s, err := h.root.Status(ctx, h.URL())
		require.NoError(t, err)
		return s.RaftIndex
	}
	lease, err := h.root.Grant(ctx, 3600)
	require.NoError(t, err)
	_, err = h.root.Put(ctx, "leased", "x", clientv3.WithLease(lease.ID))
	require.NoError(t, err)
	h.restartAndAwaitOwnEntry(t)
	eve := h.as(t, "eve", "eve-pw")
	_, err = eve.Put(ctx, "eve/x", "1")
	require.NoError(t, err)
	before := index()
	for who, c := range map[string]*clientv3.Client{"nobody": h.as(t, "", ""), "eve": eve} {
		for what, do := range map[string]func() error{
			"put": func() error {
				_, err := c.Put(ctx, "secret", strings.Repeat("x", 1<<20))
				return err
			},
			"delete": func() error { _, err := c.Delete(ctx, "secret"); return err },
			"txn": func() error {
				_, err := c.Txn(ctx).Then(clientv3.OpPut("secret", "x")).Commit()
				return err
			},
			"compact":     func() error { _, err := c.Compact(ctx, 2); return err },
			"revoke":      func() error { _, err := c.Revoke(ctx, lease.ID); return err },
			"user add":    func() error { _, err := c.UserAdd(ctx, "x", "x"); return err },
			"user delete": func() error { _, err := c.UserDelete(ctx, "eve"); return err },
			"grant role": func() error {
				_, err := c.UserGrantRole(ctx, "eve", "root")
				return err
			},
			"role add":     func() error { _, err := c.RoleAdd(ctx, "x"); return err },
			"auth disable": func() error { _, err := c.AuthDisable(ctx); return err },
			"disarm": func() error {
				_, err := c.AlarmDisarm(ctx, &clientv3.AlarmMember{MemberID: 1,
					Alarm: pb.AlarmType_NOSPACE})
				return err
			},
			"add member": func() error {
				_, err := c.MemberAdd(ctx, []string{"http://127.0.0.1:1"})
				return err
			},
		} {
			require.Error(t, do(), "%s: %s", who, what)
		}
	}
	_, err = h.as(t, "", "").Grant(ctx, 10)
	require.Error(t, err)
	require.Equal(t, before, index(), "a rejected request has written to the raft log")

	// A request can contain half a million empty puts. Each one counts, 128 MB together.
	many := bytes.Repeat([]byte("\x12\x02\x12\x00"), 500_000)
	for _, c := range []*clientv3.Client{h.as(t, "", ""), eve, h.root} {
		var answer []byte
		require.Error(t, c.ActiveConnection().Invoke(ctx, "/etcdserverpb.KV/Txn", &many, &answer,
			grpc.ForceCodec(rawCodec{})))
	}
	alarms, err := h.root.AlarmList(ctx)
	require.NoError(t, err)
	require.Empty(t, alarms.Alarms)
	_, err = eve.Put(ctx, "eve/x", "2")
	require.NoError(t, err)
}

// restartAndAwaitOwnEntry waits for the entry with which a member asks who renews the leases. It
// comes once, within a second of a start, and only if the member has users and leases by then.
func (h *house) restartAndAwaitOwnEntry(t *testing.T) {
	t.Helper()
	logs, err := filepath.Glob(filepath.Join(h.Dir, "member/wal/*.wal"))
	require.NoError(t, err)
	require.Len(t, logs, 1)
	asked := func() int {
		log, err := os.ReadFile(logs[0])
		require.NoError(t, err)
		return bytes.Count(log, []byte(wire.RenewersPrefix))
	}
	h.Stop()
	before := asked()
	h.Start()
	testtime.Until(t, "the member's own entry", func() bool { return asked() > before })
	h.root = h.as(t, "root", "root-pw")
}

// TestAttacksOnRates: the rate limit of a prefix holds for every method that writes below it. It
// never prevents the release of a lock.
func TestAttacksOnRates(t *testing.T) {
	t.Parallel()
	h := newHouse(t)
	ctx := testtime.Context(t)
	out, err := exec.CommandContext(ctx, process.Binary, "ctl", "--endpoints", h.URL(), "--user",
		"root:root-pw", "limit", "set", "--prefix", "eve/", "--writes-per-second",
		"2").CombinedOutput()
	require.NoError(t, err, "%s", out)
	c := h.as(t, "eve", "eve-pw")
	lease, err := c.Grant(ctx, 600)
	require.NoError(t, err)
	field := func(b []byte, n protowire.Number, v string) []byte {
		return protowire.AppendString(protowire.AppendTag(b, n, protowire.BytesType), v)
	}
	call := func(method string, body []byte) error {
		var answer []byte
		return c.ActiveConnection().Invoke(ctx, method, &body, &answer, grpc.ForceCodec(rawCodec{}))
	}
	id := uint64(lease.ID)
	require.NoError(t, call("/v3lockpb.Lock/Lock",
		protowire.AppendVarint(protowire.AppendTag(field(nil, 1, "eve/lock"), 2,
			protowire.VarintType), id)))
	for method, body := range map[string][]byte{
		"/v3lockpb.Lock/Unlock":         field(nil, 1, "eve/x"),
		"/v3electionpb.Election/Resign": field(nil, 1, string(field(field(nil, 1, "other"), 2, "eve/x"))),
		"/v3electionpb.Election/Proclaim": field(nil, 1,
			string(protowire.AppendVarint(
				protowire.AppendTag(field(field(nil, 1, "other"), 2, "eve/x"), 4,
					protowire.VarintType), id))),
	} {
		refused := 0
		testtime.Until(t, "refusals of "+method, func() bool {
			if status.Code(call(method, body)) == codes.ResourceExhausted {
				refused++
			}
			return refused > 5
		})
	}
	require.NoError(t, call("/v3lockpb.Lock/Unlock", field(nil, 1, fmt.Sprintf("eve/lock/%x", id))))
}

// TestAttacksWithFalseTokens: a token that refers to a future log entry is rejected.
func TestAttacksWithFalseTokens(t *testing.T) {
	t.Parallel()
	h := newHouse(t)
	a := h.ask(t, "aaaaaaaaaaaaaaaa.99999999", "POST", "/v3/kv/range", `{"key":"YQ=="}`)
	require.Equal(t, 401, a.status, a.body)
}

// TestAttacksWithoutV2: if the v2 API is off, its pages do not exist, and the pages of the member
// itself still require a user.
func TestAttacksWithoutV2(t *testing.T) {
	t.Parallel()
	h := newHouse(t, "--enable-v2=false")
	root, eve := "Basic "+basic("root", "root-pw"), "Basic "+basic("eve", "eve-pw")
	for who, header := range map[string]string{"nobody": "", "eve": eve, "root": root} {
		for _, q := range administering {
			a := h.ask(t, header, q.method, q.path, q.body)
			if q.path != "/debug/vars" {
				require.Equal(t, 404, a.status, "%s: %s %s: %s", who, q.method, q.path, a.body)
			} else if who != "root" {
				require.Contains(t, []int{401, 403}, a.status, "%s: %s %s: %s", who, q.method,
					q.path, a.body)
			}
		}
		a := h.ask(t, header, "GET", "/cairn/report", "")
		require.Equal(t, who == "nobody", a.status == 401, "%s: %s", who, a.body)
	}
}
