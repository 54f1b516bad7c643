package replica

import (
	"testing"
	"time"

	"github.com/stretchr/testify/require"
	"go.etcd.io/etcd/api/v3/membershippb"
	"go.etcd.io/raft/v3/raftpb"
	"google.golang.org/protobuf/proto"

	"github.com/cairn-kv/cairn/internal/state/cluster"
	"github.com/cairn-kv/cairn/internal/state/machine"
	"github.com/cairn-kv/cairn/internal/storage/engine/mem"
	"github.com/cairn-kv/cairn/internal/wire"
)

// twoMembers returns the replica of member 1. Member 2 has never started.
func twoMembers(t *testing.T) *Replica {
	members := []cluster.Member{{ID: 1, Name: "a"}, {ID: 2}}
	entries, err := cluster.BootstrapEntries(members)
	require.NoError(t, err)
	m, err := machine.Open(machine.Config{}, mem.New())
	require.NoError(t, err)
	require.NoError(t, m.Apply(entries, &machine.Effects{}))
	r, err := New(Config{ID: 1, Entries: entries, View: m.View(),
		HardState: &raftpb.HardState{Term: new(uint64(1)), Vote: new(uint64(0)),
			Commit: new(uint64(2))},
		Settings: Settings{Raft: Raft{Tick: time.Second, ElectionTicks: 10}}})
	require.NoError(t, err)
	return r
}

// An etcd that has just joined has no name in the list of members yet.
func TestEtcdWithoutAName(t *testing.T) {
	r := twoMembers(t)
	require.True(t, r.roster().OnlyCairns(), "the other member has never started")
	r.Peers([]PeerState{{ID: 2, Etcd: true}})
	require.False(t, r.roster().OnlyCairns())
	r.Peers([]PeerState{{ID: 2, Cairn: true}})
	require.True(t, r.roster().OnlyCairns())
}

// An etcd learns of the next leader with a heartbeat. Until then, it sends writes to the old one.
func TestALeaderThatStopsWaitsOnlyForAnEtcd(t *testing.T) {
	s := Settings{Raft: Raft{Tick: time.Second}}
	require.Zero(t, s.Linger(Abilities{}))
	require.Equal(t, 2*s.Tick, s.Linger(Abilities{Etcd: 1}))
}

// After a downgrade to 3.6, an etcd 3.6 must not get the entry that has set the version 3.7: it
// would stop there. The entry of a version that is still being set goes to everybody.
func TestEtcdGetsNoHigherVersion(t *testing.T) {
	m, err := machine.Open(machine.Config{}, mem.New())
	require.NoError(t, err)
	var entries []*raftpb.Entry
	for i, version := range []string{"3.7.0", "3.6.0", "3.7.0"} {
		c, err := wire.MessageCommand(1, wire.KindClusterVersionSet,
			&membershippb.ClusterVersionSetRequest{Ver: version})
		require.NoError(t, err)
		entries = append(entries, &raftpb.Entry{Index: new(uint64(i + 1)), Term: new(uint64(1)),
			Data: wire.AppendCommand(nil, c)})
	}
	require.NoError(t, m.Apply(entries[:2], &machine.Effects{}))
	for want, tail := range [][]*raftpb.Entry{entries[1:], entries} {
		msg := &raftpb.Message{Entries: tail, Commit: new(uint64(3))}
		committed, open := unreadable(msg, m.View())
		require.EqualValues(t, want, committed)
		require.False(t, open)
	}
}

func TestVersionRisesOnRequestOnly(t *testing.T) {
	for _, c := range []struct{ now, riseTo, lowest, want string }{
		{"", "", "3.7.0", "3.7.0"},
		{"", "", "", "3.0.0"},
		{"3.0.0", "", "3.7.0", "3.7.0"},
		{"3.4.0", "", "3.7.0", "3.5.0"},
		{"3.5.0", "", "3.7.0", ""},
		{"3.6.0", "", "3.7.0", ""},
		{"3.5.0", "3.7.0", "3.7.0", "3.7.0"},
		{"3.5.0", "3.6.0", "3.7.0", "3.6.0"},
		{"3.6.0", "3.7.0", "3.6.0", "3.6.0"},
		{"3.6.0", "3.7.0", "3.5.0", "3.6.0"},
		{"3.6.0", "3.7.0", "", ""},
	} {
		got := nextVersion(c.now, machine.Downgrade{RiseTo: c.riseTo}, c.lowest, c.lowest != "")
		require.Equal(t, c.want, got, "%+v", c)
	}
}

// A request that stayed would raise the version as soon as the last etcd leaves.
func TestRequestToRiseEnds(t *testing.T) {
	m, err := machine.Open(machine.Config{}, mem.New())
	require.NoError(t, err)
	apply := func(c *wire.Command, err error) string {
		require.NoError(t, err)
		require.NoError(t, m.Apply([]*raftpb.Entry{{Index: new(m.Applied() + 1),
			Data: wire.AppendCommand(nil, c)}}, &machine.Effects{}))
		return m.View().Downgrade.RiseTo
	}
	set := func(version string) string {
		return apply(wire.MessageCommand(1, wire.KindClusterVersionSet,
			&membershippb.ClusterVersionSetRequest{Ver: version}))
	}
	set("3.7.0")
	apply(wire.MessageCommand(1, wire.KindDowngradeInfoSet,
		&membershippb.DowngradeInfoSetRequest{Ver: "3.7.0"}))
	require.Equal(t, "3.7.0", set("3.6.0"), "the late entry of a canceled downgrade")
	require.Empty(t, set("3.6.0"))
}

// The leader cannot answer the request while the etcd is down, and an etcd that leads never does.
func TestRequestToRiseEndsWithARemoval(t *testing.T) {
	m, err := machine.Open(machine.Config{}, mem.New())
	require.NoError(t, err)
	entries, err := cluster.BootstrapEntries([]cluster.Member{{ID: 1}, {ID: 2}})
	require.NoError(t, err)
	cancel, err := wire.MessageCommand(1, wire.KindDowngradeInfoSet,
		&membershippb.DowngradeInfoSetRequest{Ver: "3.7.0"})
	require.NoError(t, err)
	require.NoError(t, m.Apply(append(entries, &raftpb.Entry{Index: new(uint64(3)),
		Data: wire.AppendCommand(nil, cancel)}), &machine.Effects{}))
	require.Equal(t, machine.Downgrade{RiseTo: "3.7.0"}, m.View().Downgrade)

	removal, err := proto.Marshal(&raftpb.ConfChange{Type: raftpb.ConfChangeRemoveNode.Enum(),
		NodeId: new(uint64(2))})
	require.NoError(t, err)
	require.NoError(t, m.Apply([]*raftpb.Entry{{Index: new(uint64(4)),
		Type: raftpb.EntryConfChange.Enum(), Data: removal}}, &machine.Effects{}))
	require.Zero(t, m.View().Downgrade)
}
