//go:build long

package virtual_test

import (
	"fmt"
	"strconv"
	"strings"
	"testing"
	"time"

	"github.com/stretchr/testify/require"
	clientv3 "go.etcd.io/etcd/client/v3"

	"github.com/cairn-kv/cairn/internal/config"
	"github.com/cairn-kv/cairn/test/virtual"
)

// valueBytes returns the memory of the values that a member has not evicted.
func (s *story) valueBytes(m *virtual.Member) float64 {
	s.t.Helper()
	_, metrics := m.Get("/metrics")
	_, rest, _ := strings.Cut(metrics, "\ncairn_keyspace_values_bytes ")
	text, _, _ := strings.Cut(rest, "\n")
	bytes, err := strconv.ParseFloat(text, 64)
	require.NoError(s.t, err)
	return bytes
}

func TestMemoryFollowsTheReadsWithoutAnyOption(t *testing.T) {
	const keys, size, recent = 200, 100_000, 8 << 20
	tell(t, virtual.Features{}, func(t *testing.T, s *story) {
		for n := range keys {
			s.put(fmt.Sprintf("k/%03d", n), strings.Repeat("v", size))
		}
		read, other := s.nth(0), s.nth(1)
		require.Less(t, s.valueBytes(read), float64(recent))

		k := s.at(read)
		for range 5 {
			require.Len(t, s.get(k, "k/", clientv3.WithPrefix()).Kvs, keys)
			time.Sleep(40 * time.Second)
		}
		require.Greater(t, s.valueBytes(read), float64(keys*size))
		require.Less(t, s.valueBytes(other), float64(recent))

		time.Sleep(time.Minute)
		require.Less(t, s.valueBytes(read), float64(recent))
	})
}

// coldKeys is a model of keys whose values are only on the disks.
type coldKeys struct {
	*story
	round  int
	values []string
	events clientv3.WatchChan
}

func coldKey(n int) string { return fmt.Sprintf("cold/%02d", n) }

// change writes most keys again, each in one of the ways that need the old value.
func (c *coldKeys) change(k *clientv3.Client) {
	c.round++
	before := append([]string(nil), c.values...)
	changed, rev := 0, int64(0)
	for n, old := range before {
		key, value := coldKey(n), fmt.Sprintf("%0600d", 1000*c.round+n)
		txn, op := k.Txn(c.ctx), clientv3.OpPut(key, value, clientv3.WithPrevKV())
		switch (n + c.round) % 4 {
		case 0:
			continue
		case 1:
			txn = txn.If(clientv3.Compare(clientv3.Value(key), "=", old))
		case 2:
			value = old
			op = clientv3.OpPut(key, "", clientv3.WithIgnoreValue(), clientv3.WithPrevKV())
		}
		r, err := txn.Then(op).Commit()
		require.NoError(c.t, err)
		require.True(c.t, r.Succeeded, key)
		require.Equal(c.t, old, string(r.Responses[0].GetResponsePut().PrevKv.Value), key)
		c.values[n], changed, rev = value, changed+1, r.Header.Revision
	}
	for changed > 0 {
		r := <-c.events
		require.NoError(c.t, r.Err())
		for _, e := range r.Events {
			n, err := strconv.Atoi(strings.TrimPrefix(string(e.Kv.Key), "cold/"))
			require.NoError(c.t, err)
			require.Equal(c.t, before[n], string(e.PrevKv.GetValue()), "at %d", rev)
			changed--
		}
	}
}

// check reads all values from each member, as a list and one by one.
func (c *coldKeys) check() {
	for _, m := range c.Members {
		k := c.at(m)
		list := c.get(k, "cold/", clientv3.WithPrefix()).Kvs
		require.Len(c.t, list, len(c.values))
		for n, want := range c.values {
			require.Equal(c.t, want, string(list[n].Value), m.Name)
			require.Equal(c.t, want, string(c.get(k, coldKey(n)).Kvs[0].Value), m.Name)
		}
		require.Less(c.t, c.valueBytes(m), 3000.0)
	}
}

func TestColdValuesAreRightAfterEachKindOfUpkeep(t *testing.T) {
	features := withOptions(func(c *config.Config) { c.SnapshotCatchupEntries = 5 })
	features.ColdValues = true
	tell(t, features, func(t *testing.T, s *story) {
		stays, leaves := s.Followers()[0], s.Followers()[1]
		k, c := s.at(stays), &coldKeys{story: s}
		var rev int64
		for n := range 40 {
			c.values = append(c.values, fmt.Sprintf("%0600d", n))
			rev = s.put(coldKey(n), c.values[n])
		}
		c.events = k.Watch(s.ctx, "cold/", clientv3.WithPrefix(), clientv3.WithPrevKV(),
			clientv3.WithRev(rev+1))
		for _, upkeep := range []func(){
			func() { s.compactAll(k) },
			func() {
				for _, m := range s.Members {
					s.ok(k.Defragment(s.ctx, m.URL()))
				}
			},
			func() {
				leaves.Crash()
				s.start(leaves)
			},
			func() {
				require.NoError(t, leaves.Stop())
				c.change(k)
				s.compactAll(k)
				s.start(leaves)
				s.logged(leaves, "installed a snapshot")
			},
			func() { time.Sleep(2 * time.Minute) },
		} {
			c.change(k)
			upkeep()
			c.check()
		}

		backup := s.savedSnapshot()
		for _, m := range s.Members {
			m.Wipe()
			m.Restore(backup, false)
		}
		s.start(s.Members...)
		c.check()
		s.agree()
	})
}
