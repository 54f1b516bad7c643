package noimport

import (
	"errors"
	"net"
	"os"
	"strings"
	"testing"

	"go.etcd.io/etcd/api/v3/version"
	clientv3 "go.etcd.io/etcd/client/v3"
	"go.etcd.io/etcd/client/v3/concurrency"
)

func TestTheModuleKeepsItsClient(t *testing.T) {
	if !strings.HasPrefix(version.Version, "3.5.") {
		t.Fatal("etcd's client has the version", version.Version)
	}
}

func connect(t *testing.T, endpoint string) *clientv3.Client {
	c, err := clientv3.New(clientv3.Config{Endpoints: []string{endpoint}})
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { _ = c.Close() })
	return c
}

func TestEachTestHasItsOwnServer(t *testing.T) {
	for _, name := range []string{"first", "second"} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			c := connect(t, startCairn(t))
			if _, err := c.Put(t.Context(), name, "hello"); err != nil {
				t.Fatal(err)
			}
			all, err := c.Get(t.Context(), "", clientv3.WithPrefix())
			if err != nil || len(all.Kvs) != 1 || string(all.Kvs[0].Key) != name {
				t.Fatal(all, err)
			}
		})
	}
}

func TestALockHasOneHolder(t *testing.T) {
	endpoint := startCairn(t)
	tryLock := func() error {
		session, err := concurrency.NewSession(connect(t, endpoint))
		if err != nil {
			return err
		}
		return concurrency.NewMutex(session, "job").TryLock(t.Context())
	}
	if err := tryLock(); err != nil {
		t.Fatal(err)
	}
	if err := tryLock(); !errors.Is(err, concurrency.ErrLocked) {
		t.Fatal("the second session has got:", err)
	}
}

func TestTheServerTakesAFreePortAndLeavesNothing(t *testing.T) {
	temporary := t.TempDir()
	t.Setenv("TMPDIR", temporary)
	t.Run("server", func(t *testing.T) {
		host, port, err := net.SplitHostPort(startCairn(t))
		if err != nil || host != "127.0.0.1" || port == "2379" {
			t.Fatal(host, port, err)
		}
	})
	if left, err := os.ReadDir(temporary); err != nil || len(left) > 0 {
		t.Fatal(left, err)
	}
}
