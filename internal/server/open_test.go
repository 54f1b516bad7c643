package server

import (
	"bytes"
	"log/slog"
	"runtime"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"github.com/prometheus/client_golang/prometheus"
	"github.com/stretchr/testify/require"

	"github.com/cairn-kv/cairn/internal/config"
	"github.com/cairn-kv/cairn/internal/host"
)

// Operators of etcd search their logs for these words.
func TestASlowSyncIsLogged(t *testing.T) {
	var out bytes.Buffer
	s := &Server{log: slog.New(slog.NewTextHandler(&out, nil))}
	o := s.walOptions(host.NewMetrics(prometheus.NewRegistry()))
	o.OnSync(time.Second)
	require.Empty(t, out.String())
	o.OnSync(2 * time.Second)
	require.Contains(t, out.String(), `WARN msg="slow fdatasync" took=2s expected-duration=1s`)
}

func TestTheMemoryLimitBoundsTheLoadersOfTheIndex(t *testing.T) {
	defer runtime.GOMAXPROCS(runtime.GOMAXPROCS(65))
	synctest.Test(t, func(t *testing.T) {
		c, disk := config.Default(), make(chan struct{})
		defer close(disk)
		c.MemoryLimit, c.MaxRequestBytes = 512<<20, 4<<20
		var loading atomic.Int64
		go machineConfig(&c).Keyspace.Parallel(100, func(int) {
			loading.Add(1)
			<-disk
		})
		synctest.Wait()
		require.EqualValues(t, 8, loading.Load())
	})
}
