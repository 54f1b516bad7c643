package virtual

import (
	"context"
	"log/slog"
	"net/http"
	"os"
	"runtime"
	"sync/atomic"

	"github.com/stretchr/testify/require"

	"github.com/cairn-kv/cairn/internal/storage/vfs"
	"github.com/cairn-kv/cairn/test/census"
)

// Census counts what a Counted cluster holds, and what it has done so far. The caller adds the age
// and the live keys.
//
// Each of the given members has its own role, because a restart or a new disk hides what a member
// has gathered. They must serve. Heap and goroutines are those of the whole test, with its proxies
// and clients.
func (c *Cluster) Census(roles map[string]*Member) (s census.Sample) {
	c.t.Helper()
	for role, m := range roles {
		status, metrics := m.Get("/metrics")
		require.Equal(c.t, http.StatusOK, status, "%s: %s", m.Name, metrics)
		s.AddMetrics(role, metrics)
		s.Add(role, census.Descriptors, int64(m.disk.files.Handles()+m.process.host.Sockets()))
		require.NoError(c.t, s.AddDirectory(role, m.dir, m.disk.files, vfs.OS()))
		renewers, err := m.Dir().Renewers()
		require.NoError(c.t, err)
		s.Add(role, census.Renewers, int64(len(renewers)))
	}
	var diskCalls int64
	for _, m := range c.Members {
		diskCalls += m.calls + m.disk.calls()
	}
	s.Add("all", census.DiskCalls, diskCalls)
	s.Add("all", census.CallStreams, c.CallStreams())
	s.Add("all", census.CallRequests, c.CallRequests())
	s.Add("all", census.LogLines, c.logLines.Load())

	_, disks := c.Stored()
	if standby := c.standby; standby != nil {
		_, heap := standby.disk.files.Usage()
		disks += heap
		s.Add("standby", census.DiskCalls, standby.disk.calls())
		s.Add("standby", census.Descriptors, int64(standby.disk.files.Handles()))
		require.NoError(c.t, s.AddDirectory("standby", standby.dir, standby.disk.files, vfs.OS()))
	}
	if c.Archive {
		store := c.store.Snapshot()
		s.Add("archive", census.StoreCalls, store.Calls)
		s.Add("archive", census.Listed, store.Listed)
		require.NoError(c.t, s.AddStore(c.t.Context(), "archive", store))
	}

	realFiles, err := os.ReadDir("/dev/fd")
	require.NoError(c.t, err)
	s.Add("all", census.Descriptors, int64(len(realFiles)))
	s.Add("all", census.Goroutines, int64(runtime.NumGoroutine()))
	runtime.GC()
	runtime.GC() // only the second collection empties the pools
	var memory runtime.MemStats
	runtime.ReadMemStats(&memory)
	s.Add("all", census.Heap, int64(memory.HeapAlloc)-disks)
	return s
}

// lineCounter counts the lines of a log with the default level.
type lineCounter struct{ lines *atomic.Int64 }

func (c lineCounter) Enabled(_ context.Context, l slog.Level) bool { return l >= slog.LevelInfo }
func (c lineCounter) WithAttrs([]slog.Attr) slog.Handler           { return c }
func (c lineCounter) WithGroup(string) slog.Handler                { return c }

func (c lineCounter) Handle(context.Context, slog.Record) error {
	c.lines.Add(1)
	return nil
}
