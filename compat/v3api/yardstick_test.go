package v3api

import (
	"fmt"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/cairn-kv/cairn/compat/process"
)

// Most users come from these versions.
func TestRandomRequestsAgainst35And36(t *testing.T) {
	process.NeedMatrix(t)
	for version, y := range yardsticks {
		etcd, err := process.BuildEtcd(t.TempDir(), version)
		require.NoError(t, err)
		for seed := *seeds; seed < *seeds+uint64(*runs); seed++ {
			t.Run(fmt.Sprintf("%s/seed=%d", version, seed), func(t *testing.T) {
				t.Parallel()
				r, err := newRun(seed, start(t, etcd), start(t, cairnProgram), y.settings,
					differencesBefore37)
				require.NoError(t, err)
				r.forget, r.crashEvery = y.forget, *crash
				compareRun(t, r, *ops)
			})
		}
	}
}
