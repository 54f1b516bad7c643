//go:build long

package replica

import (
	"strings"
	"testing"

	"github.com/stretchr/testify/require"
	"go.etcd.io/etcd/api/v3/membershippb"
	"go.etcd.io/raft/v3/raftpb"

	"github.com/cairn-kv/cairn/internal/state/machine"
	"github.com/cairn-kv/cairn/internal/storage/engine/mem"
	"github.com/cairn-kv/cairn/internal/wire"
	"github.com/cairn-kv/cairn/internal/wire/v2store"
)

func TestOnlyAnEtcdGetsV2KeysInTheMessage(t *testing.T) {
	version, err := wire.MessageCommand(1, wire.KindClusterVersionSet,
		&membershippb.ClusterVersionSetRequest{Ver: "3.5.0"})
	require.NoError(t, err)
	for want, q := range map[error]wire.V2Request{
		nil:                {Path: "/1/key"},
		v2store.ErrTooDeep: {Path: "/1/key" + strings.Repeat("/a", 5000)},
		errStoreTooLarge:   {Path: "/1/key", Val: strings.Repeat("<", maxStore/len(`\u003c`))},
	} {
		m, err := machine.Open(machine.Config{}, mem.New())
		require.NoError(t, err)
		q.Method = wire.V2Put
		put := &wire.Command{ID: 2, Kind: wire.KindV2, Body: q.Append(nil)}
		for _, c := range []*wire.Command{version, put} {
			require.NoError(t, m.Apply([]*raftpb.Entry{{Index: new(m.Applied() + 1),
				Data: wire.AppendCommand(nil, c)}}, &machine.Effects{}))
		}
		hasKey := func(toCairn bool, want error) bool {
			msg, err := SnapshotMessage(&raftpb.Message{}, m.View(), toCairn)
			require.Equal(t, want, err)
			return strings.Contains(string(msg.GetSnapshot().GetData()), "/1/key")
		}
		require.False(t, hasKey(true, nil))
		require.Equal(t, want == nil, hasKey(false, want))
	}
}
