package publish

import (
	"strings"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/cairn-kv/cairn/bench/report"
)

func TestDisksShowOnlyWhatWasMeasured(t *testing.T) {
	text := func(template string, rows ...diskRow) string {
		var b strings.Builder
		require.NoError(t, templates.ExecuteTemplate(&b, template, diskRows(rows)))
		return b.String()
	}
	lost := diskRow{report.DiskRow{Name: "poor: 200 puts/s, quiet",
		Cairn:   report.DiskResult{Program: "cairn 1", Sample: report.Sample{report.P99: 2}},
		Other:   report.DiskResult{Program: "etcd 3", Sample: report.Sample{report.P99: 1}},
		Targets: []report.Target{{Metric: report.P99, Bound: report.TimesAtMost, Value: 1}}}}
	alone, won := lost, lost
	alone.Other, won.Other.Sample = report.DiskResult{}, report.Sample{report.P99: 4}
	old, unfinished := won, won
	old.Against, old.Other.Program = true, "cairn 0"
	unfinished.Cairn.Problem = "no end\nthe log"

	require.Empty(t, text("disks"))
	for want, row := range map[string]diskRow{
		"| 2.00 s / 1.00 s |  |  | **p99 <= 1x: missed (2.00)** |": lost,
		"| p99 <= 1x: met (0.50) |":                                won,
		"| 2.00 s / - |  |  | p99 <= 1x: not compared |":           alone,
		"quiet, beside cairn 0 |":                                  old,
		"| **missed**: cairn 1: no end |":                          unfinished,
	} {
		require.Contains(t, text("disks", row), want)
	}
}
