// Package notes has what a member remembers across a restart for its own upkeep. Notes are not
// replicated. A member that loses them compacts later, and leaves its alarm to the operator.
package notes

import "slices"

// Notes are stored as JSON: see docs/format/datadir.md.
type Notes struct {
	// Revisions are for automatic compaction, the oldest first.
	Revisions []Revision `json:"revisions,omitempty"`
	// RaisedNoSpace is set if the member's alarm NOSPACE comes from its full database, and not
	// from an operator.
	RaisedNoSpace bool `json:"raisedNoSpace,omitempty"`
	// ReachedIndexLimit is the limit that the member's index has reached, until it has room again.
	ReachedIndexLimit int64 `json:"reachedIndexLimit,omitempty"`
	// CheckedAt is when the member has last verified its files, in seconds since 1970. Before its
	// first check, it is the time of a start.
	CheckedAt int64 `json:"checkedAt,omitempty"`
}

// Revision says that the keyspace had reached a revision at least so long ago.
type Revision struct {
	Revision  int64 `json:"revision"`
	AgeMillis int64 `json:"ageMillis"`
}

// Equal reports whether two notes say the same.
func (n Notes) Equal(other Notes) bool {
	return n.RaisedNoSpace == other.RaisedNoSpace &&
		n.ReachedIndexLimit == other.ReachedIndexLimit && n.CheckedAt == other.CheckedAt &&
		slices.Equal(n.Revisions, other.Revisions)
}
