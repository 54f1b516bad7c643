package host

import (
	"testing"
	"testing/synctest"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/cairn-kv/cairn/internal/state/machine"
	"github.com/cairn-kv/cairn/internal/storage/engine/mem"
)

func TestEachReplacedDatabaseIsRemoved(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		r := newRig(t)
		defer func() { _ = r.h.Stop() }()
		useStores(r.h, images{})
		for i := range 2 {
			e := slowToClose{mem.New(), make(chan struct{}), make(chan struct{})}
			close(e.gate)
			mc, err := machine.Open(machine.Config{}, e)
			require.NoError(t, err)
			r.h.retired.add(mc, r.h.now())
			select {
			case <-e.closing:
			case <-time.After(2 * retireAfter):
				t.Fatalf("database %d is still open", i)
			}
		}
	})
}
