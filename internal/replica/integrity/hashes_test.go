package integrity

import (
	"io"
	"testing"
	"time"

	"github.com/stretchr/testify/require"
	pb "go.etcd.io/etcd/api/v3/etcdserverpb"

	"github.com/cairn-kv/cairn/internal/replica/node"
	"github.com/cairn-kv/cairn/internal/replica/poll"
	"github.com/cairn-kv/cairn/internal/replica/roster"
	"github.com/cairn-kv/cairn/internal/state/cluster"
	"github.com/cairn-kv/cairn/internal/state/machine"
	"github.com/cairn-kv/cairn/internal/storage/engine/mem"
)

// checker returns that of member 1, which knows member 2 as the leader.
func checker(t *testing.T, cfg Config) *Checker {
	m, err := machine.Open(machine.Config{}, mem.New())
	require.NoError(t, err)
	n, err := node.New(node.Config{ID: 1, Settings: node.Settings{Tick: 1, ElectionTicks: 10},
		ConfState: m.View().Cluster.ConfState()})
	require.NoError(t, err)
	cfg.ID = 1
	me := Self{Roster: roster.Roster{ID: 1, View: m.View(), Node: n}, Leader: 2, Open: true}
	return NewChecker(cfg, Member{Self: func() Self { return me }, Polls: new(poll.Polls)})
}

func TestLongComparisonsDoNotFollowEachOther(t *testing.T) {
	c := checker(t, Config{CheckEvery: time.Hour})
	for _, compare := range []func(time.Duration){c.CompareAtStart, c.comparePresent} {
		compare(time.Hour)
		c.Polls.Replied(2*time.Hour, poll.Reply{Question: c.Polls.Unsent(nil)[0], Err: io.EOF})
		compare(2*time.Hour + time.Minute)
		require.Empty(t, c.Polls.Unsent(nil))
		compare(6 * time.Hour)
		require.Len(t, c.Polls.Unsent(nil), 1)
	}
}

// A comparison after a start is repeated until it is complete or shared. Each try reads all data of
// all members, so it must not wait for a member that is down.
func TestVerdict(t *testing.T) {
	same, down := poll.Reply{Hash: machine.KVHash{Hash: 7}}, poll.Reply{Err: io.EOF}
	other := poll.Reply{Question: poll.Question{To: 3}, Hash: machine.KVHash{Hash: 8}}
	leader := poll.Reply{Question: poll.Question{To: 2}, Hash: same.Hash}
	r, me := besideEtcd(t, Config{})
	me.Peers, same.To = nil, 3
	for _, c := range []struct {
		others []poll.Reply
		want   verdict
	}{
		{[]poll.Reply{leader, same}, verdict{complete: true, shared: true, confirmed: true}},
		{[]poll.Reply{leader, down}, verdict{shared: true, confirmed: true}},
		{[]poll.Reply{same, down}, verdict{confirmed: true}},
		{[]poll.Reply{down, down}, verdict{}},
		{[]poll.Reply{leader, down, down}, verdict{confirmed: true}},
		{[]poll.Reply{other, down}, verdict{unclear: true}},
		{[]poll.Reply{leader, other}, verdict{complete: true, shared: true, confirmed: true,
			corrupt: []cluster.ID{3}}},
	} {
		got := r.judge(same.Hash, c.others)
		require.Equal(t, got.complete, got.missed == nil)
		got.missed = nil
		require.Equal(t, c.want, got)
	}
}

func TestHashFromBeforeAHealAccusesNobody(t *testing.T) {
	c := checker(t, Config{})
	compare := func(meanwhile func()) (v verdict) {
		c.ask(0, poll.Question{Kind: poll.AskHash}, []cluster.ID{4, 3},
			func(_ time.Duration, all []poll.Reply) { v = c.judge(machine.KVHash{}, all) })
		asked := c.Polls.Unsent(nil)
		c.Polls.Replied(0, poll.Reply{Question: asked[1], Hash: machine.KVHash{Hash: 8}})
		meanwhile()
		c.Polls.Replied(0, poll.Reply{Question: asked[0]})
		return v
	}
	require.Equal(t, verdict{missed: []cluster.ID{3}}, compare(func() {
		c.AlarmsChanged([]machine.Alarm{{Member: 3, Type: pb.AlarmType_CORRUPT}}, nil)
	}))
	require.Equal(t, []cluster.ID{3}, compare(func() {}).corrupt, "a later comparison counts")
	require.Equal(t, verdict{missed: []cluster.ID{4, 3}}, compare(func() { c.Replaced(false) }),
		"the own hash is old")
}

// A database that lacks the last writes has the right hash at the revision of its start.
func TestAHashAtTheRevisionOfTheStartProvesNothingUnderWrites(t *testing.T) {
	for written, want := range map[bool]error{false: ErrNotCompared, true: nil} {
		replies := []poll.Reply{{Newest: poll.Higher}}
		revisionFacts{written: written}.weigh(replies)
		require.Equal(t, poll.Reply{Err: want}, replies[0])
	}
}
