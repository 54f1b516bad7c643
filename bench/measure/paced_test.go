package measure

import (
	"strings"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/cairn-kv/cairn/bench/report"
)

// A paced load counts a failed call, and goes on. So a wrong model would still give figures.
func TestPacedLoadsMakeCallsThatSucceed(t *testing.T) {
	r := &Run{Etcd: etcdProgram, Cairn: cairnProgram, Dir: t.TempDir(), Plan: Tiny(), Log: t.Logf,
		Want: func(work string) bool { return strings.HasPrefix(work, "paced: ") }}
	rep, err := r.Do(t.Context())
	require.NoError(t, err)
	require.Len(t, rep.Rows, 4+len(registrySizes))
	for _, row := range rep.Rows {
		for _, m := range []report.Metric{report.Failed, report.Lost} {
			require.Equal(t, &report.Figure{Metric: m, Etcd: report.Values{0},
				Cairn: report.Values{0}}, row.Figure(m), row.Work)
		}
		for _, m := range []report.Metric{report.CPUPerSecond, report.Memory} {
			require.Positive(t, row.Figure(m).Gain(), "%s: %s", row.Work, m)
		}
		if strings.Contains(row.Work, "Kubernetes") {
			require.Positive(t, row.Figure(report.WriteP99).Gain(), row.Work)
			require.Positive(t, row.Figure(report.ListPage).Gain(), row.Work)
		}
	}
}
