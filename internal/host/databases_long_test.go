//go:build long

package host

import (
	"bytes"
	"fmt"
	"runtime"
	"testing"
	"time"
	"weak"

	"github.com/stretchr/testify/require"

	pb "go.etcd.io/etcd/api/v3/etcdserverpb"

	"github.com/cairn-kv/cairn/internal/storage/wal"
	"github.com/cairn-kv/cairn/internal/wire"
)

// The copy takes so long that neither the memory nor a start needs the entries after it.
func TestAHealUnderSteadyWrites(t *testing.T) {
	// The log keeps up to 6,000 recent entries for slow members. The others fill over a segment.
	const writes = 10_000
	withData(t, func(t *testing.T, _ *lan, hs []*Host) {
		h, first := hs[1], hs[0].View().Applied
		useStores(h, slowImages{images{hs[0]}, func() {
			for i := range writes {
				putKey(t, hs[0], fmt.Sprintf("%400d", i))
			}
			time.Sleep(time.Minute)
		}})
		require.NoError(t, h.Heal(t.Context(), presentImage(hs[0])))
		require.Equal(t, writes+1, h.KV().Keys())
		time.Sleep(5 * time.Second)
		_, err := h.log.wal.Term(first)
		require.ErrorIs(t, err, wal.ErrGone, "after the heal, the member deletes the old log")
	})
}

// A machine and each of its views can have gigabytes, and the memory budget counts only the newest.
func TestAReplacedMachineIsFreed(t *testing.T) {
	inCluster(t, "a b c", func(t *testing.T, l *lan, hs []*Host) {
		h := hs[1]
		useStores(h, images{})
		putKey(t, hs[0], "k")
		propose(t, hs[0], wire.KindCompaction, &pb.CompactionRequest{Revision: 2})
		time.Sleep(time.Second)
		old, view := weak.Make(h.machine()), weak.Make(h.View())
		l.isolate(h)
		require.NoError(t, h.ProcessSnapshot(t.Context(), snapshotFrom(hs[0], h, nil),
			bytes.NewReader(nil)))
		time.Sleep(10 * time.Minute)
		runtime.GC()
		require.True(t, old.Value() == nil, "the machine")
		require.True(t, view.Value() == nil, "its view")
	})
}
