package report

// The stores beside etcd that cairn is compared with.
const (
	ZooKeeper = "ZooKeeper"
	Consul    = "Consul"
)

// Rival has the samples of such a store for one work.
type Rival struct {
	Name    string   `json:"name"`
	Version string   `json:"version"`
	Samples []Sample `json:"samples"`
}

// Against returns the row with a rival in the place of etcd.
func (r *Row) Against(v Rival) *Row {
	return &Row{Work: r.Work + " (" + v.Name + " in the place of etcd)",
		Etcd: v.Samples, Cairn: r.Cairn}
}

// pairs returns rows that compare cairn with one other server each.
func (r *Report) pairs() (rows []*Row) {
	for _, row := range r.Rows {
		if len(row.Rivals) == 0 {
			rows = append(rows, row)
		}
		for _, v := range row.Rivals {
			rows = append(rows, row.Against(v))
		}
	}
	return rows
}
