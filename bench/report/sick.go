package report

// SickRun is a run of bench/sick.
type SickRun struct {
	Machine Machine
	Etcd    string // its version
	Rows    []SickRow
}

// SickRow is what a client has seen during one fault.
type SickRow struct {
	Fault string
	Etcd  SickSample
	Cairn SickSample
}

// SickSample belongs to one cluster.
type SickSample struct {
	Calls        int
	Failed       int
	WatchSeconds float64 // the longest time from the response to a put until its event
	LeasesLost   int
}
