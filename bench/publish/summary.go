package publish

import (
	"fmt"
	"math"
	"slices"

	"github.com/cairn-kv/cairn/bench/report"
)

// summary has the few figures of the page for users. Each table has the figures that are named
// below, and all its losses: a loss in a new run appears without a change of this file.
type summary struct {
	Ahead      []line
	Others     []line
	Conditions []line // slow disks, faults, a noisy client, and lists of Kubernetes
	Rivals     []line
}

// headline names a figure that the summary shows, whatever its result is.
type headline struct {
	label  string
	metric report.Metric
}

var headlines = []headline{
	{puts.label, report.Throughput},
	{gets.label, report.Throughput},
	{watchers.label, report.Time},
	{oneChange.label, report.CPUPerOp},
	{clusterPuts.label, report.Throughput},
	{clusterPutOne.label, report.Throughput},
	{secureKubernetes.label, report.Throughput},
	{killed.label, report.Time},
	{silent.label, report.Time},
	{loaded.label, report.Memory},
	{defragment.label, report.MaxWrite},
	{distantGet.label, report.Mean},

	{diskLabel("cloud: 500 puts/s, steady"), report.P99},
	{sickLabel("follower: isolated"), report.Failed},
	{noisyLabel("lists"), report.PutP99},
	{listsLabel("all members", "a list after each write: p50"), report.Time},

	{rivalLabel(report.ZooKeeper, rivalPuts.label), report.Throughput},
	{rivalLabel(report.Consul, rivalPuts.label), report.Throughput},
}

func diskLabel(name string) string  { return "disk model " + name }
func sickLabel(fault string) string { return "unhealthy member (" + fault + ")" }
func noisyLabel(load string) string { return "beside a noisy client that sends " + load }

func listsLabel(route, figure string) string {
	return fmt.Sprintf("Kubernetes on %s, %s", route, figure)
}

func rivalLabel(name, work string) string { return name + ": " + work }

// summarize needs all tables of the view.
func (v *view) summarize() summary {
	s := summary{Conditions: selected(slices.Concat(v.diskLines(), v.sickLines(), v.noisyLines(),
		v.listsLines()))}
	for _, l := range selected(slices.Concat(v.Ahead, v.Others, v.Real)) {
		if l.IsAhead() {
			s.Ahead = append(s.Ahead, l)
		} else {
			s.Others = append(s.Others, l)
		}
	}

	for _, rival := range v.Rivals {
		var all []line
		for _, l := range rival.Lines {
			all = append(all, line{rivalLabel(rival.Name, l.Label), l.Figure})
		}
		s.Rivals = append(s.Rivals, selected(all)...)
	}
	return s
}

// selected returns the headlines and the losses.
func selected(all []line) (kept []line) {
	for _, l := range all {
		if l.IsLoss() || slices.Contains(headlines, headline{l.Label, l.Metric}) {
			kept = append(kept, l)
		}
	}
	return kept
}

// measuredOnce makes a line of a run that has one sample for each server.
func measuredOnce(label string, m report.Metric, etcd, cairn float64) line {
	return line{label, &report.Figure{Metric: m, Etcd: report.Values{etcd},
		Cairn: report.Values{cairn}}}
}

func (v *view) diskLines() (all []line) {
	for _, r := range v.Disks {
		if r.Against { // the other server is an earlier cairn
			continue
		}
		for _, m := range []report.Metric{report.P50, report.P99, report.Failed, r.subject()} {
			etcd, hasEtcd := r.Other.Sample[m]
			cairn, hasCairn := r.Cairn.Sample[m]
			if hasEtcd && hasCairn && (m != report.P50 || !r.onlyEtcdRefuses()) {
				all = append(all, measuredOnce(diskLabel(r.Name), m, etcd, cairn))
			}
		}
	}
	return all
}

func (v *view) sickLines() (all []line) {
	// The client writes every 50 ms, so a smaller difference between two delays means nothing.
	tenths := func(seconds float64) float64 { return math.Round(seconds*10) / 10 }
	for _, r := range v.Sick.Rows {
		label, etcd, cairn := sickLabel(r.Fault), r.Etcd, r.Cairn
		all = append(all,
			measuredOnce(label, report.Failed, float64(etcd.Failed), float64(cairn.Failed)),
			measuredOnce(label, report.MaxDelay, tenths(etcd.WatchSeconds),
				tenths(cairn.WatchSeconds)),
			measuredOnce(label, report.Lost, float64(etcd.LeasesLost), float64(cairn.LeasesLost)))
	}
	return all
}

func (v *view) noisyLines() (all []line) {
	for _, l := range v.Noisy {
		for _, f := range slices.Concat(l.Figures, l.Harm) {
			all = append(all, line{noisyLabel(l.Label), f})
		}
	}
	return all
}

func (v *view) listsLines() (all []line) {
	for _, r := range v.Lists {
		all = append(all,
			measuredOnce(listsLabel(r.Route, r.Figure), report.Time, r.Etcd/1000, r.Cairn/1000))
	}
	return all
}
