package publish

import (
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/cairn-kv/cairn/bench/report"
)

func TestThePagesShowAPacedLoad(t *testing.T) {
	etcd := []report.Sample{{report.CPUPerSecond: 0.3, report.Memory: 200e6, report.P99: 0.02,
		report.Failed: 7, report.PageCache: 90e6}}
	cairn := []report.Sample{{report.CPUPerSecond: 0.1, report.Memory: 400e6, report.P99: 0.01,
		report.Failed: 0, report.PageCache: 45e6}}
	pages, err := render(root, &report.Report{Rows: []*report.Row{
		{Work: "paced: Kubernetes with 2000 nodes", Etcd: etcd, Cairn: cairn},
		{Work: "paced: a registry of 2000 instances", Etcd: etcd, Cairn: cairn}}})
	require.NoError(t, err)

	const row = "| Kubernetes with 2,000 nodes"
	require.Contains(t, pages[page], row+" | 100 ms / 300 ms: 3.0 | "+
		"400.0 MB / 200.0 MB: 0.50, **cairn loses** | | 45.0 MB / 90.0 MB: 2.0 | "+
		"10.0 ms / 20.0 ms: 2.0 | |\n")
	require.Contains(t, pages[page], "2,000 nodes, failed calls: etcd 7, cairn 0.\n")
	require.Contains(t, pages[allRows],
		row+" | resident memory | 200.0 MB | 400.0 MB | 0.50, **cairn loses** |\n")
	require.Contains(t, pages[allRows], "\n- a registry of 300 instances\n", "a missing row")
}

func TestThePagesNameTheRowsOfALaterRun(t *testing.T) {
	samples := []report.Sample{{report.P99: 0.01, report.Window: 1.5}}
	later := &report.Report{Machine: report.Machine{Cores: 64, CPU: "Other"},
		Source: report.Source{Commit: "1234abcd", Etcd: "3.9.9", Command: "the command"},
		Rows: []*report.Row{
			{Work: "a new member receives 100000 keys", Etcd: samples, Cairn: samples},
			{Work: "paced: Kubernetes with 100 nodes", Etcd: samples, Cairn: samples}}}
	pages, err := render(root, new(report.Report).With(later))
	require.NoError(t, err)

	for _, name := range []string{page, allRows} {
		require.Contains(t, pages[name], "- **Rows of another run:** large store: puts while a "+
			"new member joins; Kubernetes with 100 nodes.\n  They compare cairn at commit "+
			"1234abcd with etcd 3.9.9, on 64 cores (Other)")
	}
	require.Contains(t, pages[page], "covers the first 1.50 s")
	require.Contains(t, pages["README.md"], "The rows come from several runs")
}

func TestThePagesNameCallsThatFailOnlyWithCairn(t *testing.T) {
	pages, err := render(root, &report.Report{Rows: []*report.Row{{
		Work:  "paced: a registry of 300 instances",
		Etcd:  []report.Sample{{report.P99: 0.01, report.Failed: 0, report.Lost: 0}},
		Cairn: []report.Sample{{report.P99: 0.01, report.Failed: 3, report.Lost: 2}}}}})
	require.NoError(t, err)
	require.Contains(t, pages[page], "300 instances, failed calls: etcd 0, cairn 3.\n")
	require.Contains(t, pages[page], ": etcd 0, cairn 2.\n")
}

func TestARunWithoutAJoinHasNoNoteAboutIt(t *testing.T) {
	pages, err := render(root, new(report.Report))
	require.NoError(t, err)
	require.NotContains(t, pages[page], "of a join")
}
