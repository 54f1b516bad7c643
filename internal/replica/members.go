package replica

import (
	"encoding/json"
	"errors"
	"time"

	"go.etcd.io/raft/v3/raftpb"

	"github.com/cairn-kv/cairn/internal/state/cluster"
	"github.com/cairn-kv/cairn/internal/wire"
)

const (
	// connectedFor is how long a member must have been connected before the cluster may rely on it.
	connectedFor = 5 * time.Second
	// inSync is the part of the leader's log, in percent, that a learner must have to be promoted.
	inSync = 90
)

// ErrNoLeader answers a request that only a leader can serve while none is known. Ask again soon.
var ErrNoLeader = errors.New("no leader is known yet")

// MemberChange is a membership change that a caller asks for.
type MemberChange struct {
	Type raftpb.ConfChangeType
	// Member has the ID, and what is to be new: its peer URLs and whether it is a learner.
	Member cluster.Member
	// Promote makes a voter of a learner. Only the leader knows whether the learner is ready: if
	// another member leads, the answer names it in Ask.
	Promote bool
}

// change is a membership change on its way.
type change struct {
	MemberChange
	ticket *Ticket
}

// ChangeMember checks a membership change, proposes it and answers t when it has had its effect.
func (r *Replica) ChangeMember(now time.Duration, t *Ticket, c MemberChange) {
	x := &change{c, t}
	switch err := r.mayChange(now, &c); {
	case r.closed != nil:
		r.changed(x, r.closed)
	case r.failure() != nil:
		r.changed(x, r.failure().Err)
	case c.Promote && r.leadTerm == 0 && r.leader != 0:
		r.deliver([]Answer{{Ticket: t, Ask: r.leader}})
	case c.Promote && r.leadTerm == 0:
		r.changed(x, ErrNoLeader)
	case err != nil:
		r.changed(x, err)
	case c.Type == raftpb.ConfChangeRemoveNode && r.moveFrom(now, x):
		// The change is proposed when another member leads.
	default:
		r.proposeChange(x)
	}
}

// changed answers the caller of a membership change that was not proposed.
func (r *Replica) changed(x *change, err error) {
	r.deliver([]Answer{{Ticket: x.ticket, Err: err}})
}

// moveFrom moves leadership away from a member that is to be removed, so that nobody has to wait
// for an election. It reports false if there is no need or no way to do so.
func (r *Replica) moveFrom(now time.Duration, x *change) bool {
	if r.leader != x.Member.ID {
		return false
	}
	to := r.cfg.ID
	if r.leader == to {
		to = r.node.Successor()
	} else if me, ok := r.view.Cluster.Member(to); !ok || me.IsLearner {
		return false
	}
	if to == 0 {
		return false
	}
	t := &Ticket{Since: now, Deadline: now + r.electionTimeout(), own: x}
	r.moveLeader(transfer{t, to}, to, "the leader is to be removed")
	return true
}

// proposeChange queues a membership change.
func (r *Replica) proposeChange(x *change) {
	term := uint64(0)
	if x.Promote {
		term = r.leadTerm
	}
	r.queued = true
	if err := r.shared.SubmitChange(x.ticket, r.confChange(x.MemberChange), term); err != nil {
		r.changed(x, err)
	}
}

func (r *Replica) confChange(c MemberChange) *raftpb.ConfChange {
	change := cluster.Context{Member: c.Member, IsPromote: c.Promote,
		CountsInV2: r.onlyCairns() || r.besideLevel0()}
	if c.Type == raftpb.ConfChangeAddLearnerNode && r.view.Level() >= wire.Level3 {
		change.MaxLearners = r.view.MaxLearners
	}
	context, _ := json.Marshal(change) // it has only numbers and texts
	return &raftpb.ConfChange{Id: new(r.shared.NextID()), Type: c.Type.Enum(),
		NodeId: new(uint64(c.Member.ID)), Context: context}
}

// mayChange checks whether a membership change endangers the quorum (v3-grpc.md section 17).
func (r *Replica) mayChange(now time.Duration, c *MemberChange) error {
	switch {
	case c.Promote:
		if r.leadTerm == 0 {
			return nil // the leader checks it
		}
		return r.mayPromote(c.Member.ID)
	case c.Type == raftpb.ConfChangeAddNode, c.Type == raftpb.ConfChangeAddLearnerNode:
		return r.mayAdd(now, c.Type == raftpb.ConfChangeAddLearnerNode)
	case c.Type == raftpb.ConfChangeRemoveNode:
		return r.mayRemove(now, c.Member.ID)
	}
	return nil
}

// voters counts the voters, and those of them that have published a name.
func (r *Replica) voters() (all, started int) {
	for _, m := range r.view.Cluster.Members() {
		if !m.IsLearner {
			all++
			if m.Name != "" {
				started++
			}
		}
	}
	return all, started
}

// learnerLimitsDisagree is for a cluster below level 3, where each member applies its own limit.
func (r *Replica) learnerLimitsDisagree() bool {
	voters, _ := r.voters()
	return r.view.Level() < wire.Level3 &&
		r.node.Hearing().LimitsDisagree(len(r.view.Cluster.Members())-voters, r.view.MaxLearners)
}

func (r *Replica) mayAdd(now time.Duration, learner bool) error {
	if learner && r.learnerLimitsDisagree() {
		return wire.ErrTooManyLearners
	}
	if !r.cfg.StrictChecks {
		return nil
	}
	all, started := r.voters()
	if !learner {
		n := all + 1
		if started < n/2+1 && !(started == 1 && n == 2) {
			return wire.ErrMemberNotEnoughStarted
		}
	}
	if all > 1 && r.reliable(now) < (all+1)/2+1 {
		return wire.ErrUnhealthy
	}
	return nil
}

func (r *Replica) mayRemove(now time.Duration, id cluster.ID) error {
	m, ok := r.view.Cluster.Member(id)
	if !r.cfg.StrictChecks || !ok || m.IsLearner {
		return nil
	}
	all, started := r.voters()
	if m.Name != "" {
		started--
	}
	if started < (all-1)/2+1 {
		return wire.ErrMemberNotEnoughStarted
	}
	if !r.connected(id, now) {
		return nil
	}
	if r.reliable(now)-1 < 1+(all-1)/2 {
		return wire.ErrUnhealthy
	}
	return nil
}

func (r *Replica) mayPromote(id cluster.ID) error {
	m, ok := r.view.Cluster.Member(id)
	switch {
	case !ok:
		return wire.ErrMemberNotFound
	case !m.IsLearner:
		return wire.ErrMemberNotLearner
	}
	if match, last, known := r.node.Progress(id); !known || match*100 < last*inSync ||
		r.node.FarBehind(id) || !r.node.Answers(id) {
		return wire.ErrLearnerNotReady
	}
	if r.cfg.StrictChecks {
		if all, started := r.voters(); started+1 < (all+1)/2+1 {
			return wire.ErrMemberNotEnoughStarted
		}
	}
	return nil
}

// reliable is the number of voters that this member has been connected to for long enough, itself
// included.
func (r *Replica) reliable(now time.Duration) (n int) {
	for _, m := range r.view.Cluster.Members() {
		if !m.IsLearner && r.connected(m.ID, now-connectedFor) {
			n++
		}
	}
	return n
}

// Progress is how far a member's log is known to agree with this leader's, and how far the leader's
// own log goes. ok is false if this member does not lead.
func (r *Replica) Progress(id cluster.ID) (match, last uint64, ok bool) {
	return r.node.Progress(id)
}
