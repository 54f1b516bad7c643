package logging

import (
	"bytes"
	"log/slog"
	"strings"
	"sync"
	"testing"
	"testing/synctest"
	"time"

	"github.com/stretchr/testify/require"
)

func TestRepeatedWarningsAreFew(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		var out bytes.Buffer
		r := Repeated{Log: slog.New(slog.NewTextHandler(&out, nil))}
		var wg sync.WaitGroup
		for range 100 {
			wg.Go(func() { r.Warn("refused") })
		}
		wg.Wait()
		require.Equal(t, 1, strings.Count(out.String(), "refused"))
		time.Sleep(time.Second)
		r.Warn("refused")
		r.Warn("refused")
		require.Equal(t, 2, strings.Count(out.String(), "refused"))
	})
	require.Len(t, Shown(strings.Repeat("x", 1000)), 256)
}
