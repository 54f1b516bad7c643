package archive

import (
	"fmt"
	"log/slog"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/stretchr/testify/require"
	pb "go.etcd.io/etcd/api/v3/etcdserverpb"

	"github.com/cairn-kv/cairn/internal/wire"
)

func FuzzASummaryHasEachKey(f *testing.F) {
	f.Add("a ab abc b \xff\xff "+strings.Repeat("long", 40), 2)
	f.Add("q/1 q/2 q/3 q/4 c/a c/b", 3)
	f.Fuzz(func(t *testing.T, text string, limit int) {
		keys := slices.Compact(slices.Sorted(strings.FieldsSeq(text)))
		limit = max(limit%8, 1)
		prefixes := cover(keys, limit)
		require.LessOrEqual(t, len(prefixes), limit)
		file := localFile{Keys: packPrefixes(slices.Clone(keys))}
		for _, key := range keys {
			require.True(t, file.mayHave(wire.One(key)), key)
			require.True(t, slices.ContainsFunc(prefixes, func(p string) bool {
				return strings.HasPrefix(key, p)
			}), key)
		}
	})
}

func TestManyTasksDoNotBlurTheSettings(t *testing.T) {
	keys := []string{"config/billing/host", "config/web/color"}
	for i := range 10_000 {
		keys = append(keys, fmt.Sprint("queues/mails/", i*7919))
	}
	file := localFile{Keys: packPrefixes(keys)}
	require.True(t, file.mayHave(wire.Prefix("config/")))
	require.False(t, file.mayHave(wire.Prefix("config/orders/")))
	require.False(t, file.mayHave(wire.One("config/web/size")))
}

// The files in between are cut down to their summaries. So the test fails if a start, a look at the
// quiet key or a search for its time reads anything else of them.
func TestAStartAndALookReadOnlyTheSummariesOfOtherFiles(t *testing.T) {
	virtual(t, func(t *testing.T, w *world) {
		r := w.recorder(namedLog(), t.TempDir())
		r.put("config/quiet")
		r.work(5)
		early, revision := time.Now(), r.View().KV.Rev()
		r.work(900)
		r.put("config/quiet")
		r.work(1)
		r.compact()
		timeOfFirst := r.local.TimeOf(2)
		require.NotZero(t, timeOfFirst)
		r.local.Stop()
		const spared = 2 + int(idleEvery/fileEvery)
		require.Greater(t, len(r.local.files), spared+20)
		for _, f := range r.local.files[spared : len(r.local.files)-2] {
			require.NoError(t, os.WriteFile(r.local.path(f.From), appendSummary(nil, f), 0o600))
		}

		r.run(r.local.Dir, time.Hour)
		require.Less(t, len(r.local.times.clone().list), 5)
		v, err := r.local.Latest(t.Context())
		require.NoError(t, err)
		var found []int64
		q := Query{Keys: wire.One("config/quiet"), From: wire.Rev{Main: 2}, To: v.KV.Rev()}
		for q.From.Main <= q.To {
			q.From, err = r.local.Changes(v, q, func(c wire.Change) bool {
				found = append(found, c.Rev.Main)
				return true
			})
			require.NoError(t, err)
		}
		require.Equal(t, []int64{2, v.KV.Rev() - 1}, found)
		require.Equal(t, timeOfFirst, r.local.TimeOf(2))
		in, err := r.local.IntervalAt(v, early)
		require.NoError(t, err)
		require.Equal(t, revision, in.Earliest)
		_, err = r.changes(2)
		require.ErrorContains(t, err, "cannot read a file", "a look at all keys needs them")
	})
}

func TestOutlinesGiveTheSameTimesAsAllPeriods(t *testing.T) {
	for _, setback := range []time.Duration{0, 8 * time.Second, 5 * time.Minute} {
		virtual(t, func(t *testing.T, w *world) {
			r := w.recorder(namedLog(), t.TempDir())
			began := time.Now()
			for _, offset := range []time.Duration{0, -setback, 0} {
				r.setClock(offset)
				r.work(200)
			}
			r.local.Stop()
			all, latest := r.local.times.clone(), r.View().KV.Rev()
			r.run(r.local.Dir, time.Hour)
			for revision := int64(1); revision <= latest; revision++ {
				require.Equal(t, all.of(revision), r.local.TimeOf(revision), revision)
			}
			for at := began; time.Until(at) < -time.Minute; at = at.Add(3 * time.Second) {
				want, wantErr := all.intervalAt(at, latest)
				got, err := r.local.IntervalAt(r.View(), at)
				require.Equal(t, fmt.Sprint(want, wantErr), fmt.Sprint(got, err), at)
			}
		})
	}
}

func TestFilesOfAYearOutlastAStartWithoutTheFlag(t *testing.T) {
	virtual(t, func(t *testing.T, w *world) {
		r := (&recorder{member: w.newMember(namedLog(), 2)}).run(t.TempDir(), 365*day)
		r.work(1)
		r.local.Stop()
		without := NewLocal(LocalConfig{Dir: r.local.Dir, Spare: r.local.Spare,
			Logger: r.local.Logger})
		require.True(t, without.expire())
		pass(364 * day)
		require.True(t, without.expire())
		pass(2 * day)
		require.False(t, without.expire())
	})
}

func TestALookAtAKeyFindsTheRestOfARevisionInTheNextFile(t *testing.T) {
	virtual(t, func(t *testing.T, w *world) {
		r := w.recorder(namedLog(), t.TempDir())
		r.put("z")
		for i := range 3 {
			r.command(wire.KindPut, &pb.PutRequest{Key: fmt.Append(nil, "key", i),
				Value: make([]byte, localFileBytes/2)})
		}
		pass(time.Minute)
		r.command(wire.KindDeleteRange, &pb.DeleteRangeRequest{Key: []byte("k"),
			RangeEnd: []byte("zz")})
		r.compact()
		require.True(t, r.local.HasDeletion(r.View(), "z", r.View().KV.Rev()))
	})
}

func TestReachHasItsTimeAfterARestart(t *testing.T) {
	virtual(t, func(t *testing.T, w *world) {
		r := (&recorder{member: w.newMember(namedLog(), 2)}).run(t.TempDir(), time.Minute)
		r.work(100)
		r.compact()
		r.local.Stop()
		all := r.local.times.clone()
		oldest, at := r.run(r.local.Dir, time.Minute).local.Reach(r.View())
		require.NotZero(t, at)
		require.Equal(t, all.of(oldest), at.UnixMilli())
	})
}

const fileWithSummary = "testdata/history1-summary/0000000000000002-00000000"

func TestAStoredSummaryStaysReadable(t *testing.T) {
	f, err := readLocalSummary(fileWithSummary)
	require.NoError(t, err)
	require.Equal(t, wire.Rev{Main: 6}, f.Next)
	require.Equal(t, time.Hour, f.Keep)
	require.NotEmpty(t, f.Times)
	require.True(t, f.mayHave(wire.One("key0")))
	require.False(t, f.mayHave(wire.One("other")))
}

func TestACutOrDamagedFileGivesAllChangesOrAnError(t *testing.T) {
	whole, err := os.ReadFile(fileWithSummary)
	require.NoError(t, err)
	l := &Local{LocalConfig: LocalConfig{Dir: t.TempDir()}}
	path := filepath.Join(l.Dir, filepath.Base(fileWithSummary))
	read := func(data []byte) (changes int, ok bool) {
		require.NoError(t, os.WriteFile(path, data, 0o600))
		f, err := readLocalSummary(path)
		require.NoError(t, err)
		if f == nil {
			return 0, false
		}
		require.True(t, f.mayHave(wire.One("key0")))
		_, _, err = l.readFile(f, Query{From: f.From, To: f.Next.Main}, func(wire.Change) bool {
			changes++
			return true
		})
		return changes, err == nil
	}
	want, ok := read(whole)
	require.True(t, ok)
	require.Equal(t, 4, want)
	for i := range whole {
		flipped := slices.Clone(whole)
		flipped[i] ^= 1
		for how, data := range map[string][]byte{"cut": whole[:i], "damaged": flipped} {
			if changes, ok := read(data); ok {
				require.Equal(t, want, changes, "%s at %d", how, i)
			}
		}
	}
}

// BenchmarkLocalHistoryByAge has a write in each second, in as many files as a member makes.
func BenchmarkLocalHistoryByAge(b *testing.B) {
	for _, days := range []int64{7, 30, 365} {
		config := LocalConfig{Dir: b.TempDir(), Keep: time.Duration(days) * day,
			Logger: slog.Default()}
		l, perFile := NewLocal(config), days*24*60*60/usualFiles
		for i := range int64(usualFiles) {
			f := &localFile{Format: localFormat, From: wire.Rev{Main: 2 + i*perFile},
				Next: wire.Rev{Main: 2 + (i+1)*perFile}}
			var keys []string
			for n := f.From.Main; n < f.Next.Main; n++ {
				f.Times = append(f.Times, period{n, n, n * 1000, n*1000 + 1000})
				keys = append(keys, fmt.Sprint("queues/mails/", n))
			}
			filter := appendFilter(nil, f, keys)
			f.Keys, f.FilterAt = packPrefixes(keys), f.FilterAt+perFile*64
			f.summarize()
			// A hole stands for the periods and the changes, which must not be read.
			file, err := os.Create(l.path(f.From))
			require.NoError(b, err)
			_, err = file.WriteAt(appendSummary(filter, f), perFile*64)
			require.NoError(b, err)
			require.NoError(b, file.Close())
		}
		b.Run(fmt.Sprintf("start/%dd", days), func(b *testing.B) {
			for b.Loop() {
				l = NewLocal(config)
				require.NoError(b, l.load())
				require.Len(b, l.files, usualFiles)
			}
		})
		b.Run(fmt.Sprintf("look/%dd", days), func(b *testing.B) {
			quiet := wire.One("config/quiet")
			for b.Loop() {
				require.False(b, slices.ContainsFunc(l.files, func(f *localFile) bool {
					return f.mayHave(quiet)
				}))
			}
		})
		b.Run(fmt.Sprintf("look-in-a-busy-folder/%dd", days), func(b *testing.B) {
			inVain, looks := 0, 0
			for ; b.Loop(); looks++ {
				for _, f := range l.files { // at worst, each summary has the folder
					if !l.lacks(f, fmt.Sprint("queues/mails/other", looks)) {
						inVain++
					}
				}
			}
			b.ReportMetric(float64(inVain)/float64(looks), "files-read/op")
		})
	}
}
