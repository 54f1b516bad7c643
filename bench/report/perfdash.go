package report

// dataItem is one chart of perf-dash, the dashboard of Kubernetes' performance tests. The labels
// select the chart, and each key of Data is one of its lines.
type dataItem struct {
	Data   map[string]float64 `json:"data"`
	Unit   string             `json:"unit"`
	Labels map[string]string  `json:"labels"`
}

// dataItems returns the medians of all rows.
func (r *Report) dataItems() (items []dataItem) {
	for _, row := range r.Rows {
		for _, m := range metrics {
			data := map[string]float64{}
			for name, samples := range map[string][]Sample{"etcd": row.Etcd, "cairn": row.Cairn} {
				if v := valuesOf(samples, m); len(v) > 0 {
					data[name] = v.Median()
				}
			}
			if len(data) > 0 {
				items = append(items, dataItem{data, m.unit(),
					map[string]string{"Work": row.Work, "Metric": string(m)}})
			}
		}
	}
	return items
}
