package replica

import (
	"io"
	"testing"
	"time"

	"github.com/stretchr/testify/require"
	pb "go.etcd.io/etcd/api/v3/etcdserverpb"

	"github.com/cairn-kv/cairn/internal/state/cluster"
	"github.com/cairn-kv/cairn/internal/state/machine"
	"github.com/cairn-kv/cairn/internal/storage/engine/mem"
)

// A heal exchanges the database. The hash of a compaction of the former one must not be compared
// any more.
func TestHashOfAReplacedDatabaseIsForgotten(t *testing.T) {
	m, err := machine.Open(machine.Config{}, mem.New())
	require.NoError(t, err)
	r, err := New(Config{ID: 1, View: m.View(),
		Settings: Settings{Raft: Raft{Tick: 1, ElectionTicks: 10}}})
	require.NoError(t, err)
	r.Compacted(machine.KVHash{Hash: 7, Rev: 5})
	r.Replaced(0, m.View())
	require.Zero(t, r.newest)
}

func TestLongComparisonsDoNotFollowEachOther(t *testing.T) {
	m, err := machine.Open(machine.Config{}, mem.New())
	require.NoError(t, err)
	r, err := New(Config{ID: 1, View: m.View(),
		Settings: Settings{Raft: Raft{Tick: 1, ElectionTicks: 10}, CheckEvery: time.Hour}})
	require.NoError(t, err)
	r.open, r.members.alone = true, false
	for _, compare := range []func(time.Duration){r.compareAtStart, r.comparePresent} {
		r.pending.Ask = nil
		compare(time.Hour)
		r.Replied(2*time.Hour, Reply{Question: r.pending.Ask[0], Err: io.EOF})
		compare(2*time.Hour + time.Minute)
		require.Len(t, r.pending.Ask, 1)
		compare(6 * time.Hour)
		require.Len(t, r.pending.Ask, 2)
	}
}

// A comparison after a start is repeated until it is complete or shared. Each try reads all data of
// all members, so it must not wait for a member that is down.
func TestVerdict(t *testing.T) {
	same, down := Reply{Hash: machine.KVHash{Hash: 7}}, Reply{Err: io.EOF}
	other := Reply{Question: Question{To: 3}, Hash: machine.KVHash{Hash: 8}}
	leader := Reply{Question: Question{To: 2}, Hash: same.Hash}
	r := new(Replica)
	r.leader = leader.To
	for _, c := range []struct {
		others []Reply
		want   verdict
	}{
		{[]Reply{leader, same}, verdict{complete: true, shared: true, matched: true}},
		{[]Reply{leader, down}, verdict{shared: true, matched: true}},
		{[]Reply{same, down}, verdict{matched: true}},
		{[]Reply{down, down}, verdict{}},
		{[]Reply{leader, down, down}, verdict{matched: true}},
		{[]Reply{other, down}, verdict{unclear: true}},
		{[]Reply{leader, other}, verdict{complete: true, shared: true, matched: true,
			corrupt: []cluster.ID{3}}},
	} {
		require.Equal(t, c.want, r.judge(same.Hash, c.others))
	}
}

func TestHashFromBeforeAHealAccusesNobody(t *testing.T) {
	m, err := machine.Open(machine.Config{}, mem.New())
	require.NoError(t, err)
	alarmed := *m.View()
	alarmed.Alarms = []machine.Alarm{{Member: 3, Type: pb.AlarmType_CORRUPT}}
	r, err := New(Config{ID: 1, View: &alarmed,
		Settings: Settings{Raft: Raft{Tick: 1, ElectionTicks: 10}}})
	require.NoError(t, err)
	compare := func(meanwhile func(*machine.View)) (v verdict) {
		r.pending.Ask = nil
		r.ask(0, Question{Kind: AskHash}, []cluster.ID{2, 3}, func(_ time.Duration, all []Reply) {
			v = r.judge(machine.KVHash{}, all)
		})
		r.Replied(0, Reply{Question: r.pending.Ask[1], Hash: machine.KVHash{Hash: 8}})
		meanwhile(m.View())
		r.Replied(0, Reply{Question: r.pending.Ask[0]})
		return v
	}
	require.Equal(t, verdict{matched: true}, compare(r.setView))
	require.Equal(t, []cluster.ID{3}, compare(r.setView).corrupt, "a later comparison counts")
	require.Zero(t, compare(func(v *machine.View) { r.Replaced(0, v) }), "the own hash is old")
}
