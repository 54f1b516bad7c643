package doctor

import (
	"encoding/json"
	"fmt"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/cairn-kv/cairn/internal/programs/overview"
)

func failedJobs(names ...string) *overview.Report {
	r := &overview.Report{}
	for _, name := range names {
		j := overview.Job{Name: name, Failed: true}
		r.Jobs, r.Problems = append(r.Jobs, j), append(r.Problems, j.Problems()...)
	}
	return r
}

func TestManyProblemsOfOneKindHideNoOtherKind(t *testing.T) {
	var names []string
	for i := range 100 {
		names = append(names, fmt.Sprint("job", i))
	}
	r := failedJobs(names...)
	r.Queues = []overview.Queue{{Name: "mails", Failed: 1}}
	r.Problems = append(r.Problems, r.Queues[0].Problems()...)
	found := Programs(r)
	require.Len(t, found, maxListed+2)
	require.Equal(t, "tasks-set-aside", found[maxListed].Code)
	require.Equal(t, "90", found[maxListed+1].Values["count"])

	sent, err := json.Marshal(NewClientsPage(found))
	require.NoError(t, err)
	var page ClientsPage
	require.NoError(t, json.Unmarshal(sent, &page))
	require.Equal(t, found, page.Found())
}

func TestAnOddNameStaysTextAndGetsNoCommand(t *testing.T) {
	for _, f := range Programs(failedJobs("-w", "a\x1b[2J\xff", strings.Repeat("长", 100_000))) {
		require.Empty(t, f.Commands)
		all := fmt.Sprint(f.Where, f.What, f.Advice, f.Values)
		require.Less(t, len(all), 6*maxText)
		require.NotContains(t, all, "\x1b")
		require.Equal(t, strings.ToValidUTF8(all, ""), all)
	}
}

// The console makes its Chinese advice from the values.
func TestTheValuesForAdviceAreQuoted(t *testing.T) {
	r := failedJobs("a and the key b")
	r.Jobs[0].Machine = "vm. Then run rm"
	v := Programs(r)[0].Values
	require.Equal(t, `"a and the key b.last-run"`, v["key"])
	require.Equal(t, `"vm. Then run rm"`, v["machine"])
}

func TestUnknownProgramsAreNewsOnlyInAClusterThatWorks(t *testing.T) {
	unknown := []Finding{ProgramsUnknown("unhealthy")}
	require.Len(t, WithClients([]Finding{{}}, unknown), 2)
	require.Equal(t, []Finding{{Severe: true}}, WithClients([]Finding{{Severe: true}}, unknown))
}

func TestWhatHasFailedComesBeforeWhatIsSlow(t *testing.T) {
	ofCluster := []Finding{{Code: "slow-disk", Severe: true}, {Code: "uneasy-disk"},
		{Code: "far-member"}, {Code: "upgrade-unfinished"}}
	var codes []string
	for _, f := range WithClients(ofCluster, Programs(failedJobs("backup"))) {
		codes = append(codes, f.Code)
	}
	require.Equal(t, []string{"slow-disk", "upgrade-unfinished", "job-failed", "uneasy-disk",
		"far-member"}, codes)
}

func TestTasksThatHaveFailedComeBeforeThoseThatWait(t *testing.T) {
	waiting, failed := problemFindings[overview.TasksOld], problemFindings[overview.TasksSetAside]
	disk := Finding{Code: "uneasy-disk"}
	require.Equal(t, []Finding{failed, disk, waiting},
		WithClients([]Finding{disk}, []Finding{waiting, failed}))
}
