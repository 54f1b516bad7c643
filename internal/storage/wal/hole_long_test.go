//go:build long

package wal

import (
	"math/rand/v2"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/cairn-kv/cairn/internal/storage/vfs/vfstest"
)

// A power failure hits commit indexes and a write whose values contain records. The log must open.
func TestPowerLossIsNoHole(t *testing.T) {
	var e encoder
	e.state(hard(1, 1, 8))
	e.state(hard(1, 1, 9))
	e.entry(entry(1, 10, ""))
	for seed := range uint64(500) {
		rng := rand.New(rand.NewPCG(seed, 0))
		fs := newFS(t)
		l := mustCreate(t, fs, smallSegments)
		require.NoError(t, l.Append(hard(1, 1, 0), run(1, 1, 3), true))
		for i := range rng.Uint64N(4) {
			require.NoError(t, l.Append(hard(1, 1, i+1), nil, false))
		}
		batch := run(1, 4, 7)
		for _, x := range batch {
			x.Data = []byte(strings.Repeat("x", rng.IntN(3*sectorSize)) + string(e.buf) + "end")
		}
		require.NoError(t, l.Append(hard(1, 1, 7), batch, false))
		_, err := Load(fs.Crash(seed, vfstest.Loss{KeepPercent: 70, TornPercent: 5}), "/m/wal")
		require.NoError(t, err, "seed %d", seed)
		require.NoError(t, l.Close())
	}
}
