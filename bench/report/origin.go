package report

import "slices"

// Origin is the run that has measured a row.
type Origin struct {
	Machine Machine `json:"machine"`
	Source  Source  `json:"source"`
}

// With returns the report with the rows of a later run, in the place of those with the same work.
// These rows keep their origin. A row that has failed also replaces the earlier one, whose figures
// would hide the failure.
func (r *Report) With(later *Report) *Report {
	merged := *r
	merged.Rows = slices.Clone(r.Rows)
	merged.Rounds = max(r.Rounds, later.Rounds)
	for _, measured := range later.Rows {
		row := *measured
		row.Origin = Origin{later.Machine, later.Source}
		i := slices.IndexFunc(merged.Rows, func(old *Row) bool { return old.Work == row.Work })
		if i < 0 {
			merged.Rows = append(merged.Rows, &row)
		} else {
			merged.Rows[i] = &row
		}
	}
	return &merged
}
