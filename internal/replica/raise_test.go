package replica

import (
	"testing"
	"time"

	"github.com/stretchr/testify/require"
	"go.etcd.io/raft/v3/raftpb"

	"github.com/cairn-kv/cairn/internal/replica/node"
	"github.com/cairn-kv/cairn/internal/state/cluster"
	"github.com/cairn-kv/cairn/internal/state/machine"
	"github.com/cairn-kv/cairn/internal/storage/engine/mem"
	"github.com/cairn-kv/cairn/internal/wire"
)

// An etcd would skip the raise. The log still has its beginning if a start has found no mark.
func TestAnEmptyMemberGetsASnapshotInThePlaceOfARaise(t *testing.T) {
	entries, err := cluster.BootstrapEntries([]cluster.Member{{ID: 1}, {ID: 2}})
	require.NoError(t, err)
	raise := &wire.Command{ID: 1, Kind: wire.KindRange, Body: machine.RaiseRevision(1000)}
	entries = append(entries, &raftpb.Entry{Index: new(uint64(3)), Term: new(uint64(2)),
		Data: wire.AppendCommand(nil, raise)})
	m, err := machine.Open(machine.Config{}, mem.New())
	require.NoError(t, err)
	require.NoError(t, m.Apply(entries, &machine.Effects{}))
	r, err := New(Config{ID: 1, Entries: entries, View: m.View(),
		HardState: &raftpb.HardState{Term: new(uint64(2)), Commit: new(uint64(3))},
		Settings:  Settings{Raft: Raft{Tick: time.Second, ElectionTicks: 10}}})
	require.NoError(t, err)

	snapshots := 0
	for _, msg := range []*raftpb.Message{
		{Type: raftpb.MsgTimeoutNow.Enum(), Term: new(uint64(2))},
		{Type: raftpb.MsgVoteResp.Enum(), Term: new(uint64(3))},
		{Type: raftpb.MsgAppResp.Enum(), Term: new(uint64(3)), Index: new(uint64(3)),
			Reject: new(true)},
	} {
		msg.From, msg.To = new(uint64(2)), new(uint64(1))
		require.NoError(t, r.node.Receive(msg))
		for range 5 {
			var out node.Output
			r.node.Drain(0, &out)
			snapshots += len(out.Snapshots)
			if out.Append != nil {
				require.NoError(t, r.node.Appended(out.Append))
			}
		}
	}
	require.Equal(t, 1, snapshots)
}
