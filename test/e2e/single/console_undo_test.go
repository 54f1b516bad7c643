//go:build e2e && linux

package single

import (
	"bytes"
	"encoding/json"
	"fmt"
	"net/http"
	"path/filepath"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/cairn-kv/cairn/client"
	"github.com/cairn-kv/cairn/test/process"
	"github.com/cairn-kv/cairn/test/testtime"
)

// undoPage calls the routes of the console's page Undo, and changes keys as another client.
type undoPage struct {
	t      *testing.T
	member *process.Member
	other  *client.Client
	token  string
}

type undoFields = map[string]any

// undoResponse has the fields of all routes.
type undoResponse struct {
	Message  string
	Findings []string
	Runs     []struct {
		User      string
		OtherUser bool `json:"other_user"`
		Keys      int
	}
	Steps []struct {
		Key          []byte
		Action, Left string
		Old          struct{ Bytes []byte }
	}
	Revision int64
	Written  int
	Left     map[string]int
}

func openUndoPage(t *testing.T, flags ...string) *undoPage {
	t.Parallel()
	m := process.StartSingle(t, flags...)
	c, err := client.Connect(t.Context(), m.URL())
	require.NoError(t, err)
	t.Cleanup(func() { _ = c.Close() })
	return &undoPage{t: t, member: m, other: c}
}

func (p *undoPage) ask(status int, route, prefix string, fields undoFields) (out undoResponse) {
	p.t.Helper()
	fields["prefix"] = []byte(prefix)
	body, err := json.Marshal(fields)
	require.NoError(p.t, err)
	q, err := http.NewRequestWithContext(p.t.Context(), http.MethodPost,
		p.member.URL()+"/ui/undo/"+route, bytes.NewReader(body))
	require.NoError(p.t, err)
	q.Header.Set("Authorization", p.token)
	resp, err := http.DefaultClient.Do(q)
	require.NoError(p.t, err)
	defer func() { _ = resp.Body.Close() }()
	require.NoError(p.t, json.NewDecoder(resp.Body).Decode(&out))
	require.Equal(p.t, status, resp.StatusCode, "%s: %s", route, out.Message)
	return out
}

func (p *undoPage) must(_ any, err error) {
	p.t.Helper()
	require.NoError(p.t, err)
}

func (p *undoPage) commit(ops ...client.Op) int64 {
	p.t.Helper()
	resp, err := p.other.Txn(p.t.Context()).Then(ops...).Commit()
	require.NoError(p.t, err)
	return resp.Header.Revision
}

func (p *undoPage) requireKeys(want ...string) {
	p.t.Helper()
	var got []string
	for kv, err := range p.other.Prefix(p.t.Context(), "") {
		require.NoError(p.t, err)
		got = append(got, fmt.Sprintf("%s=%s", kv.Key, kv.Value))
	}
	require.Equal(p.t, want, got)
}

func (r undoResponse) decisions() (all []string) {
	for _, s := range r.Steps {
		all = append(all, strings.TrimSpace(fmt.Sprintf("%s %s %s", s.Key, s.Action, s.Left)))
	}
	return all
}

func tickedKeys(names string) [][]byte { return bytes.Fields([]byte(names)) }

func TestConsoleUndoWritesOnlyWhatWasTickedAndSeen(t *testing.T) {
	p := openUndoPage(t)
	var at int64
	for _, key := range []string{"a", "b", "c", "d"} {
		at = p.commit(client.OpPut(key, "good"))
	}
	lease, err := p.other.Grant(t.Context(), 3600)
	require.NoError(t, err)
	lock := fmt.Sprintf("lock/%x", lease.ID)
	p.commit(client.OpDelete("a"), client.OpPut("b", "bad"), client.OpPut("c", "bad"),
		client.OpPut("d", "bad"), client.OpPut("e", "bad"),
		client.OpPut(lock, "", client.WithLease(lease.ID)))
	seen := p.ask(http.StatusOK, "preview", "", undoFields{"at": at})
	require.Equal(t, []string{"a bring-back", "b reset", "c reset", "d reset", "e delete",
		lock + " delete lock"}, seen.decisions())
	q := undoFields{"at": at, "seen": seen.Revision}
	require.Zero(t, p.ask(http.StatusOK, "apply", "", q).Written, "nothing is ticked")

	p.commit(client.OpPut("b", "later"), client.OpDelete("c"))
	q["keys"] = tickedKeys("a b c e " + lock)
	done := p.ask(http.StatusOK, "apply", "", q)
	require.Equal(t, 2, done.Written)
	require.Equal(t, map[string]int{"changed-later": 2, "lock": 1}, done.Left)
	p.requireKeys("a=good", "b=later", "d=bad", lock+"=")

	q["named"] = tickedKeys(lock)
	p.ask(http.StatusOK, "apply", "", q)
	p.requireKeys("a=good", "b=later", "d=bad")

	q["keys"], q["named"] = tickedKeys("a"), nil
	require.Equal(t, map[string]int{"unchanged": 1}, p.ask(http.StatusOK, "apply", "", q).Left)
}

func TestConsoleUndoHasThePermissionsOfItsCaller(t *testing.T) {
	p := openUndoPage(t, "--bcrypt-cost=4", "--audit-log", filepath.Join(t.TempDir(), "audit"))
	c, ctx := p.other, t.Context()
	at := p.commit(client.OpPut("app/fixed", "1"), client.OpPut("app/own", "1"),
		client.OpPut("secret", "1"))
	for _, name := range []string{"root", "ann"} {
		p.must(c.UserAdd(ctx, name, "stone"))
		p.must(c.RoleAdd(ctx, name))
		p.must(c.UserGrantRole(ctx, name, name))
	}
	p.must(c.RoleGrantPermission(ctx, "ann", "app/", "app0",
		client.PermissionType(client.PermRead)))
	p.must(c.RoleGrantPermission(ctx, "ann", "app/own", "",
		client.PermissionType(client.PermWrite)))
	require.NoError(t, c.LimitSet(ctx, client.Limit{ReadsPerSecond: 50, ReadBurst: 2,
		LimitTarget: client.LimitTarget{Kind: client.LimitUser, Name: []byte("ann")}}))
	p.must(c.AuthEnable(ctx))
	root, err := client.New(client.Config{Endpoints: c.Endpoints(), Username: "root",
		Password: "stone"})
	require.NoError(t, err)
	defer func() { _ = root.Close() }()
	p.other = root
	ann, err := c.Authenticate(ctx, "ann", "stone")
	require.NoError(t, err)
	q := undoFields{"at": at, "seen": p.commit(client.OpDelete("", client.WithPrefix())),
		"keys": tickedKeys("app/fixed app/own secret")}

	for _, route := range []string{"runs", "preview", "apply"} {
		p.token = ""
		require.Contains(t, p.ask(http.StatusBadRequest, route, "app/", q).Message, "user name")
		p.token = "outdated.1"
		p.ask(http.StatusUnauthorized, route, "app/", q)
		p.token = ann.Token
		p.ask(http.StatusForbidden, route, "", q)
		p.ask(http.StatusForbidden, route, "secret", q)
	}
	last := p.ask(http.StatusOK, "runs", "app/", q).Runs[0]
	require.Equal(t, 2, last.Keys)
	require.Empty(t, last.User, "only root sees other users")
	require.True(t, last.OtherUser)
	require.Equal(t, []string{"app/fixed bring-back denied", "app/own bring-back"},
		p.ask(http.StatusOK, "preview", "app/", q).decisions())
	p.ask(http.StatusForbidden, "apply", "app/", q)
	p.requireKeys()

	q["keys"] = tickedKeys("app/own secret")
	p.ask(http.StatusOK, "apply", "app/", q)
	p.requireKeys("app/own=1")
	testtime.Until(t, "the user of the write", func() bool {
		return p.ask(http.StatusOK, "runs", "app/", q).Runs[0].User == "ann"
	})

	p.commit(client.OpPut("app/own", "2"))
	testtime.Until(t, "the put of another user", func() bool {
		last = p.ask(http.StatusOK, "runs", "app/", q).Runs[0]
		return last.OtherUser
	})
	require.Empty(t, last.User)
}

func TestConsoleUndoRefuses(t *testing.T) {
	p := openUndoPage(t, "--console=read-only")
	at := p.commit(client.OpPut("a", "1"))
	q := undoFields{"at": at, "seen": p.commit(client.OpDelete("a")), "exact": true}
	require.Len(t, p.ask(http.StatusOK, "preview", "a", q).Steps, 1)
	require.Contains(t, p.ask(http.StatusForbidden, "apply", "a", q).Message, "read-only")
	p.requireKeys()

	p.must(p.other.Compact(t.Context(), at+1))
	for want, fields := range map[string]undoFields{
		"give at": {}, "negative": {"at": -1}, "only at revision 3": {"at": 9},
		"no list": {"revisions": "x"}, "not both": {"at": 2, "revisions": "3"},
		"does not reach back": {"at": at}, "--backup": {"revisions": "3"},
	} {
		require.Contains(t, p.ask(http.StatusBadRequest, "preview", "a", fields).Message, want)
	}
	_, report := fetch(t, p.member.URL()+"/cairn/report")
	require.Regexp(t, `"undo":\s*{\s*"revision":\s*3\b`, report)
}

func TestConsoleUndoOfLargeValuesAfterACompaction(t *testing.T) {
	p := openUndoPage(t, "--history-keep=1h")
	large := strings.Repeat("x", 1<<20)
	var at int64
	for i := range 14 { // more than fits into one response for the planner
		at = p.commit(client.OpPut(fmt.Sprint("k", i), large))
	}
	seen := p.commit(client.OpDelete("k0"))
	p.must(p.other.Compact(t.Context(), seen, client.WithCompactPhysical()))
	_, report := fetch(t, p.member.URL()+"/cairn/report")
	require.Regexp(t, `"undo":\s*{\s*"revision":\s*1\b`, report)

	all := p.ask(http.StatusOK, "preview", "k", undoFields{"at": at})
	require.Len(t, all.Steps[0].Old.Bytes, 8<<10)
	q := undoFields{"at": at, "seen": seen, "exact": true}
	require.Len(t, p.ask(http.StatusOK, "preview", "k0", q).Steps[0].Old.Bytes, len(large))
	p.ask(http.StatusOK, "apply", "k0", q)
	got, err := p.other.GetValue(t.Context(), "k0")
	require.NoError(t, err)
	require.True(t, got == large)
}

func TestConsoleUndoHasTheChecksForKubernetes(t *testing.T) {
	p := openUndoPage(t)
	store := func(key, kind, spec string) int64 {
		return p.commit(client.OpPut(key, fmt.Sprintf(
			`{"apiVersion":"v1","kind":%q,"metadata":{"name":%q,"uid":%[2]q},"spec":{%s}}`,
			kind, filepath.Base(key), spec)))
	}
	const claim = "/registry/persistentvolumeclaims/shop/data"
	at := store("/registry/namespaces/shop", "Namespace", "")
	store(claim, "PersistentVolumeClaim", `"volumeName":"disk"`)
	seen := store("/registry/persistentvolumes/disk", "PersistentVolume",
		`"persistentVolumeReclaimPolicy":"Delete",`+
			`"claimRef":{"namespace":"shop","name":"data","uid":"data"}`)
	q := undoFields{"at": at, "seen": seen, "exact": true}
	require.Equal(t, []string{claim + " delete harmful"},
		p.ask(http.StatusOK, "preview", claim, q).decisions())
	done := p.ask(http.StatusOK, "apply", claim, q)
	require.Contains(t, strings.Join(done.Findings, "\n"), "would delete the volume disk")
	p.must(p.other.GetValue(t.Context(), claim))
}
