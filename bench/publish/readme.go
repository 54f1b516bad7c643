package publish

import (
	"fmt"
	"math"
	"slices"
	"strings"

	"github.com/cairn-kv/cairn/bench/report"
)

// RoughGain returns the gain in throughput from the worst pair of rounds to the medians, with the
// word to between them. Runs differ too much for more than whole numbers.
func (view) RoughGain(f *report.Figure, to string) string {
	low, high := math.Floor(f.Cairn[0]/f.Etcd.Max()), math.Round(f.Gain())
	switch {
	case f.Gain() < 2 || low < 1:
		return fmt.Sprintf("%.1f", f.Gain())
	case low == high:
		return fmt.Sprint(low)
	}
	return fmt.Sprintf("%g %s %g", low, to, high)
}

// Within returns the longest of the times, rounded up to a tenth of a second.
func (view) Within(seconds report.Values) string {
	return fmt.Sprintf("%.1f s", math.Ceil(seconds.Max()*10)/10)
}

// Losses takes pairs of a part of a label and a name. It joins the names of the rows in which
// cairn clearly loses a figure.
func (v view) Losses(separator string, pairs ...string) string {
	var names []string
	for pair := range slices.Chunk(pairs, 2) {
		if slices.ContainsFunc(v.Others, func(l line) bool {
			return strings.Contains(l.Label, pair[0]) && l.Gain() < 1 && !l.Overlaps()
		}) {
			names = append(names, pair[1])
		}
	}
	return strings.Join(names, separator)
}
