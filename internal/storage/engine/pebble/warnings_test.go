package pebble

import (
	"errors"
	"log/slog"
	"strings"
	"syscall"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/cairn-kv/cairn/internal/storage/engine"
	"github.com/cairn-kv/cairn/internal/storage/vfs"
)

func TestWarningsAreRare(t *testing.T) {
	var out strings.Builder
	w, now := &warnings{log: slog.New(slog.NewTextHandler(&out, nil))}, time.Now()
	w.stalled(now, "short")
	w.resumed(now.Add(longStall - 1))
	require.Empty(t, out.String())
	w.stalled(now, "long")
	w.resumed(now.Add(longStall))
	require.Contains(t, out.String(), "took=1s reason=long")

	for _, after := range []time.Duration{0, failureEvery - 1, failureEvery} {
		w.failed(now.Add(after), errors.New("broken"))
	}
	require.Equal(t, 2, strings.Count(out.String(), "broken"))
}

func TestFailedTableIsLogged(t *testing.T) {
	var out strings.Builder
	fs := vfs.NewFaults(vfs.NewMemory(), 1)
	e, err := Open(fs, "/db", Options{Log: slog.New(slog.NewTextHandler(&out, nil))})
	require.NoError(t, err)
	b := e.NewBatch()
	b.Set(engine.Key, []byte("a"), nil)
	require.NoError(t, e.Commit(b))
	fs.Add(vfs.Rule{Op: vfs.OpWrite, Path: ".sst", Err: syscall.ENOSPC})
	require.ErrorIs(t, e.Flush(), syscall.ENOSPC)
	require.NoError(t, e.Close())
	require.Contains(t, out.String(), syscall.ENOSPC.Error())
}
