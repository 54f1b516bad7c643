package archive

import (
	"fmt"
	"os"
	"slices"
	"testing"
	"time"

	"github.com/stretchr/testify/require"
	pb "go.etcd.io/etcd/api/v3/etcdserverpb"

	"github.com/cairn-kv/cairn/internal/state/endings"
	"github.com/cairn-kv/cairn/internal/wire"
)

const year = 365 * day

func (w *world) recorderOfAYear(level wire.Level) *recorder {
	log := namedLog()
	log.history.Level = level
	return (&recorder{member: w.newMember(log, 2)}).run(w.TempDir(), year)
}

// compactOften writes, deletes and compacts each five minutes. It returns the changes.
func (r *recorder) compactOften(d time.Duration) (all []wire.Change) {
	for end := time.Now().Add(d); time.Now().Before(end); pass(5 * time.Minute) {
		from := r.View().KV.Rev() + 1
		r.work(1)
		r.put("short")
		r.command(wire.KindDeleteRange, &pb.DeleteRangeRequest{Key: []byte("short")})
		all = append(all, r.mustChanges(from)...)
		pass(time.Second)
		r.compact()
	}
	return all
}

func TestCompactionsAddNoFilesToAYear(t *testing.T) {
	virtual(t, func(t *testing.T, w *world) {
		const spans, inASpan = 4, int(year / usualFiles / (5 * time.Minute))
		r, began := w.recorderOfAYear(wire.Level5), time.Now()
		want := r.compactOften(spans * (year / usualFiles))
		require.Less(t, len(r.fileNames()), spans+inASpan+4)
		require.GreaterOrEqual(t, len(r.fileNames()), spans, "old changes must be able to expire")
		r.local.Stop()
		var size int64
		for _, name := range r.fileNames() {
			info, err := os.Stat(name)
			require.NoError(t, err)
			size += info.Size()
		}
		require.Equal(t, size, r.local.Bytes())

		all, latest := r.local.times.clone(), r.View().KV.Rev()
		r.run(r.local.Dir, year)
		require.Equal(t, want, r.mustChanges(2))
		for _, c := range want {
			require.Equal(t, all.of(c.Rev.Main), r.local.TimeOf(c.Rev.Main))
			if c.Deleted() {
				require.Equal(t, endings.Deleted, r.local.EndingAt(c.Rev.Main).Cause)
				require.True(t, r.local.HasDeletion(r.View(), "short", c.Rev.Main))
			}
		}
		for at := began; time.Since(at) > 10*time.Minute; at = at.Add(7 * time.Minute) {
			want, wantErr := all.intervalAt(at, latest)
			got, err := r.local.IntervalAt(r.View(), at)
			require.Equal(t, fmt.Sprint(want, wantErr), fmt.Sprint(got, err), at)
		}
	})
}

func TestFilesAreNotJoinedWhileThePreviousReleaseMayComeBack(t *testing.T) {
	virtual(t, func(t *testing.T, w *world) {
		r := w.recorderOfAYear(wire.Level4)
		changes := r.compactOften(3 * time.Hour)
		require.GreaterOrEqual(t, len(r.fileNames()), len(changes)/3)
	})
}

// Each subset of the parts may be left, because their deletions are not synced.
func TestACrashInAJoinLosesNothing(t *testing.T) {
	virtual(t, func(t *testing.T, w *world) {
		r := w.recorderOfAYear(wire.Level4)
		want := r.compactOften(25 * time.Minute)
		r.local.Stop()
		parts := map[string][]byte{}
		names := r.fileNames()
		require.Len(t, names, 5)
		for _, name := range names {
			var err error
			parts[name], err = os.ReadFile(name)
			require.NoError(t, err)
		}
		before := slices.Clone(r.local.files)
		require.NoError(t, r.local.join(1, 4))
		for left := range 4 {
			for i, name := range names[2:4] {
				if left&(1<<i) != 0 {
					require.NoError(t, os.WriteFile(name, parts[name], 0o600))
				}
			}
			if left == 3 { // as if the sync of the directory had failed
				r.local.files = before
				require.Equal(t, want, r.mustChanges(2))
			}
			r.run(r.local.Dir, year)
			require.Equal(t, want, r.mustChanges(2))
			require.Equal(t, []string{names[0], names[1], names[4]}, r.fileNames())
			r.local.Stop()
		}
	})
}

// A fork and an expiry must judge a file by its newest change.
func TestAJoinedFileIsAsNewAsItsLastPart(t *testing.T) {
	virtual(t, func(t *testing.T, w *world) {
		r := w.recorderOfAYear(wire.Level4)
		r.compactOften(20 * time.Minute)
		r.local.Stop()
		last := r.local.files[2]
		require.NoError(t, r.local.join(0, 3))
		require.Equal(t, last.birth, r.local.files[0].birth)
		stored, err := readLocalSummary(r.fileNames()[0])
		require.NoError(t, err)
		require.Equal(t, last.Written, stored.Written)
		require.Equal(t, last.Position.Index, stored.Position.Index)
	})
}

func TestLargeFilesAreNotJoined(t *testing.T) {
	virtual(t, func(t *testing.T, w *world) {
		r := w.recorderOfAYear(wire.Level5)
		for _, key := range []string{"a", "b"} {
			r.command(wire.KindPut, &pb.PutRequest{Key: []byte(key),
				Value: make([]byte, localFileBytes*2/3)})
			r.compact()
		}
		second := r.fileNames()[1]
		pass(year / usualFiles)
		r.compactOften(10 * time.Minute)
		require.FileExists(t, second)
	})
}

func TestJoinedEndingsKeepEachRevisionOnce(t *testing.T) {
	span := func(first, last int64, cause endings.Cause) endings.Span {
		return endings.Span{First: first, Last: last, Cause: cause}
	}
	first := endings.Spans{span(2, 2, endings.Expired), span(4, 6, endings.Deleted)}
	next := endings.Spans{span(4, 6, endings.Deleted), span(7, 7, endings.Revoked)}
	require.Equal(t, append(slices.Clone(first), next[1]), appendSpans(first, next))
}

func TestAJoinWaitsForALook(t *testing.T) {
	virtual(t, func(t *testing.T, w *world) {
		r := w.recorderOfAYear(wire.Level5)
		want := r.compactOften(15 * time.Minute)
		var got []wire.Change
		q := Query{From: wire.Rev{Main: 2}, To: r.View().KV.Rev()}
		_, err := r.local.Changes(r.View(), q, func(c wire.Change) bool {
			got = append(got, c)
			if len(got) == 1 {
				r.compactOften(3 * time.Hour)
			}
			return true
		})
		require.NoError(t, err)
		require.Equal(t, want, got)
		before := len(r.fileNames())
		r.compactOften(5 * time.Minute)
		require.Less(t, len(r.fileNames()), before)
	})
}

func TestADamagedFileStopsNoOtherJoin(t *testing.T) {
	virtual(t, func(t *testing.T, w *world) {
		r := w.recorderOfAYear(wire.Level5)
		r.compactOften(10 * time.Minute)
		require.NoError(t, os.Truncate(r.fileNames()[0], 20))
		r.compactOften(2 * (year / usualFiles))
		require.Less(t, len(r.fileNames()), 32)
		r.requireOldest(4, "damaged")
	})
}

func TestWhichFilesAreJoined(t *testing.T) {
	const span, half = time.Hour, localFileBytes / 2
	type file struct{ minute, plain int }
	for name, c := range map[string]struct {
		files    []file
		from, to int
	}{
		"a span that has ended": {[]file{{0, 1}, {70, 1}, {80, 1}, {90, 1}, {130, 1}}, 1, 4},
		"the span of the last":  {[]file{{0, 1}, {70, 1}, {80, 1}, {90, 1}}, 0, 0},
		"up to the usual size":  {[]file{{0, half}, {1, half}, {2, 1}, {70, 1}}, 0, 2},
		"full files":            {[]file{{0, half + 1}, {1, half}, {70, 1}}, 0, 0},
		"of an unknown size":    {[]file{{0, 1}, {1, 0}, {2, 1}, {3, 1}, {70, 1}}, 2, 4},
		"just before the last":  {[]file{{0, 1}, {59, 1}, {60, 1}}, 0, 0},
	} {
		var files []*localFile
		for _, f := range c.files {
			at := time.Unix(int64(f.minute)*60, 0)
			files = append(files, &localFile{Written: at, Plain: f.plain, birth: birth{at, at}})
		}
		from, to := joinable(files, span)
		require.Equal(t, [2]int{c.from, c.to}, [2]int{from, to}, name)
	}
}

func TestTooManyFilesAreNoLackOfSpace(t *testing.T) {
	virtual(t, func(t *testing.T, w *world) {
		r := w.recorderOfAYear(wire.Level4)
		r.local.Stop()
		for range maxFiles + 1 {
			r.local.files = append(r.local.files, &localFile{birth: birth{now(), time.Now()}})
		}
		require.NoError(t, r.local.shorten(1<<30))
		require.Len(t, r.local.files, maxFiles)
		require.Contains(t, r.local.cause, "32,768 files")
		require.Contains(t, w.logged.String(), "32,768 files")
		require.NotContains(t, w.logged.String(), "space")
	})
}
