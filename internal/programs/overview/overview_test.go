package overview

import (
	"fmt"
	"math/rand/v2"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/cairn-kv/cairn/internal/programs/jobrecord"
	"github.com/cairn-kv/cairn/internal/programs/roster"
	"github.com/cairn-kv/cairn/internal/wire"
	"github.com/cairn-kv/cairn/internal/wire/follow"
)

var noon = time.Date(2027, 1, 5, 12, 0, 0, 0, time.UTC)

func reportOf(keys ...Key) *Report {
	v := New()
	for _, k := range keys {
		if !NeedsValue(k.Name, k.Lease) {
			k.Value = ""
		}
		v.Put(k)
	}
	return v.At(noon)
}

func kindsOf(r *Report) (kinds []ProblemKind) {
	for _, p := range r.Problems {
		kinds = append(kinds, p.Kind)
	}
	return kinds
}

func recordKey(address string, r roster.Record, revision int64) Key {
	return Key{roster.Prefix("web") + address, r.Encode(), 1, revision, revision}
}

func aliveKey(address string) Key {
	return Key{Name: roster.Prefix("web") + address + roster.AliveSuffix, Lease: 2}
}

func listedKey(address string, revision int64) Key {
	return Key{"web/" + address, `{"Addr":"` + address + `"}`, 3, revision, revision}
}

func stamp(revision int64, id string) *roster.Stamp {
	return &roster.Stamp{Revision: revision, Change: revision,
		Layers: []roster.Layer{{Prefix: "app/", ID: id}}}
}

func TestWhichInstanceIsLost(t *testing.T) {
	type record = roster.Record
	const alive, dead, lost, fine = true, false, true, false
	for _, c := range []struct {
		why    string
		record record
		alive  bool
		state  State
		lost   bool
	}{
		{"it serves", record{Phase: roster.Serving}, alive, Healthy, fine},
		{"a deploy", record{Phase: roster.Starting}, alive, Starting, fine},
		{"a stop begins", record{Phase: roster.Terminating}, alive, Stopping, fine},
		{"a stop", record{Phase: roster.Ended, Reason: roster.Stopped}, dead, Ended, fine},
		{"a kill after a slow stop", record{Phase: roster.Terminating}, dead, Ended, fine},
		{"an exit with 0", record{Phase: roster.Ended, Reason: roster.Completed}, dead, Ended,
			fine},
		{"its turn", record{Phase: roster.Restarting}, alive, Restarting, fine},
		{"a drained machine is shut off", record{Phase: roster.Serving, Drained: true}, dead,
			Vanished, fine},
		{"a later release", record{Phase: "asleep"}, alive, Unknown, fine},
		{"bad checks", record{Phase: roster.Unhealthy, Reason: roster.ChecksFailed}, alive,
			Unhealthy, lost},
		{"a crash", record{Phase: roster.Ended, Reason: roster.Crashed}, dead, Ended, lost},
		{"a missing program", record{Phase: roster.Ended, Reason: roster.StartFailed}, dead, Ended,
			lost},
		{"a start after a crash", record{Phase: roster.Starting, Reason: roster.Crashed}, alive,
			Starting, lost},
		{"a kill", record{Phase: roster.Serving}, dead, Vanished, lost},
	} {
		keys := []Key{recordKey("a:1", c.record, 5)}
		if c.alive {
			keys = append(keys, aliveKey("a:1"))
		}
		r := reportOf(keys...)
		in := r.Services[0].Instances[0]
		require.Equal(t, c.state, in.State, c.why)
		require.Equal(t, c.lost, in.Lost, c.why)
		require.Equal(t, c.lost, len(r.Problems) == 1, c.why)
		require.Empty(t, reportOf(append(keys, Key{Name: "web/a:1/drained"})...).Problems, c.why)
	}

	r := reportOf(Key{Name: roster.Prefix("web") + "a:1", Value: `{"version":3}`, Lease: 1})
	require.Equal(t, Unknown, r.Services[0].Instances[0].State)
	require.Empty(t, r.Problems)
}

func TestASuccessorEndsOneLoss(t *testing.T) {
	crashed := roster.Record{Phase: roster.Ended, Reason: roster.Crashed}
	healthy := roster.Record{Phase: roster.Serving, Ready: true}
	keys := []Key{recordKey("old:1", healthy, 1), aliveKey("old:1"),
		recordKey("a:1", crashed, 5), recordKey("b:1", crashed, 6)}
	keys[2].Created, keys[3].Created = 2, 3 // both have run beside each other
	require.Equal(t, 2, reportOf(keys...).Services[0].Lost)
	keys = append(keys, recordKey("new:1", roster.Record{Phase: roster.Serving}, 7),
		aliveKey("new:1"))
	require.Equal(t, 2, reportOf(keys...).Services[0].Lost, "one check proves little")
	keys = append(keys, recordKey("new:1", healthy, 7))
	require.Equal(t, 1, reportOf(keys...).Services[0].Lost)

	s := reportOf(recordKey("a:1", crashed, 5), listedKey("a:1", 9)).Services[0]
	require.Equal(t, []Instance{{Address: "a:1", Listed: true, Key: "web/a:1", State: Registered}},
		s.Instances, "a program without a record has the address now")
}

func TestARecordFitsTheKeyOfEachLayout(t *testing.T) {
	r := reportOf(
		Key{"traefik/http/services/web/loadbalancer/servers/a-1/url", "http://a:1", 3, 6, 6},
		Key{roster.Prefix("traefik/http/services/web") + "a:1",
			roster.Record{Phase: roster.Serving, Machine: "vm"}.Encode(), 1, 7, 7},
		Key{"web/node-1", "b:1", 3, 6, 6}, Key{"config/database", "db:5432", 0, 6, 6})
	require.Len(t, r.Services, 2)
	require.Len(t, r.Services[0].Instances, 1)
	require.Equal(t, "vm", r.Services[0].Instances[0].Machine)
	require.Equal(t, 1, r.Services[0].Listed)
	require.Equal(t, Registered, r.Services[1].Instances[0].State)
}

func TestAMarkWithoutAnInstance(t *testing.T) {
	s := reportOf(Key{Name: "web/a:1/drained"}, Key{Name: "web/a:2/drained"},
		recordKey("a:1", roster.Record{Phase: roster.Serving, Drained: true}, 1),
		aliveKey("a:1")).Services[0]
	require.Len(t, s.Instances, 1)
	require.Equal(t, []Mark{{"web/a:2/drained", "a:2"}}, s.Marks)
}

func TestAHaltedRollout(t *testing.T) {
	state := Key{Name: roster.StateKey("web"), Lease: 4, Modified: 10,
		Value: roster.State{ID: "x", Stable: 5, Target: 9}.Encode()}
	a := roster.Record{Phase: roster.Serving, Machine: "vm", Rollout: "x", Runs: stamp(3, "old"),
		Wants: stamp(9, "new")}
	b := a
	b.Runs = stamp(2, "old") // it has not watched the last change, which was a deletion
	report := func() *Report {
		return reportOf(state, recordKey("a:1", a, 11), aliveKey("a:1"), recordKey("b:1", b, 11),
			aliveKey("b:1"))
	}
	require.Empty(t, report().Problems)
	require.Equal(t, Waiting, report().Services[0].Instances[0].Step)

	for _, reason := range []roster.Reason{roster.Crashed, roster.Refused, roster.KeysLost} {
		a.Failure = &roster.Failure{Settings: a.Wants, Reason: reason, Cause: "the cause"}
		r := report()
		require.Equal(t, []ProblemKind{RolloutHalted}, kindsOf(r))
		require.Equal(t, &Halt{roster.Halt{Reason: reason, Cause: "the cause", Revision: 9,
			Prefixes: []string{"app/"}, Instance: "a:1", Machine: "vm",
			NoTries: reason == roster.KeysLost}, 2}, r.Services[0].Halt)
		for _, in := range r.Services[0].Instances {
			require.Equal(t, [2]int64{3, 9}, [2]int64{in.Settings, in.Wants})
		}
	}

	require.Empty(t, reportOf(state).Services, "its instances have ended long ago")
	state.Value = roster.AfterRestore("x", follow.Position{Revision: 9}).Encode()
	require.Equal(t, []ProblemKind{RolloutHalted}, kindsOf(reportOf(state)))
}

func TestAnInstanceInItsTurnIsAwaited(t *testing.T) {
	state := roster.State{ID: "x", Stable: 9, Target: 9,
		Turn: &roster.Turn{Number: 10, Holders: []string{"p"}}}
	a := roster.Record{Process: "p", Phase: roster.Serving, Ready: true, Rollout: "x",
		Runs: stamp(9, "new"), Wants: stamp(9, "new")}
	progress := func() Progress {
		r := reportOf(Key{Name: roster.StateKey("web"), Value: state.Encode(), Modified: 10},
			recordKey("a:1", a, 11), aliveKey("a:1"), listedKey("a:1", 11))
		return r.Services[0].Progress(Goal{Newest: map[string]*roster.Stamp{"app/": a.Wants},
			At: follow.Position{Revision: 11}})
	}
	require.False(t, progress().Reached)
	require.Zero(t, progress().Serving)
	require.Equal(t, Trying, progress().Awaited.Step)
	a.Turn = 10
	require.True(t, progress().Reached)
}

func jobKey(name string, last *jobrecord.Record, age time.Duration, result string) Key {
	r := jobrecord.Next(last, "vm", name+"/a", noon.Add(-age), time.Hour)
	if result != "" {
		r.Ended, r.Result = r.Started.Add(time.Second), result
	}
	return Key{Name: name + jobrecord.Suffix, Value: r.Encode()}
}

func TestTheProblemsOfAJob(t *testing.T) {
	holder := Key{Name: "job/a", Lease: 0xa}
	failed := &jobrecord.Record{Result: "exit status 3"}
	old := `{"version":1,"started":"2020-01-01T00:00:00Z","result":"ok","holder":"job/a"}`
	for why, c := range map[string]struct {
		keys []Key
		want []ProblemKind
	}{
		"ok":             {[]Key{jobKey("job", failed, time.Hour, jobrecord.OK)}, nil},
		"running":        {[]Key{jobKey("job", nil, time.Hour, ""), holder}, nil},
		"without period": {[]Key{{Name: "job.last-run", Value: old}}, nil},
		"failed":         {[]Key{jobKey("job", nil, 0, "stopped")}, []ProblemKind{JobFailed}},
		"runs again":     {[]Key{jobKey("job", failed, 0, ""), holder}, []ProblemKind{JobFailed}},
		"runner killed":  {[]Key{jobKey("job", nil, 0, "")}, []ProblemKind{JobFailed}},
		"overdue": {[]Key{jobKey("job", nil, 3*time.Hour, jobrecord.OK)},
			[]ProblemKind{JobOverdue}},
		"hangs": {[]Key{holder, jobKey("job", nil, 3*time.Hour, "")}, []ProblemKind{JobHangs}},
	} {
		r := reportOf(c.keys...)
		require.Len(t, r.Jobs, 1, why)
		require.Equal(t, c.want, kindsOf(r), why)
	}
}

func TestChangesGiveTheResultOfOneRead(t *testing.T) {
	choices := []Key{listedKey("a:1", 3), {Name: "web/a:1", Value: "a setting"}, aliveKey("a:1"),
		recordKey("a:1", roster.Record{Phase: roster.Serving}, 4), {Name: "web/a:1/drained"},
		recordKey("a:1", roster.Record{Phase: roster.Unhealthy}, 2), {"web/x", "a:1", 4, 3, 3},
		jobKey("job", nil, 0, ""), {Name: "job.last-run", Value: "a setting"},
		{Name: "job/a", Lease: 0xa}, {Name: "job/a"}}
	random, v, present := rand.New(rand.NewPCG(1, 2)), New(), map[string]Key{}
	for range 2000 {
		k := choices[random.IntN(len(choices))]
		if random.IntN(3) == 0 {
			v.Delete(k.Name)
			delete(present, k.Name)
		} else {
			v.Put(k)
			present[k.Name] = k
		}
		var keys []Key
		for _, k := range present {
			keys = append(keys, k)
		}
		require.Equal(t, reportOf(keys...), v.At(noon))
	}
	for name := range present {
		v.Delete(name)
	}
	require.Equal(t, newServices(), v.services)
	require.Equal(t, newJobs(), v.jobs)
}

func TestRanges(t *testing.T) {
	require.Equal(t, []wire.Range{{}}, Ranges(""))
	for _, key := range []string{"web/a:1", "web.last-run", ".cairn/instances/web/a:1"} {
		count := 0
		for _, r := range Ranges("web/") {
			if r.Contains(key) {
				count++
			}
		}
		require.Equal(t, 1, count, key)
	}
}

func BenchmarkServicesAndJobs(b *testing.B) {
	for _, jobs := range []int{100, 1000} {
		var keys []Key
		for i := range 5 * jobs {
			address := fmt.Sprint("a:", i+1)
			r := roster.Record{Phase: roster.Serving, Runs: stamp(3, "a"), Wants: stamp(3, "a")}
			keys = append(keys, recordKey(address, r, 1), aliveKey(address), listedKey(address, 2))
		}
		for i := range jobs {
			keys = append(keys, jobKey(fmt.Sprint("job", i), nil, 0, jobrecord.OK))
		}
		size := fmt.Sprintf("%d instances and %d jobs", 5*jobs, jobs)
		v := New()
		b.Run("put/"+size, func(b *testing.B) {
			for b.Loop() {
				v = New()
				for _, k := range keys {
					v.Put(k)
				}
			}
		})
		b.Run("report/"+size, func(b *testing.B) {
			for b.Loop() {
				v.At(noon)
			}
		})
	}
}
