//go:build long

package virtual_test

import (
	"fmt"
	"testing"
	"time"

	"github.com/stretchr/testify/require"
	clientv3 "go.etcd.io/etcd/client/v3"
	"go.etcd.io/etcd/client/v3/concurrency"

	"github.com/cairn-kv/cairn/test/virtual"
)

// The keys of a lease go in one revision, after the TTL from the last renewal. A renewal is no
// event, and makes no revision.
func TestALeaseEndsAfterItsLastRenewal(t *testing.T) {
	tell(t, virtual.Features{}, func(t *testing.T, s *story) {
		id := s.leased("node/host", 45)
		monitor := s.follow(s.at(s.nth(1)), "node/")
		rev := s.put("node/state", "busy", clientv3.WithLease(id))
		monitor.told("PUT node/state=busy")
		var last time.Time
		for i := range 3 {
			time.Sleep(30 * time.Second)
			last = time.Now()
			k := s.at(s.nth(i))
			renewed, err := k.KeepAliveOnce(s.ctx, id)
			require.NoError(t, err)
			left, err := k.TimeToLive(s.ctx, id, clientv3.WithAttachedKeys())
			require.NoError(t, err)
			require.Equal(t, []int64{45, 44}, []int64{renewed.TTL, left.TTL})
			require.Len(t, left.Keys, 2)
		}
		monitor.told()
		monitor.toldAfter(last, 45*time.Second, "DELETE node/host= was v",
			"DELETE node/state= was busy")
		require.Equal(t, rev+1, s.get(s.k, "any").Header.Revision)
		for _, m := range s.Members {
			left, err := s.at(m).TimeToLive(s.within(time.Second), id)
			require.NoError(t, err)
			require.EqualValues(t, -1, left.TTL)
		}
	})
}

// The leader looks for expired leases at each tick.
func TestLeasesEndOnTime(t *testing.T) {
	tell(t, virtual.Features{Voters: 1}, func(t *testing.T, s *story) {
		events := s.follow(s.k, "key")
		for range 5 {
			granted := time.Now()
			s.leased("key", 2)
			events.toldAfter(granted, 2*time.Second, "PUT key=v", "DELETE key= was v")
			require.Less(t, events.last.Load().Sub(granted), 2200*time.Millisecond)
			time.Sleep(50 * time.Millisecond)
		}
	})
}

// After a crash, a lease without renewals neither ends early nor gets its whole TTL again. The
// client keeps another one alive, and learns when that one is revoked.
func TestLeasesSurviveACrash(t *testing.T) {
	tell(t, virtual.Features{Voters: 1}, func(t *testing.T, s *story) {
		left, session := s.leased("left", 60), s.session(s.k, 20)
		s.put("kept", "v", clientv3.WithLease(session.Lease()))
		time.Sleep(20 * time.Second)
		s.leased("short", 3)
		s.Members[0].Crash()
		s.start(s.Members[0])
		ttl, err := s.k.TimeToLive(s.ctx, left)
		require.NoError(t, err)
		require.EqualValues(t, 60, ttl.GrantedTTL)
		require.GreaterOrEqual(t, ttl.TTL, int64(37))
		require.Less(t, ttl.TTL, int64(55))
		time.Sleep(time.Minute)
		require.Equal(t, []int{0, 0, 1}, []int{s.count("left"), s.count("short"), s.count("kept")})
		s.ok(s.k.Revoke(s.ctx, session.Lease()))
		select {
		case <-session.Done():
		case <-time.After(10 * time.Second):
			t.Fatal("the session does not know that its lease is gone")
		}
	})
}

// With a slow log, the leader applies a grant later than its followers.
func TestANewLeaseIsKnownEverywhere(t *testing.T) {
	tell(t, virtual.Features{}, func(t *testing.T, s *story) {
		s.Leader().SlowLog(20 * time.Millisecond)
		at := []*clientv3.Client{s.at(s.nth(0)), s.at(s.nth(1)), s.at(s.nth(2))}
		s.together(9, func(i int) {
			for range 20 {
				l, err := at[i%3].Grant(s.ctx, 60)
				require.NoError(t, err)
				s.ok(at[i/3].KeepAliveOnce(s.ctx, l.ID))
				ttl, err := at[i/3].TimeToLive(s.ctx, l.ID)
				require.NoError(t, err)
				require.EqualValues(t, 59, ttl.TTL)
			}
		})
	})
}

func TestALeaseOutlivesALostQuorum(t *testing.T) {
	tell(t, virtual.Features{}, func(t *testing.T, s *story) {
		id := s.leased("key", 15)
		time.Sleep(5 * time.Second) // after a checkpoint, no election gives it a new TTL
		s.CutAll()
		time.Sleep(16 * time.Second)
		s.Repair()
		s.resumed(s.Members...)
		time.Sleep(2 * time.Second) // the leader would have revoked it by now
		s.ok(s.k.KeepAliveOnce(s.ctx, id))
	})
}

// One leader crashes while leases are renewed, and the machine of the next one disappears while
// they expire. Each lease lasts for its TTL after the last renewal. An election may add half of
// the TTL, and the checkpoints are rounded
// (docs/decisions/leases.md#the-lease-of-a-dead-client-ends).
func TestLeasesOutliveLeaders(t *testing.T) {
	tell(t, virtual.Features{}, func(t *testing.T, s *story) {
		const ttl, leases = 10 * time.Second, 12
		var ids [leases]clientv3.LeaseID
		var renewed [leases]time.Time
		for i := range ids {
			ids[i] = s.leased(fmt.Sprint("key/", i, "/"), int64(ttl.Seconds()))
		}
		first := s.Leader()
		for i, id := range ids {
			if time.Sleep(500 * time.Millisecond); i == leases/2 {
				first.Crash()
				s.resumed(s.others(first)...)
			}
			renewed[i] = time.Now()
			s.ok(s.at(s.others(first)[i%2]).KeepAliveOnce(s.ctx, id))
		}
		s.start(first)
		second := s.Leader()
		var feeds [leases]*feed
		for i := range feeds {
			feeds[i] = s.follow(s.at(s.others(second)[0]), fmt.Sprint("key/", i, "/"))
		}
		time.Sleep(time.Until(renewed[3].Add(ttl)))
		second.Unplug()
		outage := s.resumed(s.others(second)...)
		time.Sleep(2 * ttl)
		for i, f := range feeds {
			f.told(fmt.Sprint("DELETE key/", i, "/= was v"))
			lived := f.last.Load().Sub(renewed[i])
			require.GreaterOrEqual(t, lived, ttl, "lease %d", i)
			require.Less(t, lived, ttl*3/2+outage+2*time.Second, "lease %d", i)
		}
	})
}

// A service renews a short lease with etcd's client. Its callers must not lose it in a failover.
func TestARegistrationOutlivesTheLeaderButNotItsService(t *testing.T) {
	tell(t, virtual.Features{}, func(t *testing.T, s *story) {
		var services []*concurrency.Session
		for i := range 6 { // their streams go to different members
			services = append(services, s.session(s.at(s.Members...), 5))
			s.put(fmt.Sprint("services/", i), "", clientv3.WithLease(services[i].Lease()))
			time.Sleep(300 * time.Millisecond)
		}
		registry := s.follow(s.k, "services/")

		s.Leader().Crash()
		time.Sleep(8 * time.Second)
		registry.told()

		services[0].Orphan()
		time.Sleep(2 * time.Second) // its last renewal is at most 2 s old
		registry.told()
		time.Sleep(4 * time.Second)
		registry.told("DELETE services/0= was ")
	})
}
