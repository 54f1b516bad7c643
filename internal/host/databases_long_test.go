//go:build long

package host

import (
	"fmt"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/cairn-kv/cairn/internal/storage/wal"
)

// The copy takes so long that neither the memory nor a start needs the entries after it.
func TestAHealUnderSteadyWrites(t *testing.T) {
	withData(t, func(t *testing.T, _ *lan, hs []*Host) {
		h, first := hs[1], hs[0].View().Applied
		useStores(h, slowImages{images{hs[0]}, func() {
			for i := range 7000 {
				putKey(t, hs[0], fmt.Sprintf("%400d", i))
			}
			time.Sleep(time.Minute)
		}})
		require.NoError(t, h.Heal(t.Context(), presentImage(hs[0])))
		require.Equal(t, 7001, h.KV().Keys())
		time.Sleep(5 * time.Second)
		_, err := h.log.wal.Term(first)
		require.ErrorIs(t, err, wal.ErrGone, "after the heal, the member deletes the old log")
	})
}
