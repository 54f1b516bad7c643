package replica

import (
	"encoding/json"
	"errors"
	"time"

	"go.etcd.io/raft/v3/raftpb"

	"github.com/cairn-kv/cairn/internal/state/cluster"
	"github.com/cairn-kv/cairn/internal/wire"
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
	// Removal is set if an operator removes the member.
	Removal cluster.Removal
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
	// The change follows also if the leadership does not move.
	t := ownTicket(now, r.electionTimeout(), func(Answer) { r.proposeChange(x) })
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
		CountsInV2: r.roster().OnlyCairns()}
	if c.Type == raftpb.ConfChangeAddLearnerNode && r.view.Level() >= wire.Level3 {
		change.MaxLearners = r.view.MaxLearners
	}
	if r.view.Cluster.Charter().Size > 0 {
		change.Removal = c.Removal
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
		return r.roster().MayPromote(c.Member.ID)
	case c.Type == raftpb.ConfChangeAddNode, c.Type == raftpb.ConfChangeAddLearnerNode:
		return r.roster().MayAdd(now, c.Type == raftpb.ConfChangeAddLearnerNode)
	case c.Type == raftpb.ConfChangeRemoveNode:
		return r.roster().MayRemove(now, c.Member.ID)
	}
	return nil
}

// Progress is how far a member's log is known to agree with this leader's, and how far the leader's
// own log goes. ok is false if this member does not lead.
func (r *Replica) Progress(id cluster.ID) (match, last uint64, ok bool) {
	return r.node.Progress(id)
}
