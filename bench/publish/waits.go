package publish

import (
	"regexp"

	"github.com/cairn-kv/cairn/bench/measure"
	"github.com/cairn-kv/cairn/bench/report"
)

// noisyRows has one row for each load. The order of the metrics is that of the columns.
var noisyRows = func() (all []row) {
	for _, load := range measure.NoisyLoads() {
		all = append(all, show("noisy client: "+regexp.QuoteMeta(load)+"$", load,
			report.PutP50, report.PutP99, report.GetP50, report.GetP99, report.Throughput))
	}
	return all
}()

var distantGet = show("35 ms apart: .* a follower, 1 c",
	"3 members, 35 ms apart: get at a follower, 1 client", report.Mean)

// realRows have what a test machine lacks: idle watchers, and distance.
var realRows = []row{
	show(`\d+ idle watch streams: put, 1 c`, "10,000 idle watch streams: put, 1 client",
		report.Mean),
	show(`\d+ idle watch streams: put, 1000 c`, "10,000 idle watch streams: put, 1000 clients",
		report.Throughput, report.CPUPerOp),
	distantGet,
	show("35 ms apart: .* a follower, 100 c",
		"3 members, 35 ms apart: get at a follower, 100 clients", report.Mean),
}

// noisyLine is what both clients have got under one load.
type noisyLine struct {
	Label   string
	Figures []*report.Figure
	Harm    []*report.Figure // failed calls, lost leases and elections
}

// addWaits adds the figures of the section on noisy clients, idle watchers and distance.
func (v *view) addWaits(run *report.Report) {
	for _, r := range noisyRows {
		l := noisyLine{r.label, r.figures(run, r.metrics...),
			r.figures(run, report.Failed, report.Lost, report.Elections)}
		if len(l.Figures) < len(r.metrics) {
			v.Missing = append(v.Missing, "noisy client: "+r.label)
			continue
		}
		v.Noisy = append(v.Noisy, l)
	}
	for _, r := range realRows {
		figures := r.figures(run, r.metrics...)
		if len(figures) == 0 {
			v.Missing = append(v.Missing, r.label)
		}
		for _, f := range figures {
			v.Real = append(v.Real, line{r.label, f})
		}
	}
}

// figures leaves out those that the run lacks.
func (r row) figures(run *report.Report, metrics ...report.Metric) (all []*report.Figure) {
	for _, m := range metrics {
		if f := r.figure(run, m); f != nil {
			all = append(all, f)
		}
	}
	return all
}
