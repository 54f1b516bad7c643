//go:build long

package replica

import (
	"slices"
	"testing"

	"github.com/stretchr/testify/require"
	"go.etcd.io/raft/v3/raftpb"

	"github.com/cairn-kv/cairn/internal/wire"
)

// A leader keeps a proposal for which it has no room. A later, smaller one does not overtake it.
func TestKeptProposalsStayInOrder(t *testing.T) {
	n, p := leader(t), NewProposals()
	require.NoError(t, n.Propose([][]byte{make([]byte, 255<<20)}))
	var want []string
	for i, size := range []int{2 << 20, 1} {
		c := wire.AppendCommand(nil, &wire.Command{Kind: wire.KindPut, Body: make([]byte, size)})
		want = append(want, string(c))
		require.NoError(t, p.Receive(n, &raftpb.Message{Type: raftpb.MsgProp.Enum(),
			From: new(uint64(2)), Index: new(uint64(i + 1)), Entries: []*raftpb.Entry{{Data: c}}}))
	}
	require.Len(t, drain(t, n), 1)
	require.Empty(t, p.Propose(n, Route{}, nil))
	require.True(t, slices.Equal(want, drain(t, n)))
}
