package node

import (
	"time"

	"go.etcd.io/raft/v3"
)

// slowVote lets an election finish on slow disks. An election needs two syncs, one after the other:
// the candidate's, and then those of the voters. If they take longer than the election timeout,
// each election ends the one before it. So the timeout does not run while a member stores its vote,
// and for as long again, up to slowestVote.
type slowVote struct {
	job   *AppendJob // the last write of a term or a vote, until it is durable
	began time.Duration
	until time.Duration
}

// slowestVote is in election timeouts. A longer write was a hang, and says nothing about the time
// that the voters need now. This member may have the only complete log, so it has to try again.
const slowestVote = 5

func (v *slowVote) appended(job *AppendJob, now, electionTimeout time.Duration) {
	if job == v.job {
		v.job, v.until = nil, now+min(now-v.began, slowestVote*electionTimeout)
	}
}

// awaitsVotes reports whether it is too early for another election.
func (n *Node) awaitsVotes() bool {
	return (n.slowVote.job != nil || n.now < n.slowVote.until) &&
		n.raw.BasicStatus().Lead == raft.None
}
