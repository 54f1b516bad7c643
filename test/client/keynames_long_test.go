//go:build long

package client_test

import (
	"context"
	"fmt"
	"strings"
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

type keyedMutex interface {
	Lock(context.Context) error
	TryLock(context.Context) error
	Unlock(context.Context) error
	Key() string
}

type keyedElection interface {
	Campaign(context.Context, string) error
	Proclaim(context.Context, string) error
	Resign(context.Context) error
	Key() string
}

// keysAfterEachStep returns what Key says after each step. LEASE stands for the ID of the lease.
func keysAfterEachStep(
	t *testing.T, c *client.Client, lease int64, m keyedMutex, e keyedElection,
) (keys []string) {
	note := func(step string, err error) {
		line := fmt.Sprintf("%s: failed=%t %q %q", step, err != nil, m.Key(), e.Key())
		keys = append(keys, strings.ReplaceAll(line, fmt.Sprintf("%x", lease), "LEASE"))
	}
	ended, end := context.WithCancel(soon(t))
	end()

	note("new", nil)
	note("Campaign without time", e.Campaign(ended, "v"))
	note("Lock", m.Lock(soon(t)))
	note("Unlock without time", m.Unlock(ended))
	note("Unlock", m.Unlock(soon(t)))
	note("Lock without time", m.Lock(ended))
	note("Campaign", e.Campaign(soon(t), "v"))
	note("Resign", e.Resign(soon(t)))
	note("Campaign", e.Campaign(soon(t), "v"))
	_, err := c.Delete(soon(t), e.Key())
	require.NoError(t, err)
	note("Proclaim without a key", e.Proclaim(soon(t), "w"))

	rival, err := concurrency.NewSession(c)
	require.NoError(t, err)
	require.NoError(t, concurrency.NewMutex(rival, "m").Lock(soon(t)))
	note("TryLock", m.TryLock(soon(t)))
	waited := make(chan error, 1)
	go func() { waited <- m.Lock(soon(t)) }()
	testtime.Until(t, "the key of the waiter", func() bool {
		r, err := c.Get(soon(t), "m/", client.WithPrefix())
		return err == nil && len(r.Kvs) == 2
	})
	_, err = c.Delete(soon(t), "m/", client.WithPrefix())
	require.NoError(t, err)
	note("Lock without a key", <-waited)
	require.NoError(t, rival.Close())
	return keys
}

func TestKeyOfAMutexAndAnElectionIsEtcds(t *testing.T) {
	s := cairntest.New(t)
	c := s.Client()
	etcd, err := clientv3.New(clientv3.Config{Endpoints: []string{s.Endpoint()},
		Logger: zap.NewNop()})
	require.NoError(t, err)
	defer func() { _ = etcd.Close() }()
	theirs, err := etcdconcurrency.NewSession(etcd)
	require.NoError(t, err)
	want := keysAfterEachStep(t, c, int64(theirs.Lease()), etcdconcurrency.NewMutex(theirs, "m"),
		etcdconcurrency.NewElection(theirs, "e"))
	require.NoError(t, theirs.Close())

	ours, err := concurrency.NewSession(c)
	require.NoError(t, err)
	got := keysAfterEachStep(t, c, int64(ours.Lease()), concurrency.NewMutex(ours, "m"),
		concurrency.NewElection(ours, "e"))
	require.NoError(t, ours.Close())
	require.Equal(t, want, got)
}
