package replica

import (
	"fmt"
	"time"

	"go.etcd.io/raft/v3/raftpb"

	"github.com/cairn-kv/cairn/internal/replica/autopilot"
	"github.com/cairn-kv/cairn/internal/replica/contacts"
	"github.com/cairn-kv/cairn/internal/state/cluster"
	"github.com/cairn-kv/cairn/internal/state/machine"
	"github.com/cairn-kv/cairn/internal/wire"
)

// Autopilot has the options for the changes that a leader makes by itself.
type Autopilot = contacts.Options

// Outlook is what a member knows of the cluster's reserves. It never changes.
type Outlook struct {
	// FailureTolerance is the number of voters that may still fail. It is below 0 without a quorum.
	FailureTolerance int
	Waits            []autopilot.Wait
}

// Outlook returns that of the last scan.
func (s *Shared) Outlook() *Outlook { return s.outlook.Load() }

// StepProposed is the event that the leader begins a membership change by itself.
type StepProposed struct{ autopilot.Step }

func (e *StepProposed) String() string {
	return fmt.Sprintf("StepProposed %s %s: %s", e.Action, e.Member.ID, e.Why)
}

// StepEnded is the event that such a change has had its effect, or may have failed.
type StepEnded struct {
	autopilot.Step
	Err error
}

func (e *StepEnded) String() string {
	return fmt.Sprintf("StepEnded %s %s: %v", e.Action, e.Member.ID, e.Err)
}

// Presence returns what this member tells a joiner, without the cluster's ID and token.
func (r *Replica) Presence() cluster.Presence {
	v := r.view
	var met []cluster.ID
	for _, p := range r.node.Witness(v.Position()).Others {
		met = append(met, p.Member)
	}
	log := r.node.Self(v.Position()).Log
	return cluster.Presence{ID: r.cfg.ID, Name: r.cfg.Name, Members: v.Cluster.Members(),
		Holds: v.Position(), LeadTerm: r.leadTerm, Met: met,
		ClusterToken: v.Cluster.Charter().Token,
		Last:         cluster.Progress{Member: r.cfg.ID, Term: log.LastTerm, Index: log.LastIndex},
		Founding: r.node.Term() <= machine.FoundingTerm && v.History == nil &&
			v.Cluster.Version() == "" && v.KV.Rev() <= 1}
}

// Join takes the request of a joiner. Call the joiner at its peer URLs first: refusal is "" only if
// it has answered there.
func (r *Replica) Join(q cluster.JoinRequest, refusal string) cluster.JoinResponse {
	return r.contacts.Join(r.self(), q, refusal)
}

// PeerStarts tells that a process reads its data at the address of a member.
func (r *Replica) PeerStarts(id cluster.ID) { r.contacts.Starts(id) }

func (r *Replica) self() contacts.Self {
	v := r.judging.verdict
	return contacts.Self{Roster: r.roster(), Leader: r.leader, LeadTerm: r.leadTerm, Acts: r.acts(),
		Healthy: r.open && !v.Sick(), Slow: v.Slow}
}

// steer runs at each scan. A leader takes the next step of autopilot, or else follows the priority.
func (r *Replica) steer(now time.Duration) {
	me := r.self()
	r.contacts.Scan(me)
	step, waits := r.contacts.Plan(me)
	r.shared.outlook.Store(&Outlook{r.contacts.FailureTolerance(me), waits})
	if token, due := r.contacts.CharterDue(me); due && r.closed == nil && r.mayWrite() {
		r.proposeBody(nil, 0, wire.KindRange, machine.NoteCharter(token))
	}
	switch {
	case !r.acts() || r.closed != nil || r.failure() != nil || r.node.ChangesMembers():
	case step == nil:
		r.yield(now)
	case r.mayWrite():
		r.proposeStep(now, step)
	}
}

// proposeStep gives a step to raft at once, or drops it. In a queue, it could come behind another
// change, and meet other members than those for which it was decided.
func (r *Replica) proposeStep(now time.Duration, step *autopilot.Step) {
	c := MemberChange{Type: raftpb.ConfChangeAddLearnerNode, Member: step.Member}
	switch step.Action {
	case autopilot.Promote:
		c.Type, c.Promote = raftpb.ConfChangeAddNode, true
	case autopilot.Remove:
		c.Type = raftpb.ConfChangeRemoveNode
	}
	t := ownTicket(now, r.cfg.RequestTimeout, func(a Answer) {
		r.event(&StepEnded{*step, a.outcome()})
	})
	if r.shared.changeNow(r.node, t, r.confChange(c), r.leadTerm) {
		r.event(&StepProposed{*step})
	}
}

// yield hands the leadership to a voter with a higher priority, if there is one.
func (r *Replica) yield(now time.Duration) {
	if to := r.contacts.Preferred(now, r.self()); to != 0 && len(r.transfers) == 0 {
		t := ownTicket(now, r.contacts.Yields(now)-now, func(a Answer) {
			if a.Err != nil {
				r.contacts.TransferFailed(to)
			}
		})
		r.moveLeader(transfer{t, to}, to, "it has a higher --leader-priority")
	}
}
