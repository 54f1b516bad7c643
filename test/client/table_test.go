package client_test

import (
	"context"
	"errors"
	"fmt"
	"maps"
	"slices"
	"strings"
	"sync"
	"testing"
	"testing/synctest"
	"time"

	"github.com/stretchr/testify/require"
	"go.etcd.io/etcd/api/v3/v3rpc/rpctypes"
	"google.golang.org/grpc"

	"github.com/cairn-kv/cairn/cairntest"
	"github.com/cairn-kv/cairn/client"
	"github.com/cairn-kv/cairn/client/namespace"
	"github.com/cairn-kv/cairn/internal/base/ports"
	"github.com/cairn-kv/cairn/test/wire"
)

func TestConnect(t *testing.T) {
	s := cairntest.New(t)
	c, err := client.Connect(soon(t), s.Endpoint())
	require.NoError(t, err)
	defer c.Close()
	_, err = c.Put(soon(t), "a", "1")
	require.NoError(t, err)
	got, err := c.GetValue(soon(t), "a")
	require.NoError(t, err)
	require.Equal(t, "1", got)
	_, err = c.GetValue(soon(t), "b")
	require.ErrorIs(t, err, client.ErrNotFound)
	require.EqualError(t, err, `get "b": key not found`)
}

func TestConnectWithoutAServer(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		ctx, cancel := context.WithTimeout(t.Context(), 200*time.Millisecond)
		defer cancel()
		_, err := client.Connect(ctx, ports.Free(t))
		require.ErrorIs(t, err, context.DeadlineExceeded)
		require.ErrorContains(t, err, "connection refused")
	})
}

// fill makes keys with values of very different sizes, and returns them in order.
func fill(t *testing.T, c *client.Client, n int) (keys []string) {
	var ops []client.Op
	for i := range n {
		key := fmt.Sprintf("p/%04d", i)
		keys = append(keys, key)
		ops = append(ops, client.OpPut(key, strings.Repeat("x", i*i%977)))
		if len(ops) == 100 || i == n-1 {
			_, err := c.Txn(soon(t)).Then(ops...).Commit()
			require.NoError(t, err)
			ops = nil
		}
	}
	_, err := c.Txn(soon(t)).Then(client.OpPut("o", ""), client.OpPut("q", "")).Commit()
	require.NoError(t, err)
	return keys
}

func TestListsInBothOrders(t *testing.T) {
	c := cairntest.New(t).Client()
	all := fill(t, c, 750)
	reversed := slices.Clone(all)
	slices.Reverse(reversed)
	ctx := soon(t)
	for _, tc := range []struct {
		name string
		list func(opts ...client.OpOption) []string
		opts []client.OpOption
		want []string
	}{
		{"prefix", prefix(t, c, "p/"), nil, all},
		{"prefix, reversed", prefix(t, c, "p/"), []client.OpOption{client.Reverse()}, reversed},
		{"limit", prefix(t, c, "p/"), []client.OpOption{client.WithLimit(300)}, all[:300]},
		{"limit, reversed", prefix(t, c, "p/"),
			[]client.OpOption{client.WithLimit(101), client.Reverse()}, reversed[:101]},
		{"range", span(t, c, "p/0100", "p/0600"), nil, all[100:600]},
		{"range, reversed", span(t, c, "p/0100", "p/0600"),
			[]client.OpOption{client.Reverse(), client.WithKeysOnly()}, reversed[150:650]},
		{"to the end", span(t, c, "p/0700", ""), nil, append(slices.Clone(all[700:]), "q")},
		{"from the beginning", span(t, c, "", "p/0002"), nil, []string{"o", "p/0000", "p/0001"}},
		{"all", prefix(t, c, ""), nil, append(append([]string{"o"}, all...), "q")},
	} {
		require.Equal(t, tc.want, tc.list(tc.opts...), tc.name)
	}

	var paged []string
	for token := ""; ; {
		page, next, err := c.Page(ctx, "p/", token, 200)
		require.NoError(t, err)
		require.LessOrEqual(t, len(page), 200)
		for _, kv := range page {
			paged = append(paged, string(kv.Key))
		}
		if token = next; token == "" {
			break
		}
	}
	require.Equal(t, all, paged)
	_, _, err := c.Page(ctx, "p/", "?", 1)
	require.Error(t, err)
	for _, err := range c.Prefix(ctx, "p/", client.WithSort(client.SortByValue, 0)) {
		require.Error(t, err)
	}
}

func keysOf(t *testing.T, all func(func(*client.KeyValue, error) bool)) (keys []string) {
	for kv, err := range all {
		require.NoError(t, err)
		keys = append(keys, string(kv.Key))
	}
	return keys
}

func prefix(t *testing.T, c *client.Client, p string) func(...client.OpOption) []string {
	return func(opts ...client.OpOption) []string {
		return keysOf(t, c.Prefix(soon(t), p, opts...))
	}
}

func span(t *testing.T, c *client.Client, from, to string) func(...client.OpOption) []string {
	return func(opts ...client.OpOption) []string {
		return keysOf(t, c.Range(soon(t), from, to, opts...))
	}
}

// A list shows one revision, whatever happens meanwhile. If a compaction takes it away, the loop
// ends with the reason.
func TestAListIsFromOneRevision(t *testing.T) {
	c := cairntest.New(t).Client()
	all := fill(t, c, 250)
	var seen []string
	for kv, err := range c.Prefix(soon(t), "p/") {
		require.NoError(t, err)
		if seen = append(seen, string(kv.Key)); len(seen) == 1 {
			_, err := c.Delete(soon(t), "p/", client.WithPrefix())
			require.NoError(t, err)
		}
	}
	require.Equal(t, all, seen)

	fill(t, c, 250)
	n := 0
	for _, err := range c.Prefix(soon(t), "p/") {
		if n++; n == 1 {
			resp, err := c.Put(soon(t), "x", "")
			require.NoError(t, err)
			_, err = c.Compact(soon(t), resp.Header.Revision)
			require.NoError(t, err)
		}
		if err != nil {
			require.ErrorIs(t, err, rpctypes.ErrCompacted)
			return
		}
	}
	t.Fatal("the loop did not end with an error")
}

type route struct {
	To     string `json:"to"`
	Weight int    `json:"weight"`
}

func TestTable(t *testing.T) {
	c := cairntest.New(t).Client()
	c.KV, c.Watcher = namespace.NewKV(c.KV, "app/"), namespace.NewWatcher(c.Watcher, "app/")
	ctx := soon(t)
	routes := client.Table[route]{Client: c, Prefix: "routes/"}
	require.NoError(t, routes.Put(ctx, "a", route{"x", 1}))
	got, err := routes.Get(ctx, "a")
	require.NoError(t, err)
	require.Equal(t, route{"x", 1}, got)
	text, err := c.GetValue(ctx, "routes/a")
	require.NoError(t, err)
	require.Equal(t, `{"to":"x","weight":1}`, text)
	_, err = routes.Get(ctx, "b")
	require.ErrorIs(t, err, client.ErrNotFound)

	var all sync.WaitGroup
	for range 4 {
		all.Go(func() {
			for range 10 {
				err := routes.Update(ctx, "sum", func(old route, found bool) (route, error) {
					old.Weight++
					return old, nil
				})
				if err != nil {
					t.Error(err)
				}
			}
		})
	}
	all.Wait()
	got, err = routes.Get(ctx, "sum")
	require.NoError(t, err)
	require.Equal(t, 40, got.Weight)
	no := errors.New("no")
	require.Equal(t, no, routes.Update(ctx, "new", func(route, bool) (route, error) {
		return route{}, no
	}))

	_, err = c.Put(ctx, "routes/bad", "{")
	require.NoError(t, err)
	var entries []string
	for e, err := range routes.All(ctx) {
		if err != nil {
			require.ErrorAs(t, err, new(*client.DecodeError))
			require.ErrorContains(t, err, `"routes/bad"`)
		}
		entries = append(entries, e.Key)
	}
	require.Equal(t, []string{"a", "bad", "sum"}, entries)
	require.NoError(t, routes.Delete(ctx, "bad"))

	texts := client.Table[string]{Client: c, Prefix: "texts/"}
	require.NoError(t, texts.Put(ctx, "a", "plain"))
	text, err = c.GetValue(ctx, "texts/a")
	require.NoError(t, err)
	require.Equal(t, "plain", text)
}

// Somebody who follows a table has the same entries in the end, whatever is in the way.
func TestFollow(t *testing.T) {
	s := cairntest.New(t)
	writer := s.Client()
	var w wire.Wire
	c, err := client.New(client.Config{Endpoints: []string{s.Endpoint()},
		DialOptions: []grpc.DialOption{grpc.WithContextDialer(w.Dial)}})
	require.NoError(t, err)
	defer c.Close()
	table := client.Table[int]{Client: c, Prefix: "t/"}
	writes := client.Table[int]{Client: writer, Prefix: "t/"}
	want := map[string]int{}
	put := func(i int) {
		key := fmt.Sprint(i % 151)
		if i%7 == 0 {
			delete(want, key)
			require.NoError(t, writes.Delete(soon(t), key))
			return
		}
		want[key] = i
		require.NoError(t, writes.Put(soon(t), key, i))
	}
	for i := range 300 {
		put(i)
	}
	known := map[string]int{}
	synced := 0
	for ch, err := range table.Follow(soon(t)) {
		require.NoError(t, err)
		switch {
		case ch.Synced:
			synced++
			require.Equal(t, want, known)
			for i := range 10 {
				put(1000 + i)
			}
			w.Cut() // what happens now is compacted before the client comes back
			for i := range 200 {
				put(2000 + i)
			}
			resp, err := writer.Put(soon(t), "other", "")
			require.NoError(t, err)
			_, err = writer.Compact(soon(t), resp.Header.Revision)
			require.NoError(t, err)
			w.Mend()
			require.NoError(t, writes.Put(soon(t), "end", 1))
		case ch.Deleted:
			delete(known, ch.Key)
		default:
			known[ch.Key] = ch.Value
		}
		if ch.Key == "end" {
			break
		}
	}
	want["end"] = 1
	require.Equal(t, want, known)
	require.Equal(t, 1, synced)
}

func TestFollowEndsWithItsContext(t *testing.T) {
	c := cairntest.New(t).Client()
	ctx, cancel := context.WithCancel(soon(t))
	defer cancel()
	var last error
	for ch, err := range (client.Table[int]{Client: c, Prefix: "t/"}).Follow(ctx) {
		if last = err; ch.Synced {
			cancel()
		}
	}
	require.ErrorIs(t, last, context.Canceled)
}

func TestCache(t *testing.T) {
	began := time.Now()
	s := cairntest.New(t)
	c := s.Client()
	table := client.Table[int]{Client: c, Prefix: "t/"}
	want := map[string]int{}
	for i := range 500 {
		want[fmt.Sprint(i)] = i
		require.NoError(t, table.Put(soon(t), fmt.Sprint(i), i))
	}
	cache, err := table.Cache(soon(t))
	require.NoError(t, err)
	defer cache.Close()
	require.Equal(t, want, maps.Collect(cache.All()))

	s.Stop()
	s.Start()
	resp, err := c.Txn(soon(t)).Then(client.OpDelete("t/7"), client.OpPut("t/8", "80")).Commit()
	require.NoError(t, err)
	require.NoError(t, cache.Wait(soon(t), resp.Header.Revision))
	_, found := cache.Get("7")
	require.False(t, found)
	got, found := cache.Get("8")
	require.True(t, found)
	require.Equal(t, 80, got)

	other, err := c.Put(soon(t), "outside", "")
	require.NoError(t, err)
	require.NoError(t, cache.Wait(soon(t), other.Header.Revision), "nothing changes in the table")
	// real time: both sides grow with a delay
	require.LessOrEqual(t, cache.Age(), time.Since(began))

	require.NoError(t, cache.Close())
	require.Error(t, cache.Wait(soon(t), other.Header.Revision+1))
	_, found = cache.Get("8")
	require.True(t, found)

	ctx, cancel := context.WithCancel(t.Context())
	cancel()
	_, err = table.Cache(ctx)
	require.ErrorIs(t, err, context.Canceled)
}

func TestGuarded(t *testing.T) {
	c := cairntest.New(t).Client()
	ctx := soon(t)
	_, err := c.Put(ctx, "owner", "me")
	require.NoError(t, err)
	kv := client.Guarded(c.KV, client.Compare(client.Value("owner"), "=", "me"))
	put, err := kv.Put(ctx, "a", "1", client.WithPrevKV())
	require.NoError(t, err)
	require.EqualValues(t, 3, put.Header.Revision)
	txn, err := kv.Txn(ctx).If(client.Compare(client.Value("a"), "=", "2")).
		Then(client.OpPut("a", "3")).Else(client.OpGet("a"), client.OpPut("b", "1")).Commit()
	require.NoError(t, err)
	require.False(t, txn.Succeeded)
	require.Len(t, txn.Responses, 2)
	deleted, err := kv.Delete(ctx, "b")
	require.NoError(t, err)
	require.EqualValues(t, 1, deleted.Deleted)

	_, err = c.Put(ctx, "owner", "you")
	require.NoError(t, err)
	_, err = kv.Put(ctx, "a", "9")
	require.Equal(t, client.ErrGuard, err)
	require.False(t, client.OutcomeUnknown(err))
	_, err = kv.Delete(ctx, "a")
	require.Equal(t, client.ErrGuard, err)
	_, err = kv.Txn(ctx).Then(client.OpPut("a", "9")).Commit()
	require.Equal(t, client.ErrGuard, err)
	got, err := kv.Get(ctx, "a")
	require.NoError(t, err, "reads are not guarded")
	require.Equal(t, "1", string(got.Kvs[0].Value))
	_, err = kv.Txn(ctx).Then(client.OpGet("a")).Commit()
	require.NoError(t, err)
}
