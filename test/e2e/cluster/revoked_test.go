//go:build e2e && unix

package cluster

import (
	"bufio"
	"io"
	"net/http"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"
	clientv3 "go.etcd.io/etcd/client/v3"

	"github.com/cairn-kv/cairn/test/process"
	"github.com/cairn-kv/cairn/test/testtime"
)

// guardedMember is a member with users, and a gRPC proxy in front of it.
type guardedMember struct {
	*process.Member
	proxy string
	root  *clientv3.Client
}

func succeeds(t *testing.T) func(any, error) {
	return func(_ any, err error) { t.Helper(); require.NoError(t, err) }
}

func loggedInAs(user string) func(*clientv3.Config) {
	return func(c *clientv3.Config) { c.Username, c.Password = user, "pw" }
}

func startGuarded(t *testing.T, flags ...string) *guardedMember {
	m := &guardedMember{Member: process.StartSingle(t, append(flags, "--bcrypt-cost", "4")...)}
	m.proxy = startProxy(t, "grpc-proxy", []*process.Member{m.Member})
	m.root = m.Connect()
	m.addUser(t, "root")
	return m
}

func (m *guardedMember) enable(t *testing.T) {
	succeeds(t)(m.root.AuthEnable(testtime.Context(t)))
	m.root = m.Connect(loggedInAs("root"))
}

// addUser adds a user and a role, which may use the keys below their name. It returns a key there.
func (m *guardedMember) addUser(t *testing.T, name string) string {
	ctx, ok := testtime.Context(t), succeeds(t)
	ok(m.root.UserAdd(ctx, name, "pw"))
	ok(m.root.RoleAdd(ctx, name))
	ok(m.root.RoleGrantPermission(ctx, name, name+"/", name+"0",
		clientv3.PermissionType(clientv3.PermReadWrite)))
	ok(m.root.UserGrantRole(ctx, name, name))
	ok(m.root.Put(ctx, name+"/1", "first"))
	return name + "/1"
}

func TestRevokedAccessEndsWatchesOfV2(t *testing.T) {
	t.Parallel()
	m := process.StartSingle(t, "--enable-v2", "--bcrypt-cost", "4")
	call := func(user, method, path, body string) *bufio.Reader {
		q, err := http.NewRequestWithContext(testtime.Context(t), method, m.URL()+"/v2/"+path,
			strings.NewReader(body))
		require.NoError(t, err)
		q.SetBasicAuth(user, "pw")
		r, err := http.DefaultClient.Do(q)
		require.NoError(t, err)
		t.Cleanup(func() { _ = r.Body.Close() })
		require.Less(t, r.StatusCode, 300, path)
		return bufio.NewReader(r.Body)
	}
	call("root", "PUT", "auth/users/root", `{"user":"root","password":"pw"}`)
	call("root", "PUT", "auth/enable", "")
	call("root", "PUT", "auth/roles/r", `{"role":"r","permissions":{"kv":{"read":["/k"]}}}`)
	watches := map[string]*bufio.Reader{}
	for _, user := range []string{"a", "b", "c", "stays"} {
		call("root", "PUT", "auth/users/"+user, `{"user":"`+user+`","password":"pw","roles":["r"]}`)
		watches[user] = call(user, "GET", "keys/k?wait=true&stream=true", "")
	}
	ended := func(user string) {
		line, err := watches[user].ReadString('\n')
		require.Equal(t, io.EOF, err, line)
	}
	call("root", "DELETE", "auth/users/a", "")
	ended("a")
	call("root", "PUT", "auth/users/b", `{"user":"b","revoke":["r"]}`)
	call("root", "PUT", "auth/users/c", `{"user":"c","password":"new"}`)
	call("root", "PUT", "keys/k?value=secret", "")
	ended("b")
	ended("c")
	line, err := watches["stays"].ReadString('\n')
	require.NoError(t, err)
	require.Contains(t, line, "secret")
}
