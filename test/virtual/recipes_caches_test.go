//go:build long

package virtual_test

import (
	"context"
	"errors"
	"fmt"
	"sync/atomic"
	"time"

	"github.com/stretchr/testify/require"
	clientv3 "go.etcd.io/etcd/client/v3"

	"github.com/cairn-kv/cairn/client"
	"github.com/cairn-kv/cairn/client/concurrency"
	"github.com/cairn-kv/cairn/client/election"
	"github.com/cairn-kv/cairn/client/leasing"
	"github.com/cairn-kv/cairn/client/naming/endpoints"
	"github.com/cairn-kv/cairn/client/registry"
)

// liveView follows the keys below view/, and shows the newest value, until it fails.
type liveView func(ctx context.Context, a *actor, show func(value string)) error

var errViewEnded = errors.New("the view has ended")

var instancesView liveView = func(ctx context.Context, a *actor, show func(string)) error {
	for all, err := range (registry.Service{Client: a.Client, Name: "view"}).Instances(ctx) {
		if err != nil {
			return err
		}
		show(fmt.Sprint(all))
	}
	return errViewEnded
}

var endpointsView liveView = func(ctx context.Context, a *actor, show func(string)) error {
	m, err := endpoints.NewManager(a.Client, "view")
	if err != nil {
		return err
	}
	changes, err := m.NewWatchChannel(ctx)
	if err != nil {
		return err
	}
	for updates := range changes {
		for _, u := range updates {
			if u.Op == endpoints.Add {
				show(u.Endpoint.Addr)
			}
		}
	}
	return errViewEnded
}

var leadersView liveView = func(ctx context.Context, a *actor, show func(string)) error {
	for leader, err := range (election.Election{Client: a.Client, Name: "view"}).Leaders(ctx) {
		if err != nil {
			return err
		}
		show(leader)
	}
	return errViewEnded
}

var observeView liveView = func(ctx context.Context, a *actor, show func(string)) error {
	for leader := range concurrency.NewElection(a.session(), "view").Observe(ctx) {
		show(string(leader.Kvs[0].Value))
	}
	return errViewEnded
}

func (a *actor) viewTable() client.Table[string] {
	return client.Table[string]{Client: a.Client, Prefix: "view/"}
}

var followView liveView = func(ctx context.Context, a *actor, show func(string)) error {
	for change, err := range a.viewTable().Follow(ctx) {
		if err != nil {
			return err
		}
		if change.Value != "" {
			show(change.Value)
		}
	}
	return errViewEnded
}

var cacheView liveView = func(ctx context.Context, a *actor, show func(string)) error {
	cache, err := a.viewTable().Cache(ctx)
	if err != nil {
		return err
	}
	defer func() { _ = cache.Close() }()
	for ctx.Err() == nil && a.Ctx().Err() == nil {
		all := ""
		for _, value := range cache.All() {
			all += value
		}
		show(all)
		time.Sleep(time.Second)
	}
	return errViewEnded
}

// check: a view shows the present state, or it has ended. The state changes during the mishap, and
// the history of that change is compacted.
func (v liveView) check(s *story, victim *actor) {
	announce := func(a *actor, addr string) client.LeaseID {
		id := a.session().Lease()
		s.put(fmt.Sprintf("view/%x", id), `{"Addr":"`+addr+`"}`,
			clientv3.WithLease(clientv3.LeaseID(id)))
		return id
	}
	old := announce(victim, "old:1")
	var shown atomic.Value
	view := s.begin(func() error {
		return victim.call(func(ctx context.Context) error {
			return v(ctx, victim, func(value string) { shown.Store(value) })
		})
	})
	require.Contains(s.t, shown.Load(), "old:1")

	victim.strike()
	_, _ = s.k.Revoke(s.ctx, clientv3.LeaseID(old)) // the mishap may have ended the lease
	announce(s.bystander(), "new:1")
	s.ok(s.k.Compact(s.ctx, s.put("other", "")))
	s.settle()
	if victim.mishap.is(contextEnds, processDies) {
		require.Error(s.t, view.result("the view ends"))
		return
	}
	require.False(s.t, view.ended.Load(), "the view has ended")
	require.Contains(s.t, shown.Load(), "new:1")
	require.NotContains(s.t, shown.Load(), "old:1")
}

func (a *actor) leasingKV() client.KV {
	kv, end, err := leasing.NewKV(a.Client, "owners/", concurrency.WithTTL(int(a.ttl.Seconds())))
	require.NoError(a.s.t, err)
	a.s.t.Cleanup(end)
	return kv
}

// readsTheTruth compares two reads with the server's value. The second may come from memory.
func (s *story) readsTheTruth(kv client.KV) {
	s.t.Helper()
	want := s.get(s.k, "key").Kvs
	for range 2 {
		got, err := kv.Get(s.ctx, "key")
		require.NoError(s.t, err)
		require.Len(s.t, got.Kvs, len(want))
		for i := range want {
			require.Equal(s.t, string(want[i].Value), string(got.Kvs[i].Value))
		}
	}
}

// checkLeasingOwner: the owner of a key holds up no writer for ever, and then reads the new value.
func checkLeasingOwner(s *story, victim *actor) {
	s.put("key", "old")
	owner, writer := victim.leasingKV(), s.bystander().leasingKV()
	_ = victim.call(func(ctx context.Context) error { // the key may be owned after an error, too
		_, err := owner.Get(ctx, "key")
		return err
	})
	victim.strike()
	s.ok(writer.Put(s.within(time.Minute), "key", "new"))
	if victim.mishap != processDies {
		s.readsTheTruth(owner)
		s.ok(owner.Put(s.within(time.Minute), "key", "newer"))
	}
	s.readsTheTruth(writer)
}

// checkLeasingWriter: whatever becomes of a write, no client reads an old value after it.
func checkLeasingWriter(s *story, victim *actor) {
	s.put("key", "old")
	owner, writer := s.bystander().leasingKV(), victim.leasingKV()
	s.readsTheTruth(owner)
	victim.strike()
	err := victim.call(func(ctx context.Context) error {
		_, err := writer.Put(ctx, "key", "new")
		return err
	})
	if !victim.mishap.is(contextEnds, outcomeUnknown, processDies) {
		require.NoError(s.t, err)
		require.Equal(s.t, "new", string(s.get(s.k, "key").Kvs[0].Value))
	}
	s.readsTheTruth(owner)
	s.ok(owner.Put(s.within(time.Minute), "key", "newer"))
	s.readsTheTruth(owner)
}

// checkLeasingOfLeasedKey: no client reads a key after the end of its lease. The reader owns the
// key before it gets that lease.
func checkLeasingOfLeasedKey(s *story, victim *actor) {
	reader := s.bystander().leasingKV()
	s.readsTheTruth(reader)
	s.ok(reader.Put(s.ctx, "key", "value", client.WithLease(victim.session().Lease())))
	s.readsTheTruth(reader)
	victim.strike()
	s.settle()
	s.readsTheTruth(reader)
	s.ok(s.bystander().leasingKV().Put(s.within(time.Minute), "key", "new"))
	s.readsTheTruth(reader)
}
