package main

import (
	"log/slog"
	"runtime"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/cairn-kv/cairn/internal/base/memory"
)

func TestTheMemoryLimitBoundsGOMAXPROCS(t *testing.T) {
	defer runtime.GOMAXPROCS(runtime.GOMAXPROCS(0))
	for _, c := range []struct {
		variable string
		atStart  int
		limit    memory.Limit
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
		setProcessors(c.limit, slog.New(slog.NewTextHandler(&out, nil)))
		require.Equal(t, c.want, runtime.GOMAXPROCS(0), "%+v", c)
		require.Equal(t, c.logged, strings.Contains(out.String(), "lowered GOMAXPROCS"), "%+v", c)
	}
}
