package service

import (
	"context"
	"testing"
	"time"

	"github.com/stretchr/testify/require"
	"go.etcd.io/etcd/api/v3/v3rpc/rpctypes"

	"github.com/cairn-kv/cairn/client"
	"github.com/cairn-kv/cairn/internal/programs/rollout"
	"github.com/cairn-kv/cairn/internal/programs/roster"
	"github.com/cairn-kv/cairn/internal/wire/follow"
	"github.com/cairn-kv/cairn/test/fakekv"
	"github.com/cairn-kv/cairn/test/testtime"
)

func recordsOnAServer(t *testing.T) (*records, *fakekv.Server) {
	s := fakekv.Start(t)
	c, err := client.NewFromURL(s.Addr)
	require.NoError(t, err)
	d := newDriver(t.Context(),
		Config{Listing: &Listing{TTL: time.Minute}, CallTimeout: testtime.Patience})
	d.client, d.session, d.instance = c, d.ctx, rollout.New(rollout.Config{Service: true})
	t.Cleanup(func() {
		_ = c.Close() // it ends the renewals
		d.close()
	})
	prefix := roster.Prefix("web")
	return &records{d: d, prefix: prefix, key: prefix + "a:1", writing: make(chan struct{}, 1)}, s
}

func TestAWriteFailsIfAnotherOneHasComeFirst(t *testing.T) {
	r, s := recordsOnAServer(t)
	succeeds := func(w rollout.Write) bool {
		revision, err := r.put(t.Context(), w, client.NoLease)
		require.NoError(t, err)
		return revision != 0
	}
	seen := &roster.Roster{At: follow.Position{Revision: s.Rev()}}
	s.Set(r.prefix + "b:1=a failure")
	require.False(t, succeeds(rollout.Write{Seen: seen, State: &roster.State{}}),
		"a leader would complete the rollout")
	require.True(t, succeeds(rollout.Write{Seen: seen}))

	s.Set(roster.StateKey("web") + "=the end of the rollout")
	require.False(t, succeeds(rollout.Write{Seen: seen}), "a start would take old settings")
}

func TestAWriteThatTheClusterRefusesIsTold(t *testing.T) {
	r, s := recordsOnAServer(t)
	told := ""
	r.d.Say = func(_, text string) { told += text }
	s.SetHook(func(context.Context, string, any) error { return rpctypes.ErrGRPCNoSpace })
	r.d.instance.Step(time.Now(), rollout.StopAsked{}) // so that it does nothing further
	r.write(rollout.Write{})
	(<-r.d.inbox)()
	require.Contains(t, told, "of its state: etcdserver: mvcc: database space exceeded")
}

func TestAResultOfAnEndedSessionDoesNotCount(t *testing.T) {
	r, _ := recordsOnAServer(t)
	session, end := context.WithCancel(t.Context())
	go r.d.postIn(session, func() { t.Error("it may come from before a restore") })
	do := <-r.d.inbox
	end()
	do()
}
