package roster

import (
	"time"

	"github.com/cairn-kv/cairn/internal/state/cluster"
	"github.com/cairn-kv/cairn/internal/wire"
)

const (
	// connectedFor is how long a member must have been connected before the cluster may rely on it.
	connectedFor = 5 * time.Second
	// inSync is the part of the leader's log, in percent, that a learner must have to be promoted.
	inSync = 90
)

// Voters counts the voters, and those of them that have published a name.
func (r Roster) Voters() (all, started int) {
	for _, m := range r.View.Cluster.Members() {
		if !m.IsLearner {
			all++
			if m.Name != "" {
				started++
			}
		}
	}
	return all, started
}

// LearnerLimitsDisagree is for a cluster below level 3, where each member applies its own limit.
func (r Roster) LearnerLimitsDisagree() bool {
	voters, _ := r.Voters()
	return r.View.Level() < wire.Level3 &&
		r.Node.Hearing().LimitsDisagree(len(r.View.Cluster.Members())-voters, r.View.MaxLearners)
}

// MayAdd returns why no further voter, or learner, may be added now.
func (r Roster) MayAdd(now time.Duration, learner bool) error {
	if learner && r.LearnerLimitsDisagree() {
		return wire.ErrTooManyLearners
	}
	if !r.Strict {
		return nil
	}
	all, started := r.Voters()
	if !learner {
		n := all + 1
		if started < n/2+1 && (started != 1 || n != 2) {
			return wire.ErrMemberNotEnoughStarted
		}
	}
	if all > 1 && r.reliable(now) < (all+1)/2+1 {
		return wire.ErrUnhealthy
	}
	return nil
}

// MayRemove returns why the quorum needs a member.
func (r Roster) MayRemove(now time.Duration, id cluster.ID) error {
	m, ok := r.View.Cluster.Member(id)
	if !r.Strict || !ok || m.IsLearner {
		return nil
	}
	all, started := r.Voters()
	if m.Name != "" {
		started--
	}
	if started < (all-1)/2+1 {
		return wire.ErrMemberNotEnoughStarted
	}
	if !r.Connected(id, now) {
		return nil
	}
	if r.reliable(now)-1 < 1+(all-1)/2 {
		return wire.ErrUnhealthy
	}
	return nil
}

// MayPromote returns why a learner cannot become a voter. Only a leader knows that.
func (r Roster) MayPromote(id cluster.ID) error {
	m, ok := r.View.Cluster.Member(id)
	switch {
	case !ok:
		return wire.ErrMemberNotFound
	case !m.IsLearner:
		return wire.ErrMemberNotLearner
	}
	if match, last, known := r.Node.Progress(id); !known || match*100 < last*inSync ||
		r.Node.FarBehind(id) || !r.Node.Answers(id) {
		return wire.ErrLearnerNotReady
	}
	if r.Strict {
		if all, started := r.Voters(); started+1 < (all+1)/2+1 {
			return wire.ErrMemberNotEnoughStarted
		}
	}
	return nil
}

// reliable is the number of voters that this member has been connected to for long enough, itself
// included.
func (r Roster) reliable(now time.Duration) (n int) {
	for _, m := range r.View.Cluster.Members() {
		if !m.IsLearner && r.Connected(m.ID, now-connectedFor) {
			n++
		}
	}
	return n
}
