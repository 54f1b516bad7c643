package report

import (
	"encoding/json"
	"fmt"
	"io"
	"slices"
	"strings"
)

// Sample has the results of one server in one round.
type Sample map[Metric]float64

// Row has the samples of both servers for one work, one of each for each round.
type Row struct {
	Work    string   `json:"work"`
	Targets []Target `json:"targets"`
	Etcd    []Sample `json:"etcd"`
	Cairn   []Sample `json:"cairn"`
	Rivals  []Rival  `json:"rivals,omitempty"`
	Origin  Origin   `json:"origin,omitzero"` // if the row is from a later run than its report
}

// Source says what a published run has measured.
type Source struct {
	Commit  string `json:"commit"`
	Command string `json:"command"`
	Etcd    string `json:"etcd"`   // version
	EtcdV2  string `json:"etcdV2"` // version, in the rows of the v2 API
}

// Report has the results of one run.
type Report struct {
	Machine Machine `json:"machine"`
	Source  Source  `json:"source,omitzero"`
	Rounds  int     `json:"rounds"`
	Keys    int     `json:"keys"` // number of keys in the rows that name it
	Rows    []*Row  `json:"rows"`
}

// WriteJSON writes the whole report, with each sample. perf-dash can read it.
func (r *Report) WriteJSON(w io.Writer) error {
	e := json.NewEncoder(w)
	e.SetIndent("", "  ")
	return e.Encode(struct {
		*Report
		Version   string     `json:"version"`
		DataItems []dataItem `json:"dataItems"`
	}{r, "v1", r.dataItems()})
}

// Missed returns the works that have missed a target, or in which a call to cairn has failed.
func (r *Report) Missed() (works []string) {
	for _, row := range r.Rows {
		if slices.ContainsFunc(row.Targets, func(t Target) bool {
			return (len(row.Etcd) > 0 || !t.compares()) &&
				!t.reached(valuesOf(row.Etcd, t.Metric), valuesOf(row.Cairn, t.Metric))
		}) || valuesOf(row.Cairn, Failed).Max() > 0 {
			works = append(works, row.Work)
		}
	}
	return works
}

// Values has the values of one metric in all rounds, in ascending order.
type Values []float64

func valuesOf(samples []Sample, m Metric) (v Values) {
	for _, s := range samples {
		if x, ok := s[m]; ok {
			v = append(v, x)
		}
	}
	slices.Sort(v)
	return v
}

// Median is the value in the middle.
func (v Values) Median() float64 {
	if len(v) == 0 {
		return 0
	}
	if n := len(v) / 2; len(v)%2 == 0 {
		return (v[n-1] + v[n]) / 2
	}
	return v[len(v)/2]
}

// Max is the largest value.
func (v Values) Max() float64 {
	if len(v) == 0 {
		return 0
	}
	return v[len(v)-1]
}

// String shows the figures of a sample in the order of a row.
func (s Sample) String() string {
	var b strings.Builder
	for _, m := range metrics {
		if v, ok := s[m]; ok {
			fmt.Fprintf(&b, ", %s %s", m, m.text(v))
		}
	}
	return strings.TrimPrefix(b.String(), ", ")
}
