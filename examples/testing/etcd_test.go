package testing

import (
	"errors"
	"testing"
	"time"

	clientv3 "go.etcd.io/etcd/client/v3"
	"go.etcd.io/etcd/client/v3/concurrency"

	"github.com/cairn-kv/cairn/cairntest"
)

// These are the examples of cairn_test.go and main_test.go, with etcd's client.

func connect(t *testing.T, servers ...*cairntest.Server) *clientv3.Client {
	var cfg clientv3.Config
	for _, server := range servers {
		cfg.Endpoints = append(cfg.Endpoints, server.Endpoint())
	}
	c, err := clientv3.New(cfg)
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { _ = c.Close() })
	return c
}

func putGreeting(t *testing.T, c *clientv3.Client) {
	if _, err := c.Put(t.Context(), "greeting", "hello"); err != nil {
		t.Fatal(err)
	}
}

func requireGreeting(t *testing.T, c *clientv3.Client) {
	resp, err := c.Get(t.Context(), "greeting")
	if err != nil || len(resp.Kvs) != 1 || string(resp.Kvs[0].Value) != "hello" {
		t.Fatal(resp, err)
	}
}

func TestGreetingWithEtcdsClient(t *testing.T) {
	c := connect(t, cairntest.New(t))
	putGreeting(t, c)
	requireGreeting(t, c)
}

func TestAnotherProcessGetsTheLockOfADeadOneWithEtcdsClient(t *testing.T) {
	t.Parallel()
	server := cairntest.New(t)
	dead, alive := connect(t, server), connect(t, server)
	tryLock := func(c *clientv3.Client) error {
		session, err := concurrency.NewSession(c, concurrency.WithTTL(60))
		if err != nil {
			return err
		}
		return concurrency.NewMutex(session, "job").TryLock(t.Context())
	}
	if err := tryLock(dead); err != nil {
		t.Fatal(err)
	}
	server.Advance(time.Minute)
	if err := tryLock(alive); !errors.Is(err, concurrency.ErrLocked) {
		t.Fatal("the holder still runs, and the other process has got:", err)
	}
	_ = dead.Close() // the lock stays, as after a crash
	server.Advance(time.Minute)
	if err := tryLock(alive); err != nil {
		t.Fatal(err)
	}
}

func TestDataStaysAfterARestartWithEtcdsClient(t *testing.T) {
	t.Parallel()
	server := cairntest.New(t)
	c := connect(t, server)
	putGreeting(t, c)
	server.Stop()
	server.Start()
	requireGreeting(t, c)
}

func TestWritesGoOnWithoutTheLeaderWithEtcdsClient(t *testing.T) {
	t.Parallel()
	cluster := cairntest.NewCluster(t, 3)
	c := connect(t, cluster.Members...)
	cluster.Leader().Stop()
	putGreeting(t, c)
}

func TestTheSharedServerWithEtcdsClient(t *testing.T) {
	putGreeting(t, connect(t, shared))
}
