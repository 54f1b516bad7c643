package host

import (
	"context"
	"sync/atomic"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/cairn-kv/cairn/internal/storage/vfs"
	"github.com/cairn-kv/cairn/internal/wire"
)

// slowFiles counts the checks of a rig's files, and lets each take a time.
type slowFiles struct {
	checks atomic.Int64
	takes  atomic.Int64 // nanoseconds
}

func (e rigEngine) Verify(*vfs.UncachedReader) error {
	files := &e.r.scans.files
	files.checks.Add(1)
	time.Sleep(time.Duration(files.takes.Load())) // real time: never, only synctest sets it
	return nil
}

func TestASlowDiskFailsNoHash(t *testing.T) {
	withData(t, func(t *testing.T, l *lan, hs []*Host) {
		files := &l.scans(hs[0]).files
		files.takes.Store(int64(time.Minute))
		files.checks.Store(0)
		began := time.Now()
		require.NoError(t, compareData(t, hs[0]))
		require.Less(t, time.Since(began), time.Second, "a comparison does not wait")

		for range 3 {
			ctx, cancel := context.WithTimeout(t.Context(), 5*time.Second)
			_, err := hs[0].HashKV(ctx, 0)
			cancel()
			require.NoError(t, err)
		}
		_, err := hs[0].HashKV(t.Context(), 0)
		require.NoError(t, err)
		require.GreaterOrEqual(t, time.Since(began), 2*time.Minute, "it waits for a whole check")
		require.EqualValues(t, 2, files.checks.Load(), "all four share one check")
	})
}

func TestACallerThatReliesOnTheCheckGetsNoSuccessWithoutItsResult(t *testing.T) {
	withData(t, func(t *testing.T, l *lan, hs []*Host) {
		l.scans(hs[0]).files.takes.Store(int64(time.Minute))
		hash := func(timeout time.Duration) error {
			ctx, cancel := context.WithTimeout(wire.WithAwaitFiles(t.Context()), timeout)
			defer cancel()
			_, err := hs[0].HashKV(ctx, 0)
			return err
		}
		require.ErrorContains(t, hash(5*time.Second), "--command-timeout")
		require.NoError(t, hash(10*time.Minute))
	})
}

// Beside an etcd, the members ask for such a hash after each compaction.
func TestTheHashOfACompactionChecksNoFiles(t *testing.T) {
	withData(t, func(t *testing.T, l *lan, hs []*Host) {
		putAndCompact(t, hs[0])
		h, files := hs[1], &l.scans(hs[1]).files
		files.checks.Store(0)
		rev := h.KV().Rev()
		for checks, compacted := range []*int64{nil, &rev} {
			_, err := h.HashAfter(t.Context(), rev, compacted)
			require.NoError(t, err)
			time.Sleep(time.Second)
			require.EqualValues(t, checks, files.checks.Load())
		}
	})
}

func TestATimeInTheFuturePutsNoCheckOff(t *testing.T) {
	var cfg Config
	cfg.Notebook.Saved.CheckedAt = time.Now().AddDate(10, 0, 0).Unix()
	require.LessOrEqual(t, newFileChecker(nil, nil, &cfg).checkedAt.Load(), time.Now().Unix())
}
