package machine

import (
	"context"
	"fmt"
	"math/rand/v2"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"
	pb "go.etcd.io/etcd/api/v3/etcdserverpb"

	"github.com/cairn-kv/cairn/internal/storage/engine"
	"github.com/cairn-kv/cairn/internal/storage/engine/mem"
	"github.com/cairn-kv/cairn/internal/wire"
)

// tallyTaker is an engine that keeps the last tally.
type tallyTaker struct {
	engine.Engine
	tally *engine.Tally
}

func (e *tallyTaker) Weigh(context.Context) error { return nil }
func (e *tallyTaker) UseTally(t *engine.Tally)    { e.tally = t }

func TestACompactionCountsWhatItLeaves(t *testing.T) {
	eng := &tallyTaker{Engine: mem.New()}
	m, err := Open(Config{}, eng)
	require.NoError(t, err)
	rnd := rand.New(rand.NewPCG(1, 2))
	for round := range 40 {
		for range 30 {
			key := fmt.Appendf(nil, "k%d", rnd.IntN(12))
			value := []byte(strings.Repeat("v", rnd.IntN(100)))
			applyOne(t, m, wire.KindPut, &pb.PutRequest{Key: key, Value: value})
			if rnd.IntN(2) == 0 {
				applyOne(t, m, wire.KindDeleteRange, &pb.DeleteRangeRequest{Key: key})
			}
		}
		rev := m.View().KV.Rev() - rnd.Int64N(10)
		applyOne(t, m, wire.KindCompaction, &pb.CompactionRequest{Revision: rev})
		if round%10 == 9 {
			compactAll(t, m)
			require.Nil(t, eng.tally, "without a hash, the tally of the last round is outdated")
			continue
		}
		prepare(t, m)
		compactAll(t, m)
		var left engine.Tally
		above := wire.AppendRevKey(nil, wire.Rev{Main: rev + 1}, false)
		require.NoError(t, eng.Scan(engine.Key, nil, above, func(key, value []byte) bool {
			left.Add(key, value, true)
			return true
		}))
		require.Equal(t, &left, eng.tally, "round %d", round)
	}
}
