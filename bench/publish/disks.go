package publish

import (
	"fmt"
	"slices"
	"strings"

	"github.com/cairn-kv/cairn/bench/report"
)

// disksFile has the kept rows of bench/disks.
const disksFile = "bench/disks.json"

type diskRows []diskRow

type diskRow struct{ report.DiskRow }

// Sources names each combination of servers and machine that a comparison with etcd comes from.
func (rows diskRows) Sources() string {
	var all []string
	for _, r := range rows {
		if r.Other.Program != "" && !r.Against {
			all = append(all, fmt.Sprintf("%s and %s on %d cores", r.Cairn.Program,
				r.Other.Program, r.Machine.Cores))
		}
	}
	slices.Sort(all)
	return strings.Join(slices.Compact(all), "; ")
}

// Pair returns the figures of both servers, or "" if the row does not have the metric.
func (r diskRow) Pair(m report.Metric) string {
	if !slices.Contains(r.Metrics(), m) {
		return ""
	}
	return r.Cairn.Text(m) + " / " + r.Other.Text(m)
}

// subject returns the metric that a row is about, if that is not its latency.
func (r diskRow) subject() report.Metric {
	for _, t := range r.Targets {
		if t.Metric == report.Throughput || t.Metric == report.DiskWrites {
			return t.Metric
		}
	}
	return report.Time
}

// onlyEtcdRefuses reports whether the median of etcd is the time of a failed call. A quick refusal
// is no gain.
func (r diskRow) onlyEtcdRefuses() bool {
	etcd := r.Other.Sample
	return r.Cairn.Sample[report.Failed] == 0 &&
		etcd[report.Failed] > etcd[report.Throughput]*r.Seconds
}

// Result returns the figures of the row's subject.
func (r diskRow) Result() string { return r.Pair(r.subject()) }

// Problems says why a server has not completed the work, or returns "".
func (r diskRow) Problems() string {
	var all []string
	for _, result := range []report.DiskResult{r.Cairn, r.Other} {
		if result.Problem != "" {
			firstLine, _, _ := strings.Cut(result.Problem, "\n")
			all = append(all, result.Program+": "+strings.ReplaceAll(firstLine, "|", `\|`))
		}
	}
	return strings.Join(all, "; ")
}

// Verdicts lists the targets with their results, and unfinished work. All loads have the target
// that no call fails, so it stands there only if it is missed.
func (r diskRow) Verdicts() string {
	if r.Cairn.Problem != "" { // the figures of unfinished work may lie within their targets
		return "**missed**: " + r.Problems()
	}

	var all []string
	for _, t := range r.Targets {
		verdict := r.Judge(t)
		figure := strings.TrimPrefix(string(t.Metric), "latency, ")
		text := fmt.Sprintf("%s %s: %s", figure, t, verdict)
		reached := r.Ratio(t.Metric)
		if t.Bound == report.AtMost {
			reached = r.Cairn.Text(t.Metric)
		}
		if reached != "" {
			text += " (" + reached + ")"
		}
		if verdict == report.TargetMissed {
			all = append(all, "**"+text+"**")
		} else if t.Metric != report.Failed {
			all = append(all, text)
		}
	}
	if r.Other.Problem != "" {
		all = append(all, r.Problems())
	}
	return strings.Join(all, "; ")
}
