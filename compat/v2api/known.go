package v2api

// difference is an expected difference, which docs/spec/differences.md describes.
type difference string

const (
	sorted       difference = "listings are sorted even without the parameter sorted"
	touched      difference = "an update of a directory stays in its modifiedIndex"
	once         difference = "a stream gets one event when its node is removed"
	goesOn       difference = "a stream from the past continues after the first event"
	hidden       difference = "history keeps hidden nodes hidden"
	byComponents difference = "history takes paths by components"
	refusedFails difference = "a rejected request counts as a failure"
	noFailedSet  difference = "a create below a key does not count as a failed set"

	// slow is not a difference: the machine was too slow for a comparison.
	slow difference = "a phase of expirations was too slow for a comparison"
)

// reasons has the reason for each difference. All of them are in the section /v2/keys of
// docs/spec/differences.md.
var reasons = map[difference]string{
	sorted:       "etcd promises no order, and a sorted list is a valid one",
	touched:      "etcd's answer to the update shows the new index, and a later one the old index again (K-93)",
	once:         "the node was removed only once (W-42)",
	goesOn:       "etcd's stream sends no more events, and does not end (W-41)",
	hidden:       "a watch of present changes does not get them either (W-35)",
	byComponents: "the removal of /foo does not concern a watch of /foobar (W-34)",
	refusedFails: "section 12 of the specification",
	noFailedSet:  "section 12 of the specification",
	slow:         "expirations within the same tick have no defined order",
}

// saw counts a known difference.
func (r *run) saw(d difference) {
	if reasons[d] == "" {
		panic("expected a difference with a reason: " + d)
	}
	r.seen[d]++
}
