package node

import (
	"maps"
	"slices"
	"time"

	"github.com/cairn-kv/cairn/internal/state/cluster"
)

// freshTicks is the age up to which an answer shows that a member still runs.
const freshTicks = 3

// Answers reports whether a member has answered this leader within the election timeout. A new
// leader assumes that of the voters.
func (n *Node) Answers(id cluster.ID) bool {
	at, heard := n.quorumContact.lastHeard[uint64(id)]
	return heard && n.now-at <= n.electionTimeout()
}

// Steady reports whether a member has answered this leader for some time, and still does.
func (n *Node) Steady(id cluster.ID, duration time.Duration) bool {
	since, steady := n.quorumContact.steadySince[uint64(id)]
	last := n.quorumContact.lastHeard[uint64(id)]
	return steady && last-since >= duration && n.now-last <= freshTicks*n.cfg.Tick
}

// noteSteady runs at each tick of a leader.
func (n *Node) noteSteady() {
	since := n.quorumContact.steadySince
	maps.DeleteFunc(since, func(id uint64, _ time.Duration) bool {
		return !n.Answers(cluster.ID(id))
	})
	for _, id := range slices.Concat(n.conf.GetVoters(), n.conf.GetLearners()) {
		if _, steady := since[id]; !steady && n.Answers(cluster.ID(id)) {
			since[id] = n.now
		}
	}
}

// forgetLearner drops the answers of a learner whose process has ended.
func (n *Node) forgetLearner(id cluster.ID) {
	if slices.Contains(n.conf.GetLearners(), uint64(id)) {
		delete(n.quorumContact.lastHeard, uint64(id))
	}
}
