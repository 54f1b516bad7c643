package host

import (
	"testing"
	"testing/synctest"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/cairn-kv/cairn/internal/state/machine"
	"github.com/cairn-kv/cairn/internal/storage/vfs/vfstest"
	"github.com/cairn-kv/cairn/internal/wire"
)

// The first window has room for four of these writes. With it, they would need 100 syncs.
func TestASlowDiskGetsLargeBatches(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		const syncTime = 50 * time.Millisecond
		r := newRig(t)
		defer func() { require.NoError(t, r.h.Stop()) }()
		r.fs.Add(vfstest.Rule{Op: vfstest.OpSync, Path: "wal", Delay: syncTime})
		for range 3 {
			require.NoError(t, r.put("k", "v"))
		}
		began, all := time.Now(), make([]machine.Pending, 400)
		for i := range all {
			p, err := r.h.Submit(t.Context(), machine.Request{Kind: wire.KindRange, Work: 1 << 16})
			require.NoError(t, err)
			all[i] = p
		}
		for _, p := range all {
			_, err := p.Wait()
			require.NoError(t, err)
		}
		require.Less(t, time.Since(began), 40*syncTime)
	})
}
