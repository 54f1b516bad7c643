package report

// ListsRow is one figure of a run of bench/lists.
type ListsRow struct {
	Route  string // from the API server to the members
	Figure string
	Etcd   float64 // in ms
	Cairn  float64
}

// Ratio returns the part of etcd's time that cairn needs.
func (r ListsRow) Ratio() float64 { return r.Cairn / r.Etcd }
