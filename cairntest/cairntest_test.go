package cairntest_test

import (
	"net"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/cairn-kv/cairn/cairntest"
	"github.com/cairn-kv/cairn/client"
	"github.com/cairn-kv/cairn/client/concurrency"
	"github.com/cairn-kv/cairn/client/lock"
	"github.com/cairn-kv/cairn/test/goroutines"
	"github.com/cairn-kv/cairn/test/testtime"
)

func TestMain(m *testing.M) { goroutines.Main(m) }

var soon = testtime.Context

func TestAServerKeepsItsDataAndAddress(t *testing.T) {
	s := cairntest.New(t)
	c := s.Client()
	_, err := c.Put(soon(t), "a", "1")
	require.NoError(t, err)
	s.Stop()
	s.Start()
	got, err := c.Get(soon(t), "a")
	require.NoError(t, err)
	require.Equal(t, "1", string(got.Kvs[0].Value))
}

func TestAdvance(t *testing.T) {
	s := cairntest.New(t)
	dead, alive := s.Client(), s.Client()
	put := func(c *client.Client, key string) client.LeaseID {
		g, err := c.Grant(soon(t), 3600)
		require.NoError(t, err)
		_, err = c.Put(soon(t), key, "", client.WithLease(g.ID))
		require.NoError(t, err)
		return g.ID
	}
	keys := func() (out []string) {
		got, err := alive.Get(soon(t), "", client.WithPrefix())
		require.NoError(t, err)
		for _, kv := range got.Kvs {
			out = append(out, string(kv.Key))
		}
		return out
	}
	once := put(alive, "renewed once")
	put(alive, "never renewed")
	_, err := alive.KeepAlive(t.Context(), put(alive, "kept"))
	require.NoError(t, err)
	_, err = dead.KeepAlive(t.Context(), put(dead, "of a dead client"))
	require.NoError(t, err)
	require.NoError(t, dead.Close())

	s.Advance(40 * time.Minute)
	require.Len(t, keys(), 4)
	ttl, err := alive.TimeToLive(soon(t), once)
	require.NoError(t, err)
	require.InDelta(t, 20*60, ttl.TTL, testtime.Patience.Seconds())
	_, err = alive.KeepAliveOnce(soon(t), once)
	require.NoError(t, err)
	s.Advance(40 * time.Minute)
	require.Equal(t, []string{"kept", "renewed once"}, keys())
	s.Advance(60 * time.Hour)
	require.Equal(t, []string{"kept"}, keys())
}

func TestTheLockOfADeadClient(t *testing.T) {
	s := cairntest.New(t)
	dead, alive := s.Client(), s.Client()
	_, err := lock.Lock{Client: dead, Name: "job", TTL: time.Minute}.Acquire(soon(t))
	require.NoError(t, err)
	kept, err := lock.Lock{Client: alive, Name: "kept", TTL: time.Minute}.Acquire(soon(t))
	require.NoError(t, err)
	require.NoError(t, dead.Close())
	s.Advance(time.Minute)
	_, err = lock.Lock{Client: alive, Name: "job"}.TryAcquire(soon(t))
	require.NoError(t, err)
	_, err = kept.Guarded().Put(soon(t), "a", "")
	require.NoError(t, err)
}

func TestACluster(t *testing.T) {
	cluster := cairntest.NewCluster(t, 3)
	c := cluster.Client()
	s, err := concurrency.NewSession(c)
	require.NoError(t, err)
	m := concurrency.NewMutex(s, "job")
	require.NoError(t, m.Lock(soon(t)))
	leader := cluster.Leader()
	leader.Stop()
	require.NotSame(t, leader, cluster.Leader())
	_, err = c.Get(soon(t), m.Key())
	require.NoError(t, err)
	require.NoError(t, m.Unlock(soon(t)))
}

func BenchmarkNew(b *testing.B) {
	for b.Loop() {
		s := cairntest.New(b)
		b.StopTimer()
		s.Stop()
		b.StartTimer()
	}
}

// BenchmarkStart measures the time until a new server has answered its first write.
func BenchmarkStart(b *testing.B) {
	for b.Loop() {
		s, stop := cairntest.Start()
		_, err := s.Client().Put(b.Context(), "a", "b")
		require.NoError(b, err)
		b.StopTimer()
		stop()
		b.StartTimer()
	}
}

func TestStartWaitsForTheOldListener(t *testing.T) {
	s := cairntest.New(t)
	s.Stop()
	old, err := net.Listen("tcp", s.Endpoint())
	require.NoError(t, err)
	go func() {
		goroutines.Await(t, "time.Sleep", "cairntest.(*Server).Start")
		_ = old.Close()
	}()
	s.Start()
}
