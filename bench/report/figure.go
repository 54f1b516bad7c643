package report

// Figure has one metric of a row, for both servers.
type Figure struct {
	Metric Metric
	Etcd   Values
	Cairn  Values
}

// Figure returns nil unless both servers have a result.
func (r *Row) Figure(m Metric) *Figure {
	f := &Figure{m, valuesOf(r.Etcd, m), valuesOf(r.Cairn, m)}
	if len(f.Etcd) == 0 || len(f.Cairn) == 0 {
		return nil
	}
	return f
}

// Gain says how many times better the median of cairn is. Below 1, etcd is better.
func (f *Figure) Gain() float64 {
	if f.Metric == Throughput || f.Metric == Rate || f.Metric == Kept {
		return f.Cairn.Median() / f.Etcd.Median()
	}
	return f.Etcd.Median() / f.Cairn.Median()
}

// Overlaps reports whether the ranges of the two servers have a value in common.
func (f *Figure) Overlaps() bool { return f.Etcd[0] <= f.Cairn.Max() && f.Cairn[0] <= f.Etcd.Max() }

// Median returns the median of v with its unit.
func (f *Figure) Median(v Values) string { return f.Metric.text(v.Median()) }

// Spread is Median, with the smallest and the largest value in brackets.
func (f *Figure) Spread(v Values) string { return cell(f.Metric, v) }
