//go:build long

package host

import (
	"slices"
	"testing"

	"github.com/stretchr/testify/require"
	"golang.org/x/sync/errgroup"

	"github.com/cairn-kv/cairn/internal/wire"
)

// Together, these calls have more leases than the replica takes.
func TestManyRenewalsShareCommits(t *testing.T) {
	inCluster(t, "a b c", func(t *testing.T, _ *lan, hs []*Host) {
		grantLease(t, hs[0], 7, 60)
		ids, before := slices.Repeat([]int64{7}, wire.MaxRenewals), hs[0].Committed()
		var calls errgroup.Group
		for range 120 {
			calls.Go(func() error {
				_, err := hs[0].Renew(t.Context(), ids)
				return err
			})
		}
		require.NoError(t, calls.Wait())
		require.LessOrEqual(t, hs[0].Committed()-before, uint64(120))
	})
}
