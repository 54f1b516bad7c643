package lifecycle

import (
	"errors"

	"github.com/cairn-kv/cairn/internal/state/cluster"
)

// Mode says what a start does with the data directory.
type Mode int

// The values of Mode.
const (
	Bootstrap Mode = iota + 1 // creates the log of a new cluster
	Join                      // creates an empty log, which a running cluster fills
	Restart                   // goes on with its log
	Recover                   // removes all other members, for "cairn recover"
	Force                     // does the same, for --force-new-cluster
)

// Question is a fact for which a start has to ask the peers.
type Question int

// The values of Question. Each has its field in Facts.
const (
	AskCluster Question = iota + 1
	AskMajority
	AskWitnesses
)

// Facts are all that decides a start.
type Facts struct {
	Autopilot  bool
	Recovering bool // "cairn recover" has restarted the member
	Force      bool // force-new-cluster is set

	HasLog       bool
	ForcedBefore bool // the last start had force-new-cluster
	// Copied is set if the files are a copy, and the other voters can tell how old it is.
	Copied bool
	// Removal is set if the member has stored its removal, or may have.
	Removal error
	// StrayData is set if the member has no log, and an etcd has left data in a nearby directory.
	StrayData error

	// The replies of the peers are nil until somebody has asked.
	Cluster   *ClusterReply
	Majority  *MajorityReply
	Witnesses *cluster.Hearing
}

// ClusterReply says whether a member without a log has found a cluster, and whether that runs.
type ClusterReply struct {
	Runs    bool
	Refusal error
}

// MajorityReply has a Refusal unless the majority of the cluster is lost.
type MajorityReply struct{ Refusal error }

// Decision has either a Mode, or the question whose reply Decide Needs first.
type Decision struct {
	Mode  Mode
	Needs Question

	// These can accompany a Restart.
	OlderCopy      bool // the member does not vote until it has heard all voters
	QuorumReturned bool // so there is no recovery
	IgnoresForce   bool
}

var errLeftovers = errors.New("is not empty, but has no log: move its files away, and start again")

// Decide returns how a member starts, or why it must not. testdata/starts.txt lists all cases.
func Decide(f Facts) (Decision, error) {
	if !f.HasLog {
		return decideFirstStart(f)
	}
	// A forgotten option would remove the members that have joined since, and lose their writes.
	forces := f.Force && !f.ForcedBefore && !f.Recovering
	switch {
	case f.Removal != nil && !forces: // it may have come after "cairn recover" has made its plan
		return Decision{}, f.Removal
	case (forces || f.Recovering) && f.Majority == nil:
		return Decision{Needs: AskMajority}, nil
	case forces && f.Majority.Refusal != nil:
		return Decision{}, f.Majority.Refusal
	case forces:
		return Decision{Mode: Force}, nil
	case f.Recovering && f.Majority.Refusal == nil:
		return Decision{Mode: Recover}, nil
	case f.Witnesses == nil:
		return Decision{Needs: AskWitnesses}, nil
	case f.Witnesses.Refusal != nil:
		return Decision{}, f.Witnesses.Refusal
	}
	return Decision{Mode: Restart, OlderCopy: f.Witnesses.Older || f.Copied,
		QuorumReturned: f.Recovering, IgnoresForce: f.Force}, nil
}

func decideFirstStart(f Facts) (Decision, error) {
	switch {
	case f.Cluster == nil && f.Autopilot: // with an empty directory, its joiner would have asked
		return Decision{}, errLeftovers
	case f.Cluster == nil:
		return Decision{Needs: AskCluster}, nil
	case f.Cluster.Refusal != nil && f.StrayData != nil: // the data may only seem to be lost
		return Decision{}, errors.Join(f.StrayData, f.Cluster.Refusal)
	case f.Cluster.Refusal != nil:
		return Decision{}, f.Cluster.Refusal
	case f.Cluster.Runs:
		return Decision{Mode: Join}, nil
	case f.StrayData != nil:
		return Decision{}, f.StrayData
	}
	return Decision{Mode: Bootstrap}, nil
}
