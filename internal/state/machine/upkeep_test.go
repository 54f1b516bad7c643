package machine

import (
	"fmt"
	"testing"

	"github.com/stretchr/testify/require"
	pb "go.etcd.io/etcd/api/v3/etcdserverpb"
	"go.etcd.io/raft/v3/raftpb"
	"google.golang.org/protobuf/proto"

	"github.com/cairn-kv/cairn/internal/state/mvcc"
	"github.com/cairn-kv/cairn/internal/storage/engine/mem"
	"github.com/cairn-kv/cairn/internal/wire"
)

// applyOne applies a command as the next entry.
func applyOne(t *testing.T, m *Machine, k wire.Kind, msg proto.Message) {
	index := m.Applied() + 1
	c := wire.Command{ID: index, Kind: k, Body: mustMarshal(t, msg)}
	e := &raftpb.Entry{Index: &index, Term: new(uint64(1)), Data: wire.AppendCommand(nil, &c)}
	require.NoError(t, m.Apply([]*raftpb.Entry{e}, &Effects{}))
}

// The tombstones of a large deletion need memory. IndexStep evicts other values for them, also if
// no write follows.
func TestIndexStepsReturnToTheBudget(t *testing.T) {
	const budget = 2 << 20
	m, err := Open(Config{Keyspace: mvcc.Options{Memory: budget}}, mem.New())
	require.NoError(t, err)
	used := func() int64 {
		memory := m.View().KV.Memory()
		return memory.Index + memory.Values
	}
	for i := range 12_000 {
		applyOne(t, m, wire.KindPut, &pb.PutRequest{Key: fmt.Appendf(nil, "%05d", i),
			Value: make([]byte, 256)})
	}
	applyOne(t, m, wire.KindDeleteRange,
		&pb.DeleteRangeRequest{Key: []byte("0"), RangeEnd: []byte("05")})
	require.Greater(t, used(), int64(budget))
	for steps := 0; m.IndexDue(false); steps++ {
		require.Less(t, steps, 1000)
		_, err := m.IndexStep(100, false)
		require.NoError(t, err)
	}
	require.LessOrEqual(t, used(), int64(budget))
}

// A large deletion leaves its keys attached to their leases for a while. No answer shows that.
func TestLargeDeletionOfLeasedKeys(t *testing.T) {
	m, err := Open(Config{Keyspace: mvcc.Options{LargeDeletion: 100}}, mem.New())
	require.NoError(t, err)
	put := func(key string, lease int64) {
		applyOne(t, m, wire.KindPut, &pb.PutRequest{Key: []byte(key), Lease: lease})
	}
	fill := func() {
		applyOne(t, m, wire.KindLeaseGrant, &pb.LeaseGrantRequest{ID: 1, TTL: 9})
		for i := range 2000 {
			put(fmt.Sprintf("%04d", i), 1)
		}
	}
	fill()
	applyOne(t, m, wire.KindLeaseGrant, &pb.LeaseGrantRequest{ID: 2, TTL: 9})
	before := m.View()
	applyOne(t, m, wire.KindDeleteRange,
		&pb.DeleteRangeRequest{Key: []byte("0001"), RangeEnd: []byte("2")})
	require.Greater(t, len(m.leases.Peek().Keys(1)), 1900, "the deletion has visited its keys")
	require.Equal(t, []string{"0000"}, m.View().Leases.Keys(1))
	require.Len(t, before.Leases.Keys(1), 2000)

	put("0500", 0)
	put("1000", 1)
	put("1500", 2)
	require.Equal(t, []string{"0000", "1000"}, m.View().Leases.Keys(1))
	applyOne(t, m, wire.KindLeaseRevoke, &pb.LeaseRevokeRequest{ID: 1})
	require.Equal(t, 2, m.View().KV.Keys())
	require.Equal(t, []string{"1500"}, m.View().Leases.Keys(2))

	fill() // the same ID again
	put("0700x", 2)
	applyOne(t, m, wire.KindLeaseRevoke, &pb.LeaseRevokeRequest{ID: 1})
	require.Greater(t, len(m.leases.Peek().Keys(1)), 1500, "the revoke has visited its keys")
	require.Equal(t, 1, m.View().KV.Keys())
	for m.IndexDue(false) {
		_, err := m.IndexStep(100, false)
		require.NoError(t, err)
	}
	require.Empty(t, m.leases.Peek().Keys(1))
	require.Equal(t, []string{"0700x"}, m.View().Leases.Keys(2))
}
