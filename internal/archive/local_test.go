package archive

import (
	"context"
	"errors"
	"fmt"
	"log/slog"
	"os"
	"path/filepath"
	"sync/atomic"
	"testing"
	"time"

	"github.com/stretchr/testify/require"
	pb "go.etcd.io/etcd/api/v3/etcdserverpb"

	"github.com/cairn-kv/cairn/internal/state/cluster"
	"github.com/cairn-kv/cairn/internal/state/history"
	"github.com/cairn-kv/cairn/internal/state/machine"
	"github.com/cairn-kv/cairn/internal/wire"
)

// recorder is a member with a local history.
type recorder struct {
	*member
	local  *Local
	disk   atomic.Int64 // bytes for the local history and for nothing
	behind atomic.Bool
}

func namedLog() *raftLog { return &raftLog{history: &history.History{Level: wire.Level3}} }

func (w *world) recorder(log *raftLog, dir string) *recorder {
	return (&recorder{member: w.newMember(log, 2)}).run(dir, time.Hour)
}

func (r *recorder) run(dir string, keep time.Duration, beforeStart ...func()) *recorder {
	r.disk.Store(1 << 30)
	r.local = NewLocal(LocalConfig{Dir: dir, Keep: keep, MaxBytes: 1 << 30,
		Revision: r.View().KV.Rev(),
		Spare:    func() int64 { return r.disk.Load() - r.local.Bytes() },
		Clock:    r.clock,
		Logger:   slog.New(slog.NewTextHandler(&r.w.logged, nil))})
	for _, f := range beforeStart {
		f()
	}
	r.local.Start(r, true)
	r.local.Note(r.w.Context())
	r.w.Cleanup(r.local.Stop)
	pass(0)
	return r
}

func (r *recorder) MemberID() cluster.ID { return 1 }

func (r *recorder) View() *machine.View {
	v := *r.member.View()
	v.History = r.History()
	return &v
}

func (r *recorder) CatchUp(context.Context) error {
	if r.behind.Load() {
		return wire.ErrNoLeader
	}
	return nil
}

// compact removes all old records, when the local history allows it.
func (r *recorder) compact() {
	revision := r.View().KV.Rev()
	r.command(wire.KindCompaction, &pb.CompactionRequest{Revision: revision})
	for r.local.Holds(revision) {
		pass(time.Second)
	}
	require.NoError(r.w, tidy(r.machine))
}

// changes reads in pages of three.
func (r *recorder) changes(from int64) (all []wire.Change, _ error) {
	v, err := r.local.Latest(r.w.Context())
	require.NoError(r.w, err)
	q := Query{From: wire.Rev{Main: from}, To: v.KV.Rev(), Previous: true}
	for q.From.Main <= q.To && err == nil {
		room := 3
		q.From, err = r.local.Changes(v, q, func(c wire.Change) bool {
			if room--; room >= 0 {
				all = append(all, c)
			}
			return room >= 0
		})
	}
	return all, err
}

func (r *recorder) mustChanges(from int64) []wire.Change {
	all, err := r.changes(from)
	require.NoError(r.w, err)
	return all
}

func (r *recorder) requireOldest(revision int64, why string) {
	r.w.Helper()
	_, err := r.changes(2)
	gone, ok := errors.AsType[*GoneError](err)
	require.True(r.w, ok, err)
	require.Equal(r.w, revision, gone.Oldest)
	require.Contains(r.w, gone.Why, why)
	r.mustChanges(revision + 1)
}

func (r *recorder) fileNames() []string {
	names, err := filepath.Glob(filepath.Join(r.local.Dir, "*"))
	require.NoError(r.w, err)
	return names
}

func TestLocalHistoryOutlastsCompactionAndRestart(t *testing.T) {
	virtual(t, func(t *testing.T, w *world) {
		r := w.recorder(namedLog(), t.TempDir())
		r.work(15)
		for i := range 5 { // their deletion needs several files
			r.command(wire.KindPut, &pb.PutRequest{Key: fmt.Append(nil, "key", i),
				Value: make([]byte, localFileBytes/2)})
		}
		pass(time.Minute)
		before := time.Now()
		pass(time.Minute)
		r.command(wire.KindDeleteRange, &pb.DeleteRangeRequest{Key: []byte("k"),
			RangeEnd: []byte("l")})
		deleted, want := time.Now(), r.mustChanges(2)
		require.Len(t, want, 15+5+15)
		r.compact()
		r.local.Stop()
		pass(time.Minute)
		r.run(r.local.Dir, time.Hour)
		require.Equal(t, want, r.mustChanges(2))
		require.InDelta(t, deleted.UnixMilli(), r.local.TimeOf(22), 1000)
		in, err := r.local.IntervalAt(r.View(), before)
		require.NoError(t, err)
		require.Equal(t, Interval{Earliest: 21, Latest: 21}, in)

		pass(time.Hour - time.Minute) // the time without a member does not count
		r.requireOldest(21, "--history-keep is 1h")
		pass(2 * time.Minute)
		require.Empty(t, r.fileNames())
	})
}

func TestLocalHistoryEndsAndSaysWhy(t *testing.T) {
	for why, end := range map[string]func(r *recorder){
		"no more space": func(r *recorder) {
			r.disk.Store(r.local.Bytes() * 3 / 2)
			pass(time.Second)
			r.requireOldest(21, "no more space")
			r.disk.Store(0)
			r.work(1)
			r.compact()
		},
		"a heal": func(r *recorder) {
			r.local.Forget()()
			require.Zero(r.w, r.local.TimeOf(5))
		},
		"without --history-keep": func(r *recorder) {
			r.local.Stop()
			r.local = NewLocal(LocalConfig{Dir: r.local.Dir, Spare: r.local.Spare,
				Logger: r.local.Logger})
			r.local.Start(r, false)
			r.w.Cleanup(r.local.Stop)
			pass(leastKeep - time.Hour)
			require.Len(r.w, r.fileNames(), 5)
			pass(time.Hour + 2*time.Minute)
		},
		"missed changes": func(r *recorder) { // as if it got a snapshot
			r.local.Stop()
			r.work(1)
			r.compact()
			r.run(r.local.Dir, time.Hour)
		},
		"another history": func(r *recorder) { // as after a restore
			r.local.Stop()
			r.member = r.w.newMember(namedLog(), 2)
			r.work(40)
			r.compact()
			r.run(r.local.Dir, time.Hour)
			require.Zero(r.w, r.local.TimeOf(5))
		},
	} {
		virtual(t, func(t *testing.T, w *world) {
			r := w.recorder(namedLog(), t.TempDir())
			r.work(50)
			require.Len(t, r.fileNames(), 5)
			r.compact()
			end(r)
			r.requireOldest(r.View().KV.Rev(), why)
			require.Empty(t, r.fileNames(), why)
		})
	}
}

func TestLocalHistoryOutlastsAStartWithoutTheFlag(t *testing.T) {
	virtual(t, func(t *testing.T, w *world) {
		r := w.recorder(namedLog(), t.TempDir())
		r.work(15)
		want := r.mustChanges(2)
		r.compact()
		for _, keep := range []time.Duration{0, time.Hour} {
			r.local.Stop()
			r.run(r.local.Dir, keep)
			pass(2 * time.Minute)
		}
		require.Equal(t, want, r.mustChanges(2))
	})
}

func TestLocalHistoryWaitsForTheUpgrade(t *testing.T) {
	virtual(t, func(t *testing.T, w *world) {
		r := w.recorder(&raftLog{}, filepath.Join(t.TempDir(), "history"))
		r.work(15)
		began := time.Now()
		r.compact()
		require.Less(t, time.Since(began), longestHold)
		r.requireOldest(16, "upgrade finish")
		require.NoDirExists(t, r.local.Dir)
	})
}

// After a crash, a member applies its last entries again. A forced cluster may have lost them.
func TestLocalHistoryAheadOfItsMember(t *testing.T) {
	for _, forks := range []bool{false, true} {
		virtual(t, func(t *testing.T, w *world) {
			r := w.recorder(namedLog(), t.TempDir())
			r.work(12)
			earlier := r.log.clone()
			r.work(8)
			r.local.Stop()
			next := &recorder{member: w.newMember(earlier, 2)}
			next.behind.Store(true)
			next.run(r.local.Dir, time.Hour)
			require.Len(t, next.fileNames(), 2)
			for _, e := range r.log.entries[12:] {
				if forks {
					next.put("other")
				} else {
					next.commit(e.Data)
				}
			}
			next.behind.Store(false)
			want := next.mustChanges(2)
			next.compact()
			require.Equal(t, want, next.mustChanges(2))
			require.NotZero(t, next.local.TimeOf(11))
			require.Equal(t, forks, next.local.TimeOf(21) == 0)
		})
	}
}

func TestLocalHistoryWithADamagedFile(t *testing.T) {
	virtual(t, func(t *testing.T, w *world) {
		r := w.recorder(namedLog(), t.TempDir())
		r.work(30)
		r.compact()
		name := r.fileNames()[1]
		data, err := os.ReadFile(name)
		require.NoError(t, err)
		data[r.local.files[1].FilterAt-20]++
		require.NoError(t, os.WriteFile(name, data, 0o600))
		r.requireOldest(21, "damaged")
		r.local.Stop()
		require.NoError(t, os.Truncate(name, 20))
		r.run(r.local.Dir, time.Hour).requireOldest(21, "began there")
	})
}

func TestLocalHistoryThatCannotBeWrittenHoldsNothingBack(t *testing.T) {
	virtual(t, func(t *testing.T, w *world) {
		r := w.recorder(namedLog(), filepath.Join(t.TempDir(), "history"))
		require.NoError(t, os.WriteFile(r.local.Dir, nil, 0o600))
		r.put("k")
		began := time.Now()
		r.compact()
		require.Less(t, time.Since(began), longestHold)
		r.requireOldest(2, "missed changes")
	})
}

func TestLocalHistoryOutlastsAClockInThePast(t *testing.T) {
	log, dir := namedLog(), t.TempDir()
	virtual(t, func(_ *testing.T, w *world) {
		pass(day)
		w.recorder(log, dir).work(1)
	})
	virtual(t, func(t *testing.T, w *world) {
		r := w.recorder(log, dir)
		require.Len(t, r.fileNames(), 1)
		pass(time.Hour + time.Second)
		require.Empty(t, r.fileNames())
	})
}

func TestMissedWritesHaveNoTime(t *testing.T) {
	virtual(t, func(t *testing.T, w *world) {
		r := &recorder{member: w.newMember(namedLog(), 2)}
		r.put("before the start")
		began := time.Now()
		r.run(t.TempDir(), 0).work(1)
		pass(time.Minute)
		r.behind.Store(true)
		pass(time.Minute)
		r.work(2) // it catches up
		require.False(t, r.local.Current())
		r.behind.Store(false)
		pass(time.Second)
		r.work(1)
		for revision, want := range map[int64]int64{2: 0, 3: began.UnixMilli() + 1000, 4: 0, 5: 0,
			6: time.Now().UnixMilli()} {
			require.Equal(t, want, r.local.TimeOf(revision), revision)
		}
		for seconds, want := range map[time.Duration]string{-1: "only since", 0: "2 <nil>",
			30: "3 <nil>", 90: "no times between rev:3", 124: "5 <nil>", 125: "6 <nil>"} {
			in, err := r.local.IntervalAt(r.View(), began.Add(seconds*time.Second))
			require.Contains(t, fmt.Sprint(in.Earliest, err), want)
		}
	})
}

func TestStoredLocalHistoryStaysReadable(t *testing.T) {
	virtual(t, func(t *testing.T, w *world) {
		dir := t.TempDir()
		require.NoError(t, os.CopyFS(dir, os.DirFS(fmt.Sprint("testdata/history", localFormat))))
		r := w.recorder(namedLog(), t.TempDir())
		r.work(2)
		r.put("key0")
		r.command(wire.KindDeleteRange, &pb.DeleteRangeRequest{Key: []byte("key1")})
		want := r.mustChanges(2)
		r.compact()
		r.local.Stop()
		require.Equal(t, want, r.run(dir, time.Hour).mustChanges(2))
		require.EqualValues(t, 946684801000, r.local.TimeOf(2))
	})
}

func FuzzLocalChange(f *testing.F) {
	f.Add(appendChange(nil, wire.Change{Rev: wire.Rev{Main: 3, Sub: 1}, KV: wire.Tombstone("k"),
		Prev: wire.MakeKV(wire.Fields{Key: "k", Value: "v", ModRevision: 2})}))
	f.Fuzz(func(t *testing.T, b []byte) {
		if c, _, err := cutChange(b); err == nil {
			again, rest, err := cutChange(appendChange(nil, c))
			require.NoError(t, err)
			require.Empty(t, rest)
			require.Equal(t, c, again)
			require.Equal(t, c.KV.Fields().Key, c.KV.Key())
		}
	})
}

func TestLocalHistoryHasWhatTheMemberAppliesBeforeItsStart(t *testing.T) {
	virtual(t, func(t *testing.T, w *world) {
		r := &recorder{member: w.newMember(namedLog(), 2)}
		r.run(t.TempDir(), time.Hour, func() { r.work(5) })
		r.compact()
		require.Len(t, r.mustChanges(2), 5)
	})
}
