package replica

import (
	"io"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/cairn-kv/cairn/internal/state/cluster"
	"github.com/cairn-kv/cairn/internal/state/machine"
	"github.com/cairn-kv/cairn/internal/storage/engine/mem"
)

// A heal exchanges the database. The hash of a compaction of the former one must not be compared
// any more.
func TestHashOfAReplacedDatabaseIsForgotten(t *testing.T) {
	m, err := machine.Open(machine.Config{}, mem.New())
	require.NoError(t, err)
	r, err := New(Config{ID: 1, Tick: 1, ElectionTicks: 10, View: m.View()})
	require.NoError(t, err)
	r.Compacted(machine.KVHash{Hash: 7, Rev: 5})
	r.Replaced(0, m.View())
	require.Zero(t, r.newest)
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
		{[]Reply{leader, same}, verdict{complete: true, shared: true}},
		{[]Reply{leader, down}, verdict{shared: true}},
		{[]Reply{same, down}, verdict{}},
		{[]Reply{down, down}, verdict{}},
		{[]Reply{leader, down, down}, verdict{}},
		{[]Reply{other, down}, verdict{unclear: true}},
		{[]Reply{leader, other}, verdict{complete: true, shared: true, corrupt: []cluster.ID{3}}},
	} {
		require.Equal(t, c.want, r.judge(same.Hash, c.others))
	}
}
