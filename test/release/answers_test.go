//go:build e2e

package release

import (
	"context"
	"crypto/sha256"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"net/http"
	"regexp"
	"slices"
	"strconv"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"
	"go.etcd.io/etcd/api/v3/v3rpc/rpctypes"

	"github.com/cairn-kv/cairn/client"
	"github.com/cairn-kv/cairn/test/testtime"
)

// must returns the result of a call that has to succeed: must(c.Get(ctx, "k"))(t).
func must[T any](result T, err error) func(*testing.T) T {
	return func(t *testing.T) T {
		t.Helper()
		require.NoError(t, err)
		return result
	}
}

// caller calls a member as the user root.
type caller struct {
	*client.Client
	t   *testing.T
	ctx context.Context
	url string
}

func connect(t *testing.T, url string) *caller {
	c := must(client.New(client.Config{Endpoints: []string{url}, DialTimeout: testtime.Patience,
		Username: "root", Password: "root"}))(t)
	t.Cleanup(func() { _ = c.Close() })
	return &caller{c, t, t.Context(), url}
}

// v2 sends a request that has to succeed. Each user's password is the user's name.
func (c *caller) v2(user, method, path, body string) (string, http.Header) {
	c.t.Helper()
	r := must(http.NewRequestWithContext(c.ctx, method, c.url+"/v2/"+path,
		strings.NewReader(body)))(c.t)
	r.SetBasicAuth(user, user)
	r.Header.Set("Content-Type", "application/x-www-form-urlencoded")
	resp := must(http.DefaultClient.Do(r))(c.t)
	defer func() { _ = resp.Body.Close() }()
	text := string(must(io.ReadAll(resp.Body))(c.t))
	require.Less(c.t, resp.StatusCode, 300, "%s %s: %s", method, path, text)
	return text, resp.Header
}

// answers has all that a member tells about its data, by question. Questions may be added, but
// their names and the form of their answers stay: the fixtures hold them.
type answers map[string]string

// add notes an answer, or its hash if it is long.
func (a answers) add(question string, answer ...any) {
	text, err := json.Marshal(answer)
	if err != nil {
		panic(err)
	}
	if len(text) > 4096 {
		text = fmt.Appendf(nil, "%d bytes, SHA-256 %x", len(text), sha256.Sum256(text))
	}
	a[question] = string(text)
}

// take removes the questions that begin with a prefix, and returns them with their answers.
func (a answers) take(prefix string) answers {
	taken := answers{}
	for question, answer := range a {
		if strings.HasPrefix(question, prefix) {
			taken[question] = answer
			delete(a, question)
		}
	}
	return taken
}

func (c *caller) ask() answers {
	a := answers{}
	c.askKeys(a)
	c.askLeases(a)
	c.askUsers(a)
	c.askV2(a)
	a.add("limits", must(c.LimitList(c.ctx))(c.t).Limits)
	a.add("alarms", must(c.AlarmList(c.ctx))(c.t).Alarms)
	list := must(c.MemberList(c.ctx))(c.t)
	identity := []any{list.Header.ClusterId, list.Header.MemberId}
	for _, m := range list.Members {
		identity = append(identity, m.ID, m.PeerURLs, m.IsLearner)
	}
	a.add("identity", identity...)
	return a
}

// askWithLogins also tries two passwords of each user, which is slow.
func (c *caller) askWithLogins() answers {
	a, users := c.ask(), map[string]any{}
	for _, name := range must(c.UserList(c.ctx))(c.t).Users {
		_, right := c.Authenticate(c.ctx, name, name)
		_, wrong := c.Authenticate(c.ctx, name, "first")
		users[name] = []any{must(c.UserGet(c.ctx, name))(c.t).Roles, right == nil, wrong == nil}
	}
	a.add("users", users)
	return a
}

func (c *caller) askKeys(a answers) {
	last := must(c.Get(c.ctx, "k"))(c.t).Header.Revision
	rev := last
	for ; rev > 0; rev-- {
		resp, err := c.Get(c.ctx, "", client.WithPrefix(), client.WithRev(rev))
		if errors.Is(err, rpctypes.ErrCompacted) {
			break
		}
		require.NoError(c.t, err)
		a.add(fmt.Sprint("keys at revision ", rev), resp.Kvs)
	}
	a.add("revisions", rev+1, last)
	a.add("hash", must(c.HashKV(c.ctx, c.url, last))(c.t).Hash)

	ctx, cancel := context.WithCancel(c.ctx)
	defer cancel()
	var events []*client.Event
	for resp := range c.Watch(ctx, "", client.WithPrefix(), client.WithRev(rev+2),
		client.WithPrevKV()) {
		require.NoError(c.t, resp.Err())
		events = append(events, resp.Events...)
		if events[len(events)-1].Kv.ModRevision == last {
			break
		}
	}
	require.NoError(c.t, ctx.Err())
	a.add("events", events)
}

func (c *caller) askLeases(a answers) {
	leases := map[client.LeaseID]any{}
	for _, l := range must(c.Leases(c.ctx))(c.t).Leases {
		resp := must(c.TimeToLive(c.ctx, l.ID, client.WithAttachedKeys()))(c.t)
		slices.SortFunc(resp.Keys, slices.Compare)
		leases[l.ID] = []any{resp.GrantedTTL, resp.TTL > resp.GrantedTTL/2, resp.Keys}
	}
	a.add("leases", leases)
}

func (c *caller) askUsers(a answers) {
	status := must(c.AuthStatus(c.ctx))(c.t)
	a.add("authentication", status.Enabled, status.AuthRevision)
	users, roles := map[string]any{}, map[string]any{}
	for _, name := range must(c.UserList(c.ctx))(c.t).Users {
		users[name] = must(c.UserGet(c.ctx, name))(c.t).Roles
	}
	for _, name := range must(c.RoleList(c.ctx))(c.t).Roles {
		roles[name] = must(c.RoleGet(c.ctx, name))(c.t).Perm
	}
	a.add("roles of users", users)
	a.add("roles", roles)
}

// secondsLeft depends on the day of the test. The time of expiration beside it does not.
var secondsLeft = regexp.MustCompile(`"ttl":\d+,`)

// v2Events is the number of changes that writeV2 makes after its hidden key.
const v2Events = 8

func (c *caller) askV2(a answers) {
	get := func(user, path string) (string, http.Header) {
		text, header := c.v2(user, http.MethodGet, path, "")
		a.add("v2 "+path, json.RawMessage(secondsLeft.ReplaceAllString(text, "")))
		return text, header
	}
	_, header := get("root", "keys/?recursive=true&sorted=true")
	a.add("v2 index", must(strconv.Atoi(header.Get("X-Etcd-Index")))(c.t))
	for _, path := range []string{"auth/enable", "auth/users", "auth/roles"} {
		get("root", path)
	}
	get("v2-early", "keys/early/_hidden")
	text, _ := get("v2-late", "keys/late/_hidden")
	var hidden struct{ Node struct{ ModifiedIndex int } }
	require.NoError(c.t, json.Unmarshal([]byte(text), &hidden))
	for i := range v2Events {
		index := hidden.Node.ModifiedIndex + 1 + i
		get("root", fmt.Sprint("keys/?wait=true&recursive=true&waitIndex=", index))
	}
}
