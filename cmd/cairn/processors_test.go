package main

import (
	"log/slog"
	"runtime"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/cairn-kv/cairn/internal/config"
)

func TestTheMemoryLimitBoundsGOMAXPROCS(t *testing.T) {
	defer runtime.GOMAXPROCS(runtime.GOMAXPROCS(0))
	for _, c := range []struct {
		variable string
		atStart  int
		limit    int64
		want     int
		logged   bool
	}{
		{"", 2, 256 << 20, 3, false},
		{"", 64, 8 << 30, 65, false},
		{"", 64, 256 << 20, 8, true},
		{"2", 2, 256 << 20, 2, false},
		{"8", 8, 256 << 20, 8, false},
		{"65", 65, 256 << 20, 8, true},
	} {
		t.Setenv("GOMAXPROCS", c.variable)
		runtime.GOMAXPROCS(c.atStart)
		var out strings.Builder
		cfg := config.Config{MemoryLimit: c.limit}
		setProcessors(&cfg, slog.New(slog.NewTextHandler(&out, nil)))
		require.Equal(t, c.want, runtime.GOMAXPROCS(0), "%+v", c)
		require.Equal(t, c.logged, strings.Contains(out.String(), "lowered GOMAXPROCS"), "%+v", c)
	}
}

// A pod mostly has no flag, and its limit is that of its container.
func TestTheDefaultMemoryLimitBoundsGOMAXPROCS(t *testing.T) {
	const cores = 2000
	defer runtime.GOMAXPROCS(runtime.GOMAXPROCS(cores))
	t.Setenv("GOMAXPROCS", "2000")
	cfg := config.Default()
	setProcessors(&cfg, slog.New(slog.DiscardHandler))
	require.EqualValues(t, min(cores, cfg.Memory()/(32<<20)), runtime.GOMAXPROCS(0))
}
