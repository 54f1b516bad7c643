package publish

import (
	"slices"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/cairn-kv/cairn/bench/report"
)

func TestTheSummaryHasEachLossOfTheKeptRun(t *testing.T) {
	pages, err := Pages(root)
	require.NoError(t, err)
	for text := range strings.Lines(pages[allRows]) {
		// The paced loads have a table of another form: see TestThePagesShowAPacedLoad.
		isPaced := slices.ContainsFunc(pacedRows, func(r row) bool {
			return strings.HasPrefix(text, "| "+r.label+" |")
		})
		if strings.Contains(text, "**cairn loses**") && !isPaced {
			require.Contains(t, pages[page], strings.TrimPrefix(text, "| "))
		}
	}
	require.NotContains(t, pages[page], "missed", "our own targets are not for users")
}

// A headline that names no figure, as after a change of a label, would vanish without a word.
func TestTheKeptRunsHaveEachHeadline(t *testing.T) {
	pages, err := Pages(root)
	require.NoError(t, err)
	for _, h := range headlines {
		name := line{Figure: &report.Figure{Metric: h.metric}}.MetricName()
		require.Contains(t, pages[page], "| "+h.label+" | "+name+" |")
	}
}

func TestALossNeedsNoHeadline(t *testing.T) {
	const shown = "| lease keep-alive, 1000 clients |"
	for name, c := range map[string]struct {
		etcd, cairn []float64
		want        bool
	}{
		"a gain":                   {[]float64{100, 110}, []float64{300, 310}, false},
		"a loss":                   {[]float64{100, 110}, []float64{98, 99}, true},
		"ranges overlap":           {[]float64{100, 110}, []float64{90, 101}, false},
		"once, a small difference": {[]float64{100}, []float64{97}, false},
		"once, a loss":             {[]float64{100}, []float64{90}, true},
	} {
		row := &report.Row{Work: "lease keep-alive, 1000 clients"}
		for i := range c.etcd {
			row.Etcd = append(row.Etcd, report.Sample{report.Throughput: c.etcd[i]})
			row.Cairn = append(row.Cairn, report.Sample{report.Throughput: c.cairn[i]})
		}
		pages, err := render(root, &report.Report{Rows: []*report.Row{row}})
		require.NoError(t, err)
		require.Contains(t, pages[allRows], shown, name)
		require.Equal(t, c.want, strings.Contains(pages[page], shown), name)
	}
}

func TestTheSummaryHasTheLossesOfSeparateRuns(t *testing.T) {
	v := view{
		Disks: diskRows{{report.DiskRow{Name: "poor: a backup",
			Other: report.DiskResult{Sample: report.Sample{report.Time: 1, report.P99: 5}},
			Cairn: report.DiskResult{Sample: report.Sample{report.Time: 2, report.P99: 1}}}},
			{report.DiskRow{Name: "poor: quick refusals", Seconds: 15,
				Other: report.DiskResult{Sample: report.Sample{report.P50: 1,
					report.Failed: 100, report.Throughput: 5}},
				Cairn: report.DiskResult{Sample: report.Sample{report.P50: 2}}}}},
		Sick: report.SickRun{Rows: []report.SickRow{{Fault: "a cut",
			Etcd:  report.SickSample{WatchSeconds: 0.002},
			Cairn: report.SickSample{WatchSeconds: 0.011, LeasesLost: 1}}}},
		Lists: []report.ListsRow{{Route: "the proxy", Figure: "CPU", Etcd: 100, Cairn: 125}},
	}
	var b strings.Builder
	require.NoError(t, templates.ExecuteTemplate(&b, "lines", v.summarize().Conditions))
	require.Equal(t, `| disk model poor: a backup | time | 1.00 s | 2.00 s | 0.50, **cairn loses** |
| unhealthy member (a cut) | leases lost | 0 | 1 | **cairn loses** |
| Kubernetes on the proxy, CPU | time | 100 ms | 125 ms | 0.80, **cairn loses** |
`, b.String())
}

func TestAGainIsJudgedAsItIsPrinted(t *testing.T) {
	l := measuredOnce("", report.Time, 1.46, 1)
	require.Equal(t, "1.5", l.Verdict())
	require.True(t, l.IsAhead())
}
