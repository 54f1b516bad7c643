package peer

import (
	"context"
	"io"
	"log/slog"
	"testing"

	"github.com/stretchr/testify/require"
	"go.etcd.io/raft/v3/raftpb"

	"github.com/cairn-kv/cairn/internal/peer/clustersecret"
	"github.com/cairn-kv/cairn/internal/state/cluster"
	"github.com/cairn-kv/cairn/internal/storage/snapshot"
	"github.com/cairn-kv/cairn/test/testtime"
)

func testKeys(tb testing.TB) *clustersecret.Keys {
	k, err := clustersecret.Open("", clustersecret.New().String(), slog.New(slog.DiscardHandler))
	require.NoError(tb, err)
	tb.Cleanup(k.Close)
	return k
}

// TestMembersWithASecret: members with the same secret exchange messages and snapshots. A member
// with another secret cannot connect to them, and they do not connect to it.
func TestMembersWithASecret(t *testing.T) {
	keys := testKeys(t)
	a, b, other := newKeyedMember(t, 1, keys, nil), newKeyedMember(t, 2, keys, nil),
		newKeyedMember(t, 3, testKeys(t), nil)
	connect(t, a, b)
	msgs := appMessages(1, 2, 3, 10, 1000)
	a.t.Send(msgs)
	b.await(len(msgs))
	a.t.SendSnapshot(snapshotTo(2), func(_ context.Context, w io.Writer, _ snapshot.Form) error {
		_, err := w.Write(make([]byte, 1<<20))
		return err
	}, 1<<20)
	b.await(len(msgs) + 1)
	c := NewClient(nil, keys, testtime.Patience)
	defer c.Close()
	_, members, err := c.Members(t.Context(), b.url)
	require.NoError(t, err)
	require.Empty(t, members)
	_, _, err = c.Members(t.Context(), other.url)
	require.ErrorContains(t, err, "another cluster secret")

	all := []cluster.Member{a.self(), b.self(), other.self()}
	a.t.SetPeers(all)
	other.t.SetPeers(all)
	a.t.Send([]*raftpb.Message{{Type: raftpb.MsgHeartbeat.Enum(), From: new(uint64(1)),
		To: new(uint64(3)), Term: new(uint64(1))}})
	testtime.Until(t, "an unreachable peer", a.locked(func() bool { return a.unreachable[3] > 0 }))
	_, active := a.t.ActiveSince(3)
	require.False(t, active)
	require.Empty(t, other.received())
}
