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
		recordKey("a:1 and the key db", roster.Record{Phase: roster.Serving, Machine: machine}, 1))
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
