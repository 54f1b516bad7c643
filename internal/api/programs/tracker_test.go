package programs

import (
	"fmt"
	"math/rand/v2"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/cairn-kv/cairn/internal/programs/jobrecord"
	"github.com/cairn-kv/cairn/internal/programs/keylayout"
	"github.com/cairn-kv/cairn/internal/programs/overview"
	"github.com/cairn-kv/cairn/internal/programs/roster"
	"github.com/cairn-kv/cairn/internal/state/lease"
	"github.com/cairn-kv/cairn/internal/state/mvcc"
	"github.com/cairn-kv/cairn/internal/storage/engine"
	"github.com/cairn-kv/cairn/internal/storage/engine/mem"
	"github.com/cairn-kv/cairn/internal/wire"
)

var start = time.Date(2027, 1, 5, 10, 0, 0, 0, time.UTC)

// member is a keyspace with a tracker. Each look at its clock takes one tick.
type member struct {
	t       testing.TB
	eng     engine.Engine
	store   *mvcc.Store
	tracker *Tracker
	sick    bool
	now     time.Time
	tick    time.Duration
	looks   int
}

func newMember(t testing.TB, maxBytes int64) *member {
	m := &member{t: t, now: start}
	m.replaceDatabase()
	m.tracker = NewTracker(Config{KV: func() mvcc.View { return m.store.View() },
		Current: func() bool { return !m.sick }, MaxBytes: maxBytes})
	m.tracker.now = func() time.Time {
		m.now, m.looks = m.now.Add(m.tick), m.looks+1
		return m.now
	}
	return m
}

func (m *member) replaceDatabase() {
	m.eng = mem.New()
	leases, err := lease.Open(m.eng)
	require.NoError(m.t, err)
	m.store, err = mvcc.Options{LargeDeletion: 30}.Open(m.eng, leases)
	require.NoError(m.t, err)
}

func (m *member) commit(change func(engine.Batch)) {
	b := m.eng.NewBatch()
	change(b)
	m.store.End()
	m.store.EndBatch(b)
	m.store.TakeChanges()
	require.NoError(m.t, m.eng.Commit(b))
}

func (m *member) put(key, value string, lease int64) {
	m.commit(func(b engine.Batch) { m.store.Put(b, []byte(key), []byte(value), lease) })
}

func (m *member) delete(r wire.Range) { m.commit(func(b engine.Batch) { m.store.Delete(b, r) }) }

func (m *member) compact() {
	m.commit(func(b engine.Batch) { _ = m.store.Compact(b, m.store.Rev()) }) // or it is compacted
	m.commit(func(b engine.Batch) {
		_, _, err := m.store.Step(b, 1000)
		require.NoError(m.t, err)
	})
}

func taskKey(folder string, n int) string {
	return folder + keylayout.TaskID(start.Add(time.Duration(n)*time.Second-2*time.Hour))
}

func (m *member) putJob(name, result string) {
	r := jobrecord.Next(nil, "vm1", name+"/1a", start, time.Hour)
	r.Result = result
	m.put(name+jobrecord.Suffix, r.Encode(), 0)
}

func (m *member) putInstance(service, address string) {
	m.put(roster.Prefix(service)+address, roster.Record{Phase: roster.Serving}.Encode(), 7)
	m.put(roster.Prefix(service)+address+roster.AliveSuffix, "", 8)
	m.put(service+"/"+address, `{"Addr":"`+address+`"}`, 9)
}

// changeAnything makes one change of a program, or of other keys.
func (m *member) changeAnything(rng *rand.Rand) {
	name, n := fmt.Sprint("p", rng.IntN(5)), rng.IntN(200)
	switch rng.IntN(12) {
	case 0:
		m.putJob(name, []string{"", jobrecord.OK, "exit status 3"}[n%3])
	case 1:
		m.put(name+"/1a", "", 0x1a)
	case 2:
		m.putInstance(name, fmt.Sprint("a:", n%9))
	case 3:
		m.put(name+"/7", []string{"b:1", "no address"}[n%2], 9)
	case 4:
		m.put(name+jobrecord.Suffix, "a setting now", 0)
	case 5:
		m.put(taskKey(name+keylayout.ClaimInfix, n), "", 9)
	case 6, 7:
		folder := name + []string{"/", keylayout.AsideInfix, "/setting-"}[rng.IntN(3)]
		for i := range rng.IntN(60) {
			m.put(taskKey(folder, n+i), "task", 0)
		}
	case 8:
		m.delete(wire.Prefix([]string{name + "/", name, roster.Prefix(name), ""}[n%20/6]))
	case 9:
		m.compact()
	default:
		kv := m.store.View()
		if e := kv.At(wire.Range{}, rng.IntN(kv.Keys()+1)); e != "" {
			m.delete(wire.One(e.Key()))
		}
	}
}

// fresh returns the report that a reader of all keys gets.
func (m *member) fresh(now time.Time) *overview.Report {
	v, kv := overview.New(), m.store.View()
	kv.Each(wire.Range{}, func(e mvcc.Entry) bool {
		record, err := kv.Load(e)
		require.NoError(m.t, err)
		f := record.Fields()
		v.Put(overview.Key{Name: f.Key, Value: f.Value, Lease: f.LeaseID, Created: f.CreateRevision,
			Modified: f.ModRevision})
		return true
	})
	return v.At(now)
}

func (m *member) snapshot() Snapshot { return m.tracker.Snapshot(m.t.Context()) }

func TestTheViewFollowsChangesCompactionsAndNewDatabases(t *testing.T) {
	for seed := range uint64(6) {
		m, rng := newMember(t, 1<<30), rand.New(rand.NewPCG(seed, 0))
		m.tick = []time.Duration{0, maxWait / 5}[seed%2] // so calls end halfway, between changes
		known, loading := 0, 0
		for range 400 {
			if rng.IntN(150) == 0 {
				m.replaceDatabase()
			}
			m.changeAnything(rng)
			if rng.IntN(2) == 0 {
				continue
			}
			s := m.snapshot()
			if s.Unknown == Loading {
				require.Nil(t, s.Report)
				loading++
				continue
			}
			require.Equal(t, m.fresh(s.Time), s.Report, "seed %d", seed)
			known++
		}
		require.Greater(t, known, 50)
		require.Equal(t, m.tick > 0, loading > 0)

		m.tick = 0
		m.delete(wire.Range{})
		require.Empty(t, m.snapshot().Report.Queues)
		require.Zero(t, m.tracker.keys.bytes)
		require.Empty(t, m.tracker.keys.inFolder)
	}
}

func TestACallVisitsOnlyTheKeysThatHaveChanged(t *testing.T) {
	m := newMember(t, 1<<30)
	for n := range 10_000 {
		m.put(fmt.Sprintf("settings/%05d", n), "value", 0)
	}
	m.snapshot()
	require.Greater(t, m.looks, 400, "the first call looks at the clock after each range")
	require.Zero(t, m.tracker.keys.bytes)

	m.looks = 0
	m.putJob("backup", "exit status 3")
	require.Len(t, m.snapshot().Report.Problems, 1)
	require.Less(t, m.looks, 10)
}

func TestSettingsWithTheNamesOfTasksCostNoMemory(t *testing.T) {
	m := newMember(t, 10_000)
	for n := range 1000 {
		m.put(taskKey(fmt.Sprint("tenants/", n, "/"), n), "premium", 0)
	}
	require.Empty(t, m.snapshot().Report.Queues)
	require.Zero(t, m.tracker.keys.bytes)

	m.put(keylayout.MarkKey("tenants/7"), "", 0)
	require.Equal(t, 1, m.snapshot().Report.Queues[0].Waiting)
}

func TestAnUnhealthyMemberHasNoReport(t *testing.T) {
	m := newMember(t, 1<<30)
	require.NotNil(t, m.snapshot().Report)
	m.sick = true
	require.Equal(t, Snapshot{Unknown: Unhealthy}, m.snapshot())
}

func TestALongQueueIsCutAndHidesNoOtherProblem(t *testing.T) {
	const maxBytes, tasks = 200_000, 3000
	m := newMember(t, maxBytes)
	for n := range tasks {
		m.put(taskKey("a/", n), "task", 0)
	}
	m.put(taskKey("z"+keylayout.AsideInfix, 0), "task", 0)
	m.put(keylayout.MarkKey("a"), "", 0)
	m.put(keylayout.MarkKey("z"), "", 0)
	m.putJob("zz", "exit status 3")
	for done := 0; done < tasks-300; done += 700 {
		m.delete(wire.Range{Lo: "a/", Hi: taskKey("a/", done)})
		s := m.snapshot()
		require.Equal(t, map[string]bool{"a": true}, s.Partial)
		require.Equal(t, m.fresh(s.Time).Queues[0].Oldest, s.Report.Queues[0].Oldest)
		require.Len(t, s.Report.Problems, 3)
		require.LessOrEqual(t, m.tracker.keys.bytes, int64(maxBytes))
	}

	m.delete(wire.Range{Lo: "a/", Hi: taskKey("a/", tasks-300)})
	s := m.snapshot()
	require.Empty(t, s.Partial)
	require.Equal(t, m.fresh(s.Time), s.Report)
}

func TestBeyondTheMemoryOnlyTheLargestSubjectIsUnknown(t *testing.T) {
	adds := map[overview.Subject]func(m *member, name string){
		overview.Services: func(m *member, name string) { m.putInstance(name, "a:1") },
		overview.Jobs:     func(m *member, name string) { m.putJob(name, "exit status 3") },
		overview.Queues:   func(m *member, name string) { m.put(keylayout.MarkKey(name), "", 0) },
	}
	for large, add := range adds {
		m := newMember(t, 10_000)
		for subject, add := range adds { // before and after the many in the order of the keys
			add(m, "a-"+string(subject))
			add(m, "z-"+string(subject))
		}
		for n := range 100 {
			add(m, fmt.Sprint("many/", n))
		}
		sizes := func(s Snapshot) map[overview.Subject]int {
			return map[overview.Subject]int{overview.Services: len(s.Report.Services),
				overview.Jobs: len(s.Report.Jobs), overview.Queues: len(s.Report.Queues)}
		}
		s := m.snapshot()
		for subject, n := range sizes(s) {
			if subject == large {
				require.Equal(t, TooMany, s.UnknownOf(subject))
				require.Zero(t, n)
			} else {
				require.Empty(t, s.UnknownOf(subject))
				require.Equal(t, 2, n, "%s beside many %s", subject, large)
			}
		}
		require.Equal(t, TooMany, s.UnknownOf(""))
		require.Zero(t, m.tracker.keys.bytesOf[large])

		m.delete(wire.Prefix("many/"))
		m.delete(wire.Prefix(keylayout.RecordRoot + "many/"))
		m.now = m.now.Add(retryTooMany)
		s = m.snapshot()
		require.Empty(t, s.TooMany)
		require.Equal(t, m.fresh(s.Time), s.Report)
	}
}

func TestWithoutProgramsTheProblemsCostNoView(t *testing.T) {
	m := newMember(t, 1<<30)
	m.put("web/a:1", `{"Addr":"a:1"}`, 9)
	m.put("lock/1a", "", 0x1a)
	m.put("config/color", "blue", 0)
	m.put(taskKey("tenants/", 0), "premium", 0)
	require.Empty(t, m.tracker.ForProblems(t.Context()).Report.Problems)
	require.Nil(t, m.tracker.keys)
}

func TestTheScoutMissesNoProblem(t *testing.T) {
	found := 0
	for seed := range uint64(100) {
		m, rng := newMember(t, 1<<30), rand.New(rand.NewPCG(seed, 1))
		for range 8 {
			if rng.IntN(8) == 0 {
				m.replaceDatabase()
			}
			m.changeAnything(rng)
			s := m.tracker.ForProblems(t.Context())
			require.Equal(t, m.fresh(s.Time).Problems, s.Report.Problems, "seed %d", seed)
			found += len(s.Report.Problems)
		}
	}
	require.Greater(t, found, 100)
}

// BenchmarkScrapeWithoutPrograms has the worst case: all keys have changed since the last scrape.
func BenchmarkScrapeWithoutPrograms(b *testing.B) {
	const keys = 100_000
	m := newMember(b, 1<<30)
	for n := range keys {
		m.put(fmt.Sprintf("/registry/events/default/pod-%d.17a", n), "value", 9)
	}
	for b.Loop() {
		m.tracker.scout = scout{}
		require.Empty(b, m.tracker.ForProblems(b.Context()).Report.Problems)
	}
	b.ReportMetric(float64(b.Elapsed().Nanoseconds())/float64(b.N)/keys, "ns/key")
}
