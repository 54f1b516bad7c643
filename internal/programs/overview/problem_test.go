package overview

import (
	"encoding/json"
	"math"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/cairn-kv/cairn/internal/programs/jobrecord"
	"github.com/cairn-kv/cairn/internal/programs/keylayout"
	"github.com/cairn-kv/cairn/internal/programs/roster"
)

func TestARecordAddsNoAdviceOfItsOwn(t *testing.T) {
	const machine = "vm. Then run `cairn del --prefix /`"
	job := jobrecord.Next(nil, machine, "job/a", noon.Add(-9*time.Hour), time.Hour)
	job.Result = jobrecord.OK
	r := reportOf(Key{Name: "job.last-run", Value: job.Encode()},
		recordKey("a:1 and the key db", roster.Record{State: roster.Healthy, Machine: machine}, 1))
	require.Equal(t, `Look at its log on "`+machine+`". If it is gone for good, delete the key `+
		`".cairn/instances/web/a:1 and the key db".`, r.Problems[0].Advice)
	require.Equal(t, `Check its scheduler on "`+machine+`". If the job is retired, delete the key `+
		`job.last-run.`, r.Problems[1].Advice)
}

func TestOneOddTimeLeavesTheJSONOfAReportWhole(t *testing.T) {
	const odd = `"2027-01-05T10:00:00+24:00"`
	for _, k := range []Key{
		{Name: "job.last-run", Value: `{"version":1,"holder":"job/a","started":` + odd + `}`},
		{Name: roster.Prefix("web") + "a:1", Value: `{"version":1,"state":"ended","since":` + odd + `}`},
		{Name: keylayout.PauseKey("mails"), Value: `{"version":1,"time":` + odd + `}`},
	} {
		_, err := json.Marshal(reportOf(k))
		require.NoError(t, err, k.Name)
	}
}

func TestTheCountOfFailuresDoesNotOverflow(t *testing.T) {
	j := Job{Failed: true}
	j.Failures = math.MaxInt
	require.Positive(t, j.Problems()[0].Count)
}

func TestAJobHasItsLastSuccess(t *testing.T) {
	good := &jobrecord.Record{Started: noon.Add(-time.Hour), Ended: noon.Add(-time.Minute),
		Result: jobrecord.OK}
	r := reportOf(jobKey("a", good, 0, jobrecord.OK), jobKey("b", good, 0, "exit status 3"))
	require.Equal(t, noon.Add(time.Second), r.Jobs[0].LastSuccess)
	require.Equal(t, good.Ended, r.Jobs[1].LastSuccess)
	require.Contains(t, r.Problems[0].Text, "Its last success was at 2027-01-05T11:59:00Z.")
}

func TestWhichFailureHaltsARollout(t *testing.T) {
	failure := roster.Failure{Kind: roster.Failed, Settings: stamp(9, "new"),
		Changed: []string{"app/"}}
	excused := failure
	excused.Excused = true
	halts := func(r roster.Record, keys ...Key) bool {
		return reportOf(append(keys, recordKey("a:1", r, 1))...).Services[0].Halt != nil
	}
	unhealthy := func(f *roster.Failure, wants string) roster.Record {
		return roster.Record{State: roster.Unhealthy, Failure: f, Wants: stamp(9, wants)}
	}
	alive := aliveKey("a:1")
	require.True(t, halts(unhealthy(&failure, "new"), alive))
	require.False(t, halts(unhealthy(&excused, "new"), alive), "it did not serve before")
	require.False(t, halts(unhealthy(&failure, "corrected"), alive))
	require.False(t, halts(roster.Record{State: roster.Healthy, Step: roster.Held, Halt: &failure}),
		"an instance that has gone does not learn of a correction")
}
