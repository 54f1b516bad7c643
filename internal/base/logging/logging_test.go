package logging

import (
	"log/slog"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"github.com/coreos/go-systemd/v22/journal"
	"github.com/stretchr/testify/require"

	"github.com/cairn-kv/cairn/test/testtime"
)

func TestEachOutputGetsEachLine(t *testing.T) {
	dir := t.TempDir()
	a, b := filepath.Join(dir, "a.log"), filepath.Join(dir, "b.log")
	for range 2 { // the second log appends to the files
		log, err := Open(Config{Level: slog.LevelWarn, Outputs: []string{a, b}})
		require.NoError(t, err)
		log.Info("too low")
		log.Warn("high enough", "key", "value")
		require.NoError(t, log.Close())
	}
	for _, file := range []string{a, b} {
		text, err := os.ReadFile(file)
		require.NoError(t, err)
		require.Regexp(t, `^({"ts":"[^"]+","level":"warn","caller":"logging/logging_test.go:\d+",`+
			`"msg":"high enough","key":"value"}\n){2}$`, string(text))
	}
}

func TestRotation(t *testing.T) {
	dir := t.TempDir()
	path := filepath.Join(dir, "log")
	rotate, err := ParseRotation(`{"maxsize":1,"maxbackups":2}`)
	require.NoError(t, err)
	log, err := Open(Config{Outputs: []string{path}, Rotate: rotate})
	require.NoError(t, err)
	for range 5 * 1024 {
		log.Info(strings.Repeat("x", 1024))
	}
	require.NoError(t, log.Close())
	var files []os.DirEntry
	testtime.Until(t, "three files", func() bool { // old files are removed in the background
		files, err = os.ReadDir(dir)
		return err == nil && len(files) == 3
	})
	for _, f := range files {
		info, err := f.Info()
		require.NoError(t, err)
		require.LessOrEqual(t, info.Size(), int64(1<<20))
		require.Zero(t, info.Mode().Perm()&0o077)
	}
	_, err = Open(Config{Outputs: []string{dir}, Rotate: rotate})
	require.ErrorContains(t, err, "is a directory")
}

func TestPriorityInTheJournal(t *testing.T) {
	for line, want := range map[string]journal.Priority{
		`{"ts":"2026-01-01T00:00:00.000000Z","level":"error","msg":"x"}`: journal.PriErr,
		`{"ts":"2026-01-01T00:00:00.000000Z","level":"warn","msg":"x"}`:  journal.PriWarning,
		`{"ts":"2026-01-01T00:00:00.000000Z","level":"debug","msg":"x"}`: journal.PriDebug,
		`{"ts":"2026-01-01T00:00:00.000000Z","level":"info","msg":"x"}`:  journal.PriInfo,
		"": journal.PriInfo,
	} {
		require.Equal(t, want, priority([]byte(line)), line)
	}
}

func TestLinesForAPerson(t *testing.T) {
	var out strings.Builder
	h := newPersonHandler(&out, slog.LevelInfo) // 60 columns, without colours
	log := slog.New(h).With("name", "m1")
	at := time.Date(2026, 1, 2, 3, 4, 5, 0, time.UTC)
	for _, r := range []struct {
		level slog.Level
		text  string
	}{{slog.LevelDebug, "hidden"}, {slog.LevelInfo, "started"}, {slog.LevelWarn, "slow"}} {
		if !log.Enabled(t.Context(), r.level) {
			continue
		}
		record := slog.NewRecord(at, r.level, r.text, 0)
		record.Add("took", 1500*time.Millisecond, "why", "a disk\x1b[31m",
			"more", strings.Repeat("x", 50))
		require.NoError(t, log.Handler().Handle(t.Context(), record))
	}
	require.Equal(t, "03:04:05   started name=m1 took=1.5s why=\"a disk\\x1b[31m\"\n"+
		"03:04:05 ! slow name=m1 took=1.5s why=\"a disk\\x1b[31m\" more="+strings.Repeat("x", 50)+"\n",
		out.String())
}
