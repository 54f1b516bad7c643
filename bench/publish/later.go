package publish

import (
	"slices"
	"strings"

	"github.com/cairn-kv/cairn/bench/report"
)

// laterRun is a run that has replaced some rows of the kept one.
type laterRun struct {
	report.Origin
	labels []string
}

// Labels names the rows of the run.
func (l laterRun) Labels() string { return strings.Join(l.labels, "; ") }

func laterRunsOf(run *report.Report) (all []laterRun) {
	for _, measured := range run.Rows {
		if measured.Origin == (report.Origin{}) {
			continue
		}
		i := slices.IndexFunc(all, func(l laterRun) bool { return l.Origin == measured.Origin })
		if i < 0 {
			i = len(all)
			all = append(all, laterRun{Origin: measured.Origin})
		}
		all[i].labels = append(all[i].labels, labelOf(measured.Work))
	}
	return all
}

// labelOf returns the name under which the pages show a work. The labels of rivals and of noisy
// clients mean little outside of their tables, so these works keep their own names.
func labelOf(work string) string {
	for _, r := range slices.Concat(pacedRows, rows, realRows) {
		if r.work.MatchString(work) {
			return r.label
		}
	}
	return work
}
