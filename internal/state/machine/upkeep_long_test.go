//go:build long

package machine

import (
	"fmt"
	"testing"

	"github.com/stretchr/testify/require"
	pb "go.etcd.io/etcd/api/v3/etcdserverpb"

	"github.com/cairn-kv/cairn/internal/state/mvcc"
	"github.com/cairn-kv/cairn/internal/storage/engine/mem"
	"github.com/cairn-kv/cairn/internal/wire"
)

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
