package pebble

import (
	"errors"
	"io"
	"log/slog"
	"strings"
	"syscall"
	"testing"
	"testing/synctest"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/cairn-kv/cairn/internal/storage/engine"
	"github.com/cairn-kv/cairn/internal/storage/vfs/vfstest"
)

func TestWarningsAreRare(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		var out strings.Builder
		w := &warnings{log: slog.New(slog.NewTextHandler(&out, nil))}
		w.stalled("short")
		time.Sleep(longStall - 1)
		w.resumed()
		w.stalled("endless")
		time.Sleep(warnEvery)
		for range 2 * warnEvery / time.Second {
			w.failed(errors.New("broken"))
			time.Sleep(time.Second)
		}
		w.close()
		require.NotContains(t, out.String(), "short")
		require.Contains(t, out.String(), "reason=endless")
		require.Equal(t, 2, strings.Count(out.String(), "broken"))
	})
}

func TestBlockedLogDoesNotBlockPebble(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		r, out := io.Pipe()
		w := &warnings{log: slog.New(slog.NewTextHandler(out, nil))}
		for range 3 {
			w.failed(errors.New("broken"))
			time.Sleep(warnEvery)
		}
		go func() {
			w.close()
			_ = out.Close()
		}()
		lines, err := io.ReadAll(r)
		require.NoError(t, err)
		require.Equal(t, 1, strings.Count(string(lines), "broken"))
	})
}

func TestFailedTableIsLogged(t *testing.T) {
	var out strings.Builder
	fs := vfstest.NewFaults(vfstest.NewMemory(), 1)
	e, err := Open(fs, "/db", Options{Log: slog.New(slog.NewTextHandler(&out, nil))})
	require.NoError(t, err)
	b := e.NewBatch()
	b.Set(engine.Key, []byte("a"), nil)
	require.NoError(t, e.Commit(b))
	fs.Add(vfstest.Rule{Op: vfstest.OpWrite, Path: ".sst", Err: syscall.ENOSPC})
	require.ErrorIs(t, e.Flush(), syscall.ENOSPC)
	require.NoError(t, e.Close())
	require.Contains(t, out.String(), syscall.ENOSPC.Error())
}
