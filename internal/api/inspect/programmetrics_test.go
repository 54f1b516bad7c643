package inspect

import (
	"fmt"
	"maps"
	"os"
	"regexp"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/cairn-kv/cairn/internal/api/programs"
	"github.com/cairn-kv/cairn/internal/programs/overview"
)

func troubledReport() *overview.Report {
	r := &overview.Report{Queues: []overview.Queue{{Name: "mails", Failed: 2}},
		Services: []overview.Service{{Name: "web"}}}
	for _, name := range []string{"good1", "good2", "sick1", "sick2"} {
		j := overview.Job{Name: name, Failed: name[0] == 's'}
		j.Started = time.Unix(1, 0)
		r.Jobs, r.Problems = append(r.Jobs, j), append(r.Problems, j.Problems()...)
	}
	r.Problems = append(r.Problems, r.Queues[0].Problems()...)
	return r
}

func TestEachSubjectHasItsShareOfTheSeries(t *testing.T) {
	const queue = "mails mails mails mails mails mails "
	for room, want := range map[int]string{
		3:  "web sick1 mails problems=1 figures=9",
		7:  "web sick1 sick2 sick1 mails problems=0 figures=8",
		12: "web sick1 sick2 sick1 sick2 good1 " + queue + "problems=0 figures=1",
		13: "web sick1 sick2 sick1 sick2 good1 good2 " + queue + "problems=0 figures=0",
	} {
		var got []string
		for _, s := range namedSeries(programs.Snapshot{Report: troubledReport()}, room) {
			if s.desc == programsOmitted {
				got = append(got, fmt.Sprint(s.labels[0], "=", s.value))
			} else {
				got = append(got, s.labels[0])
			}
		}
		require.Equal(t, want, strings.Join(got, " "), room)
	}
}

func TestProblemsAreCountedAsFarAsTheyAreKnown(t *testing.T) {
	countsOf := func(s programs.Snapshot) map[string]float64 {
		counts := map[string]float64{}
		for _, s := range countSeries(s) {
			counts[strings.Join(s.labels, "")] = s.value
		}
		return counts
	}
	counts := countsOf(programs.Snapshot{Report: troubledReport(),
		TooMany: []overview.Subject{overview.Services}})
	require.Subset(t, counts, map[string]float64{"": 1, "services": 1, "jobs": 0, "job_failed": 2,
		"job_hangs": 0, "tasks_set_aside": 1})
	require.NotContains(t, counts, "instances_lost")

	loading := programs.Snapshot{Unknown: programs.Loading}
	require.Equal(t, map[string]float64{"": 0}, countsOf(loading))
	require.Empty(t, namedSeries(loading, 10))
}

func TestEachKindOfProblemHasACountAndAnAlert(t *testing.T) {
	valuesIn := func(file, pattern string) (values []overview.ProblemKind) {
		text, err := os.ReadFile(file)
		require.NoError(t, err)
		for _, m := range regexp.MustCompile(pattern).FindAllSubmatch(text, -1) {
			values = append(values, overview.ProblemKind(m[1]))
		}
		return values
	}
	kinds := slices.Concat(slices.Collect(maps.Values(overview.ProblemKinds))...)
	require.ElementsMatch(t, kinds,
		valuesIn("../../programs/overview/problem.go", `ProblemKind = "(\w+)"`))
	require.ElementsMatch(t, kinds,
		valuesIn("../../../deploy/monitoring/alerts.yaml", `expr: .*\{problem="(\w+)"\}`))
}

func TestLongNamesGetShortAndDifferentLabels(t *testing.T) {
	long := strings.Repeat("长", 5000)
	require.NotEqual(t, nameLabel(long+"a"), nameLabel(long+"b"))
	require.Less(t, len(nameLabel(long)), 250)
	require.Equal(t, `a\xff`, nameLabel("a\xff"))
}
