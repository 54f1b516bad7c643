//go:build long

package cairnctl

import (
	"fmt"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"

	inspectpb "github.com/cairn-kv/cairn/api/inspect/v1"
	"github.com/cairn-kv/cairn/client"
	"github.com/cairn-kv/cairn/test/clitest"
	"github.com/cairn-kv/cairn/test/testtime"
)

func watchersOf(t *testing.T, c *client.Client, key string) (lines []string) {
	page, err := inspectpb.NewInspectClient(c.ActiveConnection()).Watchers(t.Context(),
		&inspectpb.WatchersRequest{Key: []byte(key)})
	require.NoError(t, err)
	require.Len(t, page.Watchers, int(page.Count))
	for _, w := range page.Watchers {
		lines = append(lines, fmt.Sprintf("%s..%s %v client=%t", w.Key, w.RangeEnd, w.Delivery,
			w.Address != ""))
	}
	return lines
}

func TestTheWatchersOfAKeyAreAllThatOverlapIt(t *testing.T) {
	m := clitest.Start(t, AddCommands)
	m.WatchKey("config/", client.WithPrefix())
	m.WatchKey("a", client.WithRange("x"), client.WithFilterPut())
	m.WatchKey("config/other")
	m.Put(0, "config/shop/tax", "1", "config/other", "1")
	m.WatchKey("config/shop/tax")
	testtime.Until(t, "the change is sent", func() bool {
		return !strings.Contains(fmt.Sprint(watchersOf(t, m.Client, "config/shop/tax")), "PENDING")
	})
	require.ElementsMatch(t, []string{"a..x FILTERED client=true", "config/..config0 SENT client=true",
		"config/shop/tax.. BEGAN_LATER client=true"}, watchersOf(t, m.Client, "config/shop/tax"))

	tree, err := inspectpb.NewInspectClient(m.ActiveConnection()).Tree(t.Context(),
		&inspectpb.TreeRequest{Prefix: []byte("config/")})
	require.NoError(t, err)
	require.EqualValues(t, 4, tree.Total.Watchers)
	require.Len(t, tree.Children, 2)
	for _, child := range tree.Children {
		require.EqualValues(t, 3, child.Watchers, string(child.Name))
	}

	m.AllowOnly("read config/shop/ --prefix")
	ann, root := m.LoginAs("ann", "a"), m.LoginAs("root", "r")
	testtime.Until(t, "the watches without a user end", func() bool {
		return len(watchersOf(t, root, "config/shop/new")) == 0
	})
	<-root.Watch(t.Context(), "config/", client.WithPrefix(), client.WithCreatedNotify())
	<-root.Watch(t.Context(), "a", client.WithRange("x"), client.WithCreatedNotify())
	<-ann.Watch(t.Context(), "config/shop/new", client.WithCreatedNotify())
	require.ElementsMatch(t, []string{"config/shop/..config/shop0 UNKNOWN client=false",
		"config/shop/..config/shop0 UNKNOWN client=false", "config/shop/new.. UNKNOWN client=true"},
		watchersOf(t, ann, "config/shop/new"))
}

func TestTheTreeCountsOnlyWatchersOfReadableKeys(t *testing.T) {
	m := clitest.Start(t, AddCommands)
	m.Put(0, "config/shop/tax", "1", "config/shop/secret", "1")
	m.AllowOnly("read config/shop/tax")
	root := m.LoginAs("root", "r")
	<-root.Watch(t.Context(), "config/shop/secret", client.WithCreatedNotify())
	<-root.Watch(t.Context(), "config/", client.WithPrefix(), client.WithCreatedNotify())

	inspect := inspectpb.NewInspectClient(m.LoginAs("ann", "a").ActiveConnection())
	tree, err := inspect.Tree(t.Context(), &inspectpb.TreeRequest{Prefix: []byte("config/")})
	require.NoError(t, err)
	require.EqualValues(t, 1, tree.Total.Watchers)
	require.Len(t, tree.Children, 1)
	require.EqualValues(t, 1, tree.Children[0].Watchers)

	_, err = inspect.Watchers(t.Context(),
		&inspectpb.WatchersRequest{Key: []byte("config/shop/secret")})
	require.ErrorContains(t, err, "permission denied")
}
