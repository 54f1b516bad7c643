// Package census counts what a cluster holds and does, and judges whether that grows with its age.
// The rule is: once the retention has passed, each count stays level, or follows the live data.
//
// A test keeps its load steady, takes a [Sample] at equal steps, and gives all samples to [Judge].
// test/virtual does that for days of virtual time, and test/e2e/aging with real processes.
package census

import "time"

// Kind is something that a census counts. Each kind has a row in limits.
type Kind string

// Things that a member, a standby or an archive holds.
const (
	Files       Kind = "files" // without the log's
	FileBytes   Kind = "bytes" // without the log's
	LogFiles    Kind = "files of the log"
	LogBytes    Kind = "bytes of the log"
	Heap        Kind = "bytes of heap" // after a garbage collection
	Resident    Kind = "resident bytes"
	Goroutines  Kind = "goroutines"
	Descriptors Kind = "descriptors"
	Series      Kind = "metric series"
	Renewers    Kind = "saved renewers" // pairs of a token and a lease
	Leases      Kind = "leases"
	CallStreams Kind = "streams of calls"
	Objects     Kind = "objects"
	ObjectBytes Kind = "bytes of objects"
)

// Things that they do. A sample has the total since the beginning, which never falls. The judge
// looks at the rate.
const (
	LogLines   Kind = "log lines"
	Warnings   Kind = "warnings" // log lines that tell of the machine's load, not of age
	DiskCalls  Kind = "disk calls"
	StoreCalls Kind = "store calls"
	Listed     Kind = "listed objects"
	// CallRequests carry renewals and reports while there is no stream of calls.
	CallRequests Kind = "requests for calls"
)

// limit says how a count may change without a fault.
type limit struct {
	total bool // the count is a total, and its level is the rate per hour
	// The level may rise by slack, by a share of itself, and by perKey for each new live key.
	slack  float64
	share  float64
	perKey float64
	// A count with a ceiling reaches its bound later than a test ends. It may rise to there.
	ceiling float64
	ignored bool // the count is only shown
}

const (
	kib = 1 << 10
	mib = 1 << 20
)

// limits are those of one holder, such as one member.
var limits = map[Kind]limit{
	// Small tables gather until the engine joins them, and each one may be open.
	Files:       {slack: 32},
	Descriptors: {slack: 32},
	FileBytes:   {slack: mib, perKey: kib},
	// With an archive, a member keeps 1 GiB of old segments of 64 MB (docs/guide/production.md).
	// Beside them, it has the segment that a start needs, the present one and the next.
	LogFiles: {ceiling: 21},
	LogBytes: {ceiling: 1024*mib + 3*64e6},
	Heap:     {slack: 2 * mib, perKey: kib},
	// This includes garbage, so it is only for a process that does not show its heap.
	Resident:   {slack: 16 * mib, perKey: 2 * kib},
	Goroutines: {slack: 10},
	// The first error of a call, or the first snapshot for a peer, adds a counter or a histogram.
	Series: {slack: 50},
	// They end with their leases. A leak of them is too small to show in the heap or in the bytes.
	Renewers: {slack: 10},
	// They follow the clients that are at work. A leak of them is too small to show in the heap.
	Leases: {slack: 15},
	// Two members have two. One more member may be joining.
	CallStreams: {slack: 6},
	// The archive has between one and two times its retention, because whole bases expire.
	Objects:     {slack: 20, share: 0.5},
	ObjectBytes: {slack: 64 * kib, share: 0.5, perKey: kib},

	LogLines:   {total: true, slack: 120, share: 0.5},
	Warnings:   {total: true, ignored: true},
	DiskCalls:  {total: true, slack: 120, share: 0.5},
	StoreCalls: {total: true, slack: 120, share: 0.5},
	Listed:     {total: true, slack: 120, share: 0.5},

	CallRequests: {total: true, slack: 600, share: 0.5}, // a lost stream would add 3600
}

// Sample has the counts of one moment.
type Sample struct {
	Age  time.Duration `json:"age"`
	Keys int64         `json:"keys"` // live ones, and old versions that the retention keeps
	// Counts has a value for each holder of a role, such as "member" or "standby". The judge takes
	// their mean, because some work moves with the leadership.
	Counts map[string]map[Kind][]int64 `json:"counts"`
}

// Add notes the count of one more holder.
func (s *Sample) Add(role string, kind Kind, value int64) {
	if s.Counts == nil {
		s.Counts = map[string]map[Kind][]int64{}
	}
	if s.Counts[role] == nil {
		s.Counts[role] = map[Kind][]int64{}
	}
	s.Counts[role][kind] = append(s.Counts[role][kind], value)
}
