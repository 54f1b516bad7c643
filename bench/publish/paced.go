package publish

import (
	"fmt"
	"slices"

	"github.com/cairn-kv/cairn/bench/report"
)

// pacedMetrics are the columns of the summary's table.
var pacedMetrics = []report.Metric{report.CPUPerSecond, report.Memory, report.Private,
	report.PageCache, report.P99, report.RenewalP99}

// curveMetrics are those of the sizes between the usual ones.
var curveMetrics = []report.Metric{report.CPUPerSecond, report.RenewalP99}

var pacedRows = []row{
	show("paced: 100 puts", "100 puts and 100 gets a second", pacedMetrics[:5]...),
	show("paced: a registry of 300 i", "a registry of 300 instances", pacedMetrics...),
	show("paced: a registry of 500 i", "a registry of 500 instances", curveMetrics...),
	show("paced: a registry of 1000 i", "a registry of 1,000 instances", curveMetrics...),
	show("paced: a registry of 1500 i", "a registry of 1,500 instances", curveMetrics...),
	show("paced: a registry of 2000 i", "a registry of 2,000 instances", pacedMetrics...),
	show("paced: Kubernetes with 100 n", "Kubernetes with 100 nodes", pacedMetrics[:5]...),
	show("paced: Kubernetes with 2000 n", "Kubernetes with 2,000 nodes", pacedMetrics[:5]...),
}

// pacedLine has the figures of one paced load.
type pacedLine struct {
	Label string
	Cells []line // one for each of pacedMetrics; without a figure if the load has none
}

// Lines returns the cells that have a figure.
func (p pacedLine) Lines() []line {
	return slices.DeleteFunc(slices.Clone(p.Cells), func(l line) bool { return l.Figure == nil })
}

func (v *view) addPaced(run *report.Report) {
	for _, r := range pacedRows {
		p := pacedLine{Label: r.label}
		for _, m := range pacedMetrics {
			cell := line{Label: r.label}
			if slices.Contains(r.metrics, m) {
				cell.Figure = r.figure(run, m)
			}
			p.Cells = append(p.Cells, cell)
		}
		if len(p.Lines()) == 0 {
			v.Missing = append(v.Missing, r.label)
			continue
		}
		v.Paced = append(v.Paced, p)
		for _, f := range r.figures(run, report.Failed, report.Lost) {
			if f.Etcd.Max()+f.Cairn.Max() > 0 {
				v.PacedHarm = append(v.PacedHarm, fmt.Sprintf("%s, %s: etcd %g, cairn %g",
					r.label, line{Figure: f}.MetricName(), f.Etcd.Max(), f.Cairn.Max()))
			}
		}
	}
}
