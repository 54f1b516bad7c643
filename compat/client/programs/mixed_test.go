package programs

import (
	"context"
	"testing"

	"github.com/stretchr/testify/require"
	clientv3 "go.etcd.io/etcd/client/v3"
	etcdconcurrency "go.etcd.io/etcd/client/v3/concurrency"
	etcdrecipe "go.etcd.io/etcd/client/v3/experimental/recipes"
	etcdleasing "go.etcd.io/etcd/client/v3/leasing"
	etcdendpoints "go.etcd.io/etcd/client/v3/naming/endpoints"
	"go.uber.org/zap"

	"github.com/cairn-kv/cairn/cairntest"
	"github.com/cairn-kv/cairn/client"
	"github.com/cairn-kv/cairn/client/concurrency"
	recipe "github.com/cairn-kv/cairn/client/experimental/recipes"
	"github.com/cairn-kv/cairn/client/leasing"
	"github.com/cairn-kv/cairn/client/naming/endpoints"
	"github.com/cairn-kv/cairn/test/testtime"
)

// pair returns a client of each kind for one server, and a context with a limit.
func pair(t *testing.T) (context.Context, *client.Client, *clientv3.Client) {
	s := cairntest.New(t)
	theirs, err := clientv3.New(clientv3.Config{Endpoints: []string{s.Endpoint()},
		Logger: zap.NewNop()})
	require.NoError(t, err)
	t.Cleanup(func() { theirs.Close() })
	ctx := testtime.Context(t)
	return ctx, s.Client(), theirs
}

func TestEndpointsOfBothClients(t *testing.T) {
	ctx, c, e := pair(t)
	ours, err := endpoints.NewManager(c, "shop")
	require.NoError(t, err)
	theirs, err := etcdendpoints.NewManager(e, "shop")
	require.NoError(t, err)
	require.NoError(t, ours.AddEndpoint(ctx, "shop/a",
		endpoints.Endpoint{Addr: "a:1", Metadata: 7}))
	require.NoError(t, theirs.AddEndpoint(ctx, "shop/b",
		etcdendpoints.Endpoint{Addr: "b:1", Metadata: "x"}))

	got, err := ours.List(ctx)
	require.NoError(t, err)
	require.Equal(t, endpoints.Key2EndpointMap{"shop/a": {Addr: "a:1", Metadata: 7.0},
		"shop/b": {Addr: "b:1", Metadata: "x"}}, got)
	seen, err := theirs.List(ctx)
	require.NoError(t, err)
	require.Equal(t, etcdendpoints.Key2EndpointMap{"shop/a": {Addr: "a:1", Metadata: 7.0},
		"shop/b": {Addr: "b:1", Metadata: "x"}}, seen)

	values, err := c.Get(ctx, "shop/", client.WithPrefix())
	require.NoError(t, err)
	require.Equal(t, `{"Op":0,"Addr":"a:1","Metadata":7}`, string(values.Kvs[0].Value))
	require.Equal(t, `{"Op":0,"Addr":"b:1","Metadata":"x"}`, string(values.Kvs[1].Value))
}

func TestRecipesOfBothClients(t *testing.T) {
	ctx, c, e := pair(t)
	ours, theirs := recipe.NewQueue(c, "jobs"), etcdrecipe.NewQueue(e, "jobs")
	urgent, theirUrgent := recipe.NewPriorityQueue(c, "u"), etcdrecipe.NewPriorityQueue(e, "u")
	for _, add := range []func() error{
		func() error { return ours.Enqueue("1") },
		func() error { return theirs.Enqueue("2") },
		func() error { return urgent.Enqueue("second", 5) },
		func() error { return theirUrgent.Enqueue("third", 5) },
		func() error { return theirUrgent.Enqueue("first", 4) },
		func() error { return urgent.Enqueue("fourth", 5) },
	} {
		require.NoError(t, add())
	}
	for _, take := range []struct {
		want string
		from func() (string, error)
	}{{"1", theirs.Dequeue}, {"2", ours.Dequeue}, {"first", urgent.Dequeue},
		{"second", theirUrgent.Dequeue}, {"third", urgent.Dequeue},
		{"fourth", theirUrgent.Dequeue}} {
		got, err := take.from()
		require.NoError(t, err)
		require.Equal(t, take.want, got)
	}

	require.NoError(t, recipe.NewBarrier(c, "gate").Hold())
	require.Equal(t, etcdrecipe.ErrKeyExists, etcdrecipe.NewBarrier(e, "gate").Hold())

	our, err := concurrency.NewSession(c)
	require.NoError(t, err)
	their, err := etcdconcurrency.NewSession(e)
	require.NoError(t, err)
	reader, writer := recipe.NewRWMutex(our, "file"), etcdrecipe.NewRWMutex(their, "file")
	require.NoError(t, reader.RLock())
	locked := make(chan error, 1)
	go func() { locked <- writer.Lock() }()
	testtime.Until(t, "the writer in the queue", func() bool {
		waiting, err := c.Get(ctx, "file/write/", client.WithPrefix())
		return err == nil && len(waiting.Kvs) == 1
	})
	require.Empty(t, locked)
	require.NoError(t, reader.RUnlock())
	require.NoError(t, <-locked)

	both := make(chan error, 2)
	go func() { both <- recipe.NewDoubleBarrier(our, "meeting", 2).Enter() }()
	go func() { both <- etcdrecipe.NewDoubleBarrier(their, "meeting", 2).Enter() }()
	require.NoError(t, <-both)
	require.NoError(t, <-both)
}

func TestLocksAndElectionsOfBothClients(t *testing.T) {
	ctx, c, e := pair(t)
	our, err := concurrency.NewSession(c)
	require.NoError(t, err)
	their, err := etcdconcurrency.NewSession(e)
	require.NoError(t, err)
	ours, theirs := concurrency.NewMutex(our, "l"), etcdconcurrency.NewMutex(their, "l")
	require.NoError(t, theirs.Lock(ctx))
	require.Equal(t, concurrency.ErrLocked, ours.TryLock(ctx))
	require.NoError(t, theirs.Unlock(ctx))
	require.NoError(t, ours.Lock(ctx))
	require.Equal(t, etcdconcurrency.ErrLocked, theirs.TryLock(ctx))

	a, b := concurrency.NewElection(our, "e"), etcdconcurrency.NewElection(their, "e")
	require.NoError(t, a.Campaign(ctx, "ours"))
	won := make(chan error, 1)
	go func() { won <- b.Campaign(ctx, "theirs") }()
	leader, err := b.Leader(ctx)
	require.NoError(t, err)
	require.Equal(t, "ours", string(leader.Kvs[0].Value))
	require.NoError(t, our.Close())
	require.NoError(t, <-won)
}

// Each client gives a key up that it has in memory when the other one writes it.
func TestLeasingOfBothClients(t *testing.T) {
	ctx, c, e := pair(t)
	ours, closeOurs, err := leasing.NewKV(c, "leases/")
	require.NoError(t, err)
	defer closeOurs()
	theirs, closeTheirs, err := etcdleasing.NewKV(e, "leases/")
	require.NoError(t, err)
	defer closeTheirs()
	for _, value := range []string{"1", "2", "3"} {
		_, err := ours.Get(ctx, "a")
		require.NoError(t, err)
		_, err = theirs.Put(ctx, "a", value)
		require.NoError(t, err)
		got, err := ours.Get(ctx, "a")
		require.NoError(t, err)
		require.Equal(t, value, string(got.Kvs[0].Value))

		_, err = theirs.Get(ctx, "b")
		require.NoError(t, err)
		_, err = ours.Put(ctx, "b", value)
		require.NoError(t, err)
		seen, err := theirs.Get(ctx, "b")
		require.NoError(t, err)
		require.Equal(t, value, string(seen.Kvs[0].Value))
	}
}
