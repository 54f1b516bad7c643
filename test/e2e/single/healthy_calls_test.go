//go:build e2e && linux

package single

import (
	"context"
	"fmt"
	"net/http"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"
	clientv3 "go.etcd.io/etcd/client/v3"

	inspectpb "github.com/cairn-kv/cairn/api/inspect/v1"
	"github.com/cairn-kv/cairn/test/process"
	"github.com/cairn-kv/cairn/test/testtime"
)

func TestWatchersSurviveADeletionAndACompaction(t *testing.T) {
	t.Parallel()
	const keys = 20_000
	c, ctx := process.StartSingle(t).Connect(), testtime.Context(t)
	check := func(_ any, err error) { require.NoError(t, err) }
	for i := 0; i < keys; {
		var puts []clientv3.Op
		for ; len(puts) < 125; i++ {
			puts = append(puts, clientv3.OpPut(fmt.Sprint("big/", i), "old"))
		}
		check(c.Txn(ctx).Then(puts...).Commit())
	}
	big := c.Watch(ctx, "big/", clientv3.WithPrefix(), clientv3.WithPrevKV())
	idle := c.Watch(ctx, "idle")
	check(c.Delete(ctx, "big/", clientv3.WithPrefix()))
	put, err := c.Put(ctx, "other", "")
	require.NoError(t, err)
	check(c.Compact(ctx, put.Header.Revision, clientv3.WithCompactPhysical()))
	check(c.Put(ctx, "idle", ""))
	deleted := <-big
	require.NoError(t, deleted.Err())
	require.Equal(t, keys, len(deleted.Events))
	require.Equal(t, "old", string(deleted.Events[keys-1].PrevKv.Value))
	require.Len(t, (<-idle).Events, 1)
}

// The searches would take minutes. They give their places back, and do not hinder a stop.
// TestASearchEndsWithItsCall of package inspect shows that they need no timeout for that.
func TestSearchEnds(t *testing.T) {
	t.Parallel()
	m := process.StartSingle(t)
	c, ctx := m.Connect(), testtime.Context(t)
	// A value without the x of the expression would be passed over at once.
	_, err := c.Put(ctx, "big", strings.Repeat("a", 1_500_000)+"x")
	require.NoError(t, err)
	search := func(ctx context.Context, text string) error {
		st, err := inspectpb.NewInspectClient(c.ActiveConnection()).Search(ctx,
			&inspectpb.SearchRequest{Text: text, Regexp: true, Values: true})
		if err == nil {
			_, err = st.Recv()
		}
		return err
	}
	takePlaces := func(ctx context.Context) chan error {
		ended := make(chan error, 3)
		for range cap(ended) {
			go func() { ended <- search(ctx, "(.?.?.?.?.?){350}x") }()
		}
		require.ErrorContains(t, <-ended, "2 searches are running")
		return ended
	}
	callers, leave := context.WithCancel(ctx)
	takePlaces(callers)
	leave()
	testtime.Until(t, "a free place", func() bool { return search(ctx, "big") == nil })
	ended := takePlaces(ctx)
	m.Stop()
	for range 2 {
		require.Error(t, <-ended)
	}
}

func TestUsersSeeNothingOfOtherUsers(t *testing.T) {
	t.Parallel()
	m := process.StartSingle(t, "--bcrypt-cost", "4")
	c, ctx := m.Connect(), testtime.Context(t)
	check := func(_ any, err error) { require.NoError(t, err) }
	for _, name := range []string{"root", "eve"} {
		check(c.UserAdd(ctx, name, "secret"))
		check(c.RoleAdd(ctx, name))
		check(c.UserGrantRole(ctx, name, name))
	}
	check(c.RoleGrantPermission(ctx, "eve", "eve/", "eve0", 0))
	check(c.Put(ctx, "hidden", ""))
	check(c.AuthEnable(ctx))
	as := func(name string) *clientv3.Client {
		return m.Connect(func(c *clientv3.Config) { c.Username, c.Password = name, "secret" })
	}
	root, eve := as("root"), as("eve")
	tree := func(c *clientv3.Client) string {
		page, err := inspectpb.NewInspectClient(c.ActiveConnection()).Tree(ctx,
			&inspectpb.TreeRequest{Prefix: []byte("eve/")})
		require.NoError(t, err)
		return page.String()
	}
	for !strings.Contains(tree(root), "root") { // until the member has samples
		check(root.Put(ctx, "eve/key", ""))
	}
	require.NotContains(t, tree(eve), "root")
	report, err := inspectpb.NewInspectClient(eve.ActiveConnection()).Cluster(ctx,
		&inspectpb.ClusterRequest{})
	require.NoError(t, err)
	require.EqualValues(t, 1, report.Keys)
}

func TestProbeWarnsOnceOfUnknownChecks(t *testing.T) {
	t.Parallel()
	m := process.StartSingle(t)
	resp, err := http.Get(m.URL() + "/readyz?" + strings.Repeat("exclude=x&", 6000))
	require.NoError(t, err)
	require.NoError(t, resp.Body.Close())
	m.Stop()
	require.Equal(t, 1, strings.Count(m.Out.String(), "cannot be excluded"))
}
