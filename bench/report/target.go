package report

import "fmt"

// Target is a goal for one metric of a row.
type Target struct {
	Metric Metric
	Bound  Bound
	Value  float64
}

// Bound is the kind of a target.
type Bound string

// The bounds.
const (
	TimesAtMost  Bound = "<= x" // compared with the median of the other server
	TimesAtLeast Bound = ">= x"
	AtMost       Bound = "<=" // compared with the median, in the unit of the metric
	AtLeast      Bound = ">="
	Never        Bound = "never" // a limit for every round
)

func (t Target) String() string {
	switch t.Bound {
	case TimesAtMost:
		return fmt.Sprintf("<= %gx", t.Value)
	case TimesAtLeast:
		return fmt.Sprintf(">= %gx", t.Value)
	case Never:
		return "never > " + t.Metric.text(t.Value)
	case AtLeast:
		return ">= " + t.Metric.text(t.Value)
	}
	return "<= " + t.Metric.text(t.Value)
}

// reached reports whether the results meet the target.
func (t Target) reached(etcd, cairn Values) bool {
	switch t.Bound {
	case TimesAtMost:
		return cairn.Median() <= t.Value*etcd.Median()
	case TimesAtLeast:
		return cairn.Median() >= t.Value*etcd.Median()
	case Never:
		return cairn.Max() <= t.Value
	case AtLeast:
		return cairn.Median() >= t.Value
	}
	return cairn.Median() <= t.Value
}

// compares reports whether the target needs the results of the other server.
func (t Target) compares() bool { return t.Bound == TimesAtMost || t.Bound == TimesAtLeast }
