//go:build e2e && linux

package single

import (
	"encoding/json"
	"fmt"
	"io"
	"net/http"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/cairn-kv/cairn/client"
	"github.com/cairn-kv/cairn/internal/programs/keylayout"
)

const asideID = "1799155200000000000"

// post calls a path of the member with the token of the page, and returns the response.
func (p *undoPage) post(status int, path string, fields map[string]any) string {
	p.t.Helper()
	body, err := json.Marshal(fields)
	require.NoError(p.t, err)
	q, err := http.NewRequestWithContext(p.t.Context(), http.MethodPost, p.member.URL()+path,
		strings.NewReader(string(body)))
	require.NoError(p.t, err)
	q.Header.Set("Authorization", p.token)
	resp, err := http.DefaultClient.Do(q)
	require.NoError(p.t, err)
	defer func() { _ = resp.Body.Close() }()
	text, err := io.ReadAll(resp.Body)
	require.NoError(p.t, err)
	require.Equal(p.t, status, resp.StatusCode, "%s: %s", path, text)
	return string(text)
}

func taskIn(queue string) map[string]any {
	return map[string]any{"queue": []byte(queue), "id": asideID}
}

func TestAReadOnlyConsoleChangesNoQueue(t *testing.T) {
	p := openUndoPage(t, "--console=read-only")
	p.commit(client.OpPut("q.failed/"+asideID, "a"))
	for _, route := range []string{"queue/pause", "queue/resume", "queue/retry", "queue/remove",
		"rollout/retry"} {
		require.Contains(t, p.post(http.StatusForbidden, "/ui/"+route, taskIn("q")),
			"read-only")
	}
	p.requireKeys("q.failed/" + asideID + "=a")
}

func TestTheConsoleChangesAQueueWithThePermissionsOfItsCaller(t *testing.T) {
	p := openUndoPage(t, "--bcrypt-cost=4")
	c, ctx := p.other, t.Context()
	p.commit(client.OpPut("own.failed/"+asideID, "a"), client.OpPut("seen.failed/"+asideID, "b"))
	for _, name := range []string{"root", "ann"} {
		p.must(c.UserAdd(ctx, name, "stone"))
		p.must(c.RoleAdd(ctx, name))
		p.must(c.UserGrantRole(ctx, name, name))
	}
	p.must(c.RoleGrantPermission(ctx, "ann", "own", "owo",
		client.PermissionType(client.PermReadWrite)))
	p.must(c.RoleGrantPermission(ctx, "ann", "seen", "seeo",
		client.PermissionType(client.PermRead)))
	p.must(c.AuthEnable(ctx))
	ann, err := c.Authenticate(ctx, "ann", "stone")
	require.NoError(t, err)

	for _, route := range []string{"pause", "resume", "retry"} {
		path := "/ui/queue/" + route
		p.token = ""
		require.Contains(t, p.post(http.StatusBadRequest, path, taskIn("own")), "user name")
		p.token = "outdated.1"
		p.post(http.StatusUnauthorized, path, taskIn("own"))
		p.token = ann.Token
		p.post(http.StatusForbidden, path, taskIn("seen"))
		p.post(http.StatusBadRequest, path, taskIn(""))
		require.JSONEq(t, `{"changed":true}`, p.post(http.StatusOK, path, taskIn("own")))
		require.JSONEq(t, `{"changed":false}`, p.post(http.StatusOK, path, taskIn("own")))
	}
}

func TestTheOverviewHasTheOldestTasksOfOneQueue(t *testing.T) {
	const path = "/cairn/v1/inspect/overview"
	p := openUndoPage(t)
	ops := []client.Op{client.OpPut("q.failed/"+asideID, "secret"),
		client.OpPut("q/inner/"+asideID, ""), client.OpPut(keylayout.MarkKey("q"), ""),
		client.OpPut(keylayout.MarkKey("q/inner"), "")}
	for i := range 60 {
		ops = append(ops, client.OpPut(fmt.Sprintf("q/17991552000000001%02d", i), "secret"))
	}
	p.commit(ops...)

	text := p.post(http.StatusOK, path, map[string]any{"queue": []byte("q")})
	require.NotContains(t, text, "secret")
	require.NotContains(t, text, "inner")
	var page struct{ Tasks string }
	require.NoError(t, json.Unmarshal([]byte(text), &page))
	var tasks []struct{ ID, State string }
	require.NoError(t, json.Unmarshal([]byte(page.Tasks), &tasks))
	require.Len(t, tasks, 51)
	require.Equal(t, "1799155200000000100", tasks[0].ID)
	require.Equal(t, "failed", tasks[50].State)

	text = p.post(http.StatusOK, path, map[string]any{"only": "queues"})
	require.Contains(t, text, "q/inner")
	require.NotContains(t, text, `"tasks"`, "the shared report keeps no tasks")
	require.NotContains(t, p.post(http.StatusOK, path, map[string]any{"only": "jobs"}), "q/inner")
	p.post(http.StatusBadRequest, path, map[string]any{"only": "job"})
	p.post(http.StatusBadRequest, path, map[string]any{"only": "jobs", "queue": []byte("q")})
}
