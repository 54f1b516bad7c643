package publish

import (
	"slices"

	"github.com/cairn-kv/cairn/bench/report"
)

var rivalPuts = show("rivals: put, 50 c", "put, 50 clients", report.Throughput)

var rivalRows = []row{
	rivalPuts,
	show("rivals: put, 8 c", "put, 8 clients", report.Throughput),
	show("rivals: put, 1 c", "put, 1 client", report.Throughput),
	show("rivals: consistent get, 50 c", "consistent get, 50 clients", report.Throughput),
	show("rivals: a change reaches 1000 ", "a new value reaches 1000 watchers", report.P50),
	show("rivals: .* killed", "no writes after the leader's process dies", report.Time),
	show("rivals: .* silent", "no writes after the leader's machine fails", report.Time),
}

// rivalTable compares cairn with one rival. Its figures have the rival in the place of etcd.
type rivalTable struct {
	Name    string
	Version string
	Lines   []line
	Missing []string // labels of rows
}

func rivalTableOf(run *report.Report, name string) rivalTable {
	t := rivalTable{Name: name}
	var against report.Report
	for _, row := range run.Rows {
		i := slices.IndexFunc(row.Rivals, func(v report.Rival) bool { return v.Name == name })
		if i >= 0 {
			t.Version = row.Rivals[i].Version
			against.Rows = append(against.Rows, row.Against(row.Rivals[i]))
		}
	}
	for _, r := range rivalRows {
		if f := r.figure(&against, r.metrics[0]); f != nil {
			t.Lines = append(t.Lines, line{r.label, f})
		} else {
			t.Missing = append(t.Missing, r.label)
		}
	}
	return t
}
