package bootstrap

import (
	"fmt"

	"github.com/cairn-kv/cairn/internal/state/cluster"
)

// Order is what an operator has told a joiner by "cairn cluster init".
type Order int

// The values of Order.
const (
	NoOrder Order = iota
	// Found gives the permission again.
	Found
	// FoundAnew also says that the data of the earlier cluster are given up.
	FoundAnew
)

// Permit has the facts about a founding that need a clock or a store. The driver of a Joiner keeps
// it current. The zero value is a permission without an end.
type Permit struct {
	// Ended is set when --found-until has passed.
	Ended bool
	Order Order
	// Archive says why the archive forbids a founding: it has a cluster, or nobody has read it.
	Archive string
}

// Founding is all that decides whether a joiner may take part in a founding
// (docs/decisions/membership.md#one-bootstrap).
type Founding struct {
	Permit
	Listed   bool // it is in its own --initial-cluster
	Existing bool // --initial-cluster-state
	// Seen is a cluster that this joiner has seen at work.
	Seen cluster.ID
	// Witness names another process without data that has seen one.
	Witness string
}

const restoreIt = "If the volumes are not mounted, mount them. If all data are lost, run " +
	`"cairn restore" for each member, without --if-empty. To begin an empty cluster, see "All ` +
	`members are empty" in docs/guide/recovery.md`

// Refusal returns why the joiner takes part in no founding, or "".
func (f Founding) Refusal() string {
	switch {
	case !f.Listed:
		return "it is not in --initial-cluster"
	case f.Order == FoundAnew: // also for a member that "cluster add" has put into all lists
		return ""
	case f.Existing:
		return "--initial-cluster-state is existing. " + restoreIt
	case f.Seen != 0:
		return fmt.Sprintf("it has seen cluster %s. %s", f.Seen, restoreIt)
	case f.Witness != "":
		return f.Witness + " has seen the cluster. " + restoreIt
	case f.Ended && f.Order == NoOrder:
		return "its permission has ended (--found-until). If the cluster has never run, run " +
			`"cairn cluster init", or set a later time. ` + restoreIt
	case f.Archive != "":
		return f.Archive + ". " + restoreIt
	}
	return ""
}
