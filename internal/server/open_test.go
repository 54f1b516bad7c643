package server

import (
	"bytes"
	"log/slog"
	"testing"
	"time"

	"github.com/prometheus/client_golang/prometheus"
	"github.com/stretchr/testify/require"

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
