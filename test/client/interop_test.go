package client_test

import (
	"testing"

	"github.com/stretchr/testify/require"
	clientv3 "go.etcd.io/etcd/client/v3"
	etcdconcurrency "go.etcd.io/etcd/client/v3/concurrency"
	"go.uber.org/zap"

	"github.com/cairn-kv/cairn/cairntest"
	"github.com/cairn-kv/cairn/client"
	"github.com/cairn-kv/cairn/client/concurrency"
	"github.com/cairn-kv/cairn/test/testtime"
)

// etcd's own client and this one take part in the same lock and election.
func TestTogetherWithEtcdsClient(t *testing.T) {
	s := cairntest.New(t)
	c := s.Client()
	theirs, err := clientv3.New(clientv3.Config{Endpoints: []string{s.Endpoint()},
		Logger: zap.NewNop()})
	require.NoError(t, err)
	defer theirs.Close()
	their, err := etcdconcurrency.NewSession(theirs)
	require.NoError(t, err)
	our, err := concurrency.NewSession(c)
	require.NoError(t, err)

	ours, lock := concurrency.NewMutex(our, "/l"), etcdconcurrency.NewMutex(their, "/l")
	require.NoError(t, ours.Lock(soon(t)))
	require.Equal(t, etcdconcurrency.ErrLocked, lock.TryLock(soon(t)))
	got := make(chan error, 1)
	go func() { got <- lock.Lock(soon(t)) }()
	testtime.Until(t, "the second key", func() bool { // until their key waits behind ours
		keys, err := c.Get(soon(t), "/l/", client.WithPrefix())
		return err == nil && keys.Count == 2
	})
	require.NoError(t, ours.Unlock(soon(t)))
	require.NoError(t, <-got)
	require.Equal(t, concurrency.ErrLocked, ours.TryLock(soon(t)))
	require.NoError(t, lock.Unlock(soon(t)))

	e := etcdconcurrency.NewElection(their, "/e")
	require.NoError(t, e.Campaign(soon(t), "theirs"))
	resp, err := concurrency.NewElection(our, "/e").Leader(soon(t))
	require.NoError(t, err)
	require.Equal(t, e.Key(), string(resp.Kvs[0].Key))
	require.Equal(t, "theirs", string(resp.Kvs[0].Value))
}
