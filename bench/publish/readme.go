package publish

import (
	"slices"
	"strings"

	"github.com/cairn-kv/cairn/bench/report"
)

// Losses takes triples of a part of a label, a metric and a phrase. It joins the phrases of the
// figures in which cairn clearly loses.
func (v view) Losses(separator string, triples ...string) string {
	var phrases []string
	for triple := range slices.Chunk(triples, 3) {
		if slices.ContainsFunc(v.Others, func(l line) bool {
			return strings.Contains(l.Label, triple[0]) && l.Metric == report.Metric(triple[1]) &&
				l.IsLoss()
		}) {
			phrases = append(phrases, triple[2])
		}
	}
	return strings.Join(phrases, separator)
}
