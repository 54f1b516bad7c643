package report

import (
	"fmt"
	"strings"
)

// DiskRow is one row of bench/disks. The rows of a file can come from different runs.
type DiskRow struct {
	Name    string
	Machine Machine
	Seconds float64 `json:",omitempty"` // planned length of the load
	Against bool    `json:",omitempty"` // Other is a build of cairn, and not etcd
	Other   DiskResult
	Cairn   DiskResult
	Targets []Target `json:",omitempty"`
}

// DiskResult is what one server has reached. It is empty if that server did not run.
type DiskResult struct {
	Program string `json:",omitempty"` // name and version
	Sample  Sample `json:",omitempty"`
	Problem string `json:",omitempty"` // why the work is not complete
}

// Text returns a figure with its unit, or a dash.
func (r DiskResult) Text(m Metric) string {
	v, measured := r.Sample[m]
	if !measured {
		return "-"
	}
	return m.text(v)
}

// Metrics returns those that at least one server has.
func (r DiskRow) Metrics() (all []Metric) {
	for _, m := range metrics {
		other, cairn := r.values(m)
		if len(other)+len(cairn) > 0 {
			all = append(all, m)
		}
	}
	return all
}

func (r DiskRow) values(m Metric) (other, cairn Values) {
	return valuesOf([]Sample{r.Other.Sample}, m), valuesOf([]Sample{r.Cairn.Sample}, m)
}

// Ratio returns cairn's figure divided by the other one, or "" if there is none.
func (r DiskRow) Ratio(m Metric) string {
	other, cairn := r.values(m)
	if len(other) == 0 || len(cairn) == 0 || other[0] == 0 {
		return ""
	}
	return digits(cairn[0] / other[0])
}

// Verdict is the result of a target.
type Verdict string

// The verdicts.
const (
	TargetMet       Verdict = "met"
	TargetMissed    Verdict = "missed"
	TargetUnchecked Verdict = "not compared"
)

// Judge checks a target. Work that cairn has not completed misses all targets.
func (r DiskRow) Judge(t Target) Verdict {
	other, cairn := r.values(t.Metric)
	switch {
	case len(cairn) == 0 || r.Cairn.Problem != "":
		return TargetMissed
	case t.compares() && len(other) == 0:
		return TargetUnchecked
	case t.reached(other, cairn):
		return TargetMet
	}
	return TargetMissed
}

// String returns all figures and verdicts, for a terminal.
func (r DiskRow) String() string {
	const columns = "  %-28s %16s %16s %6s"
	lines := []string{r.Name, fmt.Sprintf(columns, "", r.Other.Program, r.Cairn.Program, "ratio")}
	for _, m := range r.Metrics() {
		line := fmt.Sprintf(columns, m, r.Other.Text(m), r.Cairn.Text(m), r.Ratio(m))
		for _, t := range r.Targets {
			if t.Metric == m {
				line += fmt.Sprintf("  %s: %s", t, r.Judge(t))
			}
		}
		lines = append(lines, line)
	}
	for _, result := range []DiskResult{r.Other, r.Cairn} {
		if result.Problem != "" {
			lines = append(lines, "  "+result.Program+": "+result.Problem)
		}
	}
	return strings.Join(lines, "\n")
}
