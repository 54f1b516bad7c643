package publish

import (
	"cmp"
	"fmt"
	"math"

	"github.com/cairn-kv/cairn/bench/report"
)

const (
	// clearGain divides the figures in which cairn is ahead from the others.
	clearGain = 1.5
	// clearLoss stands in for the ranges of a figure that is measured once: a gain below it is a
	// loss.
	clearLoss = 0.95
)

// line is one figure in a table.
type line struct {
	Label string
	*report.Figure
}

// IsAhead judges the gain as it is printed, so that no "1.5" stands among the gains below 1.5.
func (l line) IsAhead() bool {
	return math.Round(l.Gain()*10)/10 >= clearGain && !l.Overlaps()
}

// IsLoss reports whether the other server is clearly better.
func (l line) IsLoss() bool {
	if len(l.Etcd) == 1 && len(l.Cairn) == 1 {
		return l.Gain() < clearLoss
	}
	return l.Gain() < 1 && !l.Overlaps()
}

// Verdict returns the gain, and says if it is a loss or uncertain.
func (l line) Verdict() string {
	var text string
	switch gain := l.Gain(); {
	case l.Etcd.Median() == 0 || l.Cairn.Median() == 0: // such as failed calls: there is no ratio
		text = "-"
	case gain >= 10:
		text = fmt.Sprintf("%.0f", gain)
	case gain >= 1:
		text = fmt.Sprintf("%.1f", gain)
	case gain >= 0.01:
		text = fmt.Sprintf("%.2f", gain)
	default: // 0.00 would look like a missing figure
		text = fmt.Sprintf("%.1g", gain)
	}

	switch {
	case l.IsLoss() && text == "-":
		return "**cairn loses**"
	case l.IsLoss():
		return text + ", **cairn loses**"
	case l.Overlaps():
		return text + ", ranges overlap"
	}
	return text
}

// metricNames has clearer names for the pages. The names of the metrics are the keys of the kept
// runs, so they cannot change.
var metricNames = map[report.Metric]string{
	report.Memory:     "resident memory",
	report.Private:    "anonymous memory",
	report.Size:       "largest size of the database",
	report.Failed:     "failed calls",
	report.MaxDelay:   "longest delay of a watch",
	report.PutP99:     "latency of another client's puts, p99",
	report.RenewalP99: "latency of a renewal, p99",
	report.OfRestored: "time, divided by that of a freshly restored member",
}

// MetricName returns the name of the figure for readers.
func (l line) MetricName() string { return cmp.Or(metricNames[l.Metric], string(l.Metric)) }
