package integrity

import (
	"fmt"
	"testing"
	"time"

	"github.com/stretchr/testify/require"
	pb "go.etcd.io/etcd/api/v3/etcdserverpb"
	"go.etcd.io/raft/v3/raftpb"
	"google.golang.org/protobuf/proto"

	"github.com/cairn-kv/cairn/internal/replica/poll"
	"github.com/cairn-kv/cairn/internal/replica/roster"
	"github.com/cairn-kv/cairn/internal/state/cluster"
	"github.com/cairn-kv/cairn/internal/state/machine"
	"github.com/cairn-kv/cairn/internal/storage/engine"
	"github.com/cairn-kv/cairn/internal/storage/engine/mem"
	"github.com/cairn-kv/cairn/internal/wire"
)

// withLearner returns the state of a cluster of the members 1 to 3. Its log may name an etcd.
func withLearner(t *testing.T, learner uint64, besideEtcd bool) *machine.View {
	m, err := machine.Open(machine.Config{MaxLearners: 1}, mem.New())
	require.NoError(t, err)
	for _, id := range []uint64{2, 3, 1} {
		change := raftpb.ConfChangeAddNode
		if id == learner {
			change = raftpb.ConfChangeAddLearnerNode
		}
		data, err := proto.Marshal(&raftpb.ConfChange{Type: change.Enum(), NodeId: new(id),
			Context: fmt.Appendf(nil,
				`{"id":%d,"name":"m%[1]d","peerURLs":["http://m%[1]d:1"],"isLearner":%t}`, id,
				id == learner)})
		require.NoError(t, err)
		require.NoError(t, m.Replay([]*raftpb.Entry{{Type: raftpb.EntryConfChange.Enum(),
			Index: new(m.Applied() + 1), Term: new(uint64(1)), Data: data}}))
	}
	compact(t, m)
	v := *m.View()
	v.BesideEtcd = besideEtcd
	return &v
}

// compact makes the first compaction of an empty machine, at revision 1.
func compact(t *testing.T, m *machine.Machine) {
	c := wire.Command{ID: 1, Kind: wire.KindCompaction, Body: wire.AppendUint(nil, 1, 1)}
	require.NoError(t, m.Replay([]*raftpb.Entry{{Index: new(m.Applied() + 1), Term: new(uint64(1)),
		Data: wire.AppendCommand(nil, &c)}}))
	require.NoError(t, m.PrepareCompaction(func(v engine.View) engine.View { return v })())
	_, done, err := m.CompactStep(10)
	require.NoError(t, err)
	require.True(t, done)
}

func TestWhoMayRaiseTheAlarm(t *testing.T) {
	cairn, etcd := roster.Peer{ID: 2, Cairn: true}, roster.Peer{ID: 3, Etcd: true}
	for name, c := range map[string]struct {
		learner uint64
		noted   bool
		peers   []roster.Peer
		want    bool
	}{
		"a voter beside etcd":           {0, true, []roster.Peer{cairn, etcd}, false},
		"a voter before the note":       {0, false, []roster.Peer{cairn, etcd}, false},
		"a voter after the last etcd":   {0, true, []roster.Peer{cairn, {ID: 3, Cairn: true}}, true},
		"a voter, and etcd is down":     {0, true, []roster.Peer{cairn, {ID: 3}}, false},
		"a learner among cairns":        {1, false, []roster.Peer{cairn, {ID: 3}}, true},
		"a learner beside etcd":         {1, true, []roster.Peer{cairn, etcd}, false},
		"a learner, and etcd is down":   {1, true, []roster.Peer{cairn, {ID: 3}}, false},
		"a learner that knows no voter": {1, false, []roster.Peer{{ID: 2}, {ID: 3}}, false},
	} {
		r := roster.Roster{ID: 1, View: withLearner(t, c.learner, c.noted), Peers: c.peers}
		require.Equal(t, c.want, !r.SparesEtcd(), name)
	}
}

func TestAGuestThatDiffersRaisesTheAlarmOnlyAmongCairns(t *testing.T) {
	c := checker(t, Config{})
	me := c.Self()
	me.View = withLearner(t, 1, true)
	var alarms []uint64
	c.Self, c.Report = func() Self { return me }, func(any) {}
	c.Propose = func(_ uint64, a *pb.AlarmRequest) { alarms = append(alarms, a.MemberID) }
	compare := func(now time.Duration) (asked int) {
		c.CompareAtStart(now)
		for _, q := range c.Polls.Unsent(nil) {
			asked++
			hash := machine.KVHash{Hash: uint32(q.To / 2), CompactRev: q.CompactRev}
			c.Polls.Replied(now, poll.Reply{Question: q, Hash: hash})
		}
		return asked
	}
	require.Equal(t, 3, compare(0))
	require.True(t, c.Differs())
	require.Zero(t, compare(time.Hour), "the voters would read all their data again")
	require.Empty(t, alarms)
	me.View = withLearner(t, 0, true)
	require.Zero(t, compare(time.Hour), "a promotion changes nothing")
	require.True(t, c.Differs())
	me.View = withLearner(t, 0, false)
	require.Equal(t, 3, compare(2*time.Hour))
	require.Equal(t, []uint64{1}, alarms)
}

func TestAVoterDoesNotCompareAGuest(t *testing.T) {
	for besideEtcd, want := range map[bool][]cluster.ID{false: {1, 2, 3}, true: {1, 2}} {
		c := checker(t, Config{})
		me := c.Self()
		me.View = withLearner(t, 3, besideEtcd)
		c.Self = func() Self { return me }
		c.CompareAtStart(0)
		var asked []cluster.ID
		for _, q := range c.Polls.Unsent(nil) {
			asked = append(asked, q.To)
		}
		require.Equal(t, want, asked)
	}
}
