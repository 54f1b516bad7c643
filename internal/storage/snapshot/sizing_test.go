package snapshot

import (
	"encoding/binary"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/cairn-kv/cairn/internal/storage/engine"
	"github.com/cairn-kv/cairn/internal/storage/engine/mem"
)

func TestEstimateSizeIsNearThePlan(t *testing.T) {
	for _, value := range []int{30, 1000, 2100, 4070, 10_000} {
		eng, pairs := mem.New(), 2<<20/value
		b := eng.NewBatch()
		for i := range pairs {
			b.Set(engine.Key, binary.BigEndian.AppendUint64(nil, uint64(i)), make([]byte, value))
		}
		require.NoError(t, eng.Commit(b))
		v := eng.View()
		image, err := Plan(t.Context(), v, Options{})
		require.NoError(t, err)
		v.Release()
		require.InEpsilon(t, image.Size(), EstimateSize(int64(pairs), int64(pairs*(8+value))), 0.03,
			"values of %d bytes", value)
	}
}
