package replica

import (
	"fmt"
	"slices"
	"time"

	"go.etcd.io/raft/v3/raftpb"

	"github.com/cairn-kv/cairn/internal/replica/autopilot"
	"github.com/cairn-kv/cairn/internal/state/cluster"
	"github.com/cairn-kv/cairn/internal/state/machine"
	"github.com/cairn-kv/cairn/internal/wire"
)

const (
	maxJoiners   = 16
	requestLasts = 5 * time.Second
)

// Autopilot has the options for the changes that a leader makes by itself.
type Autopilot struct {
	// Enabled lets this member add and remove members while it leads.
	Enabled      bool
	Zone         string
	Priority     int
	ReplaceAfter time.Duration
}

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

// joiner is a process without data that has asked this member.
type joiner struct {
	cluster.JoinRequest
	until   time.Duration
	refusal string
}

// Presence returns what this member tells a joiner, without the cluster's ID and token.
func (r *Replica) Presence() cluster.Presence {
	v := r.view
	var met []cluster.ID
	for _, p := range r.node.Witness(v.Position()).Others {
		met = append(met, p.Member)
	}
	return cluster.Presence{ID: r.cfg.ID, Name: r.cfg.Name, Members: v.Cluster.Members(),
		Holds: v.Position(), LeadTerm: r.leadTerm, Met: met,
		Founding: r.node.Term() <= machine.FoundingTerm && v.History == nil &&
			v.Cluster.Version() == "" && v.KV.Rev() <= 1}
}

// Join takes the request of a joiner. Call the joiner at its peer URLs first: refusal is "" only if
// it has answered there. A refused request is kept, too, so that the operator sees it.
func (r *Replica) Join(q cluster.JoinRequest, refusal string) cluster.JoinResponse {
	if r.view.Cluster.Removed(q.ID) {
		return cluster.JoinResponse{Removed: true, Reason: "it was removed, and takes a new ID"}
	}
	r.joiners = slices.DeleteFunc(r.joiners, func(j joiner) bool {
		return j.ID == q.ID || refusal == "" && j.refusal == "" &&
			cluster.ShareURL(j.PeerURLs, q.PeerURLs)
	})
	if len(r.joiners) == maxJoiners {
		// Spares must not keep a member out that has lost its disk.
		i := slices.IndexFunc(r.joiners, func(j joiner) bool {
			return !j.Listed || j.refusal != ""
		})
		if i < 0 || !q.Listed {
			return cluster.JoinResponse{Spare: true,
				Reason: fmt.Sprintf("%d other processes wait to join", maxJoiners)}
		}
		r.joiners = slices.Delete(r.joiners, i, i+1)
	}
	r.joiners = append(r.joiners, joiner{q, r.contacts.now + requestLasts, refusal})
	_, waits := r.plan()
	for _, w := range waits {
		if w.ID == q.ID {
			return w.JoinResponse
		}
	}
	return cluster.JoinResponse{Reason: "it was added, and starts"}
}

func (r *Replica) plan() (*autopilot.Step, []autopilot.Wait) {
	members, now := r.view.Cluster.Members(), r.contacts.now
	r.joiners = slices.DeleteFunc(r.joiners, func(j joiner) bool {
		_, added := r.view.Cluster.Member(j.ID)
		return added || now >= j.until || r.view.Cluster.Removed(j.ID)
	})
	voters, _ := r.roster().Voters()
	learners := len(members) - voters
	if learners+len(r.joiners) == 0 {
		return nil, nil
	}
	c := autopilot.Cluster{Observed: now - r.contacts.since, Closed: r.closedToJoiners(),
		LearnerFits: learners < r.view.MaxLearners && !r.roster().LearnerLimitsDisagree(),
		KnowsSpares: r.view.Level() >= wire.Level3, Sabotage: r.cfg.Sabotage.Autopilot}
	for _, m := range members {
		c.Members = append(c.Members, r.observed(m))
	}
	var refused []autopilot.Wait
	for _, j := range r.joiners {
		if j.refusal == "" {
			c.Joiners = append(c.Joiners, j.JoinRequest)
			continue
		}
		refused = append(refused, autopilot.Wait{ID: j.ID, Name: j.Name, Zone: j.Zone,
			JoinResponse: cluster.JoinResponse{Reason: j.refusal}})
	}
	step, waits := c.Plan()
	return step, append(waits, refused...)
}

// closedToJoiners returns why this member adds and removes nobody, or "".
func (r *Replica) closedToJoiners() string {
	for _, m := range r.view.Cluster.Members() {
		if p := r.roster().Peer(m.ID); p.Active && (p.Etcd || p.Cairn && !p.Level3()) {
			return fmt.Sprintf("member %s runs etcd, or a cairn without autopilot: upgrade it",
				autopilot.Member{Member: m})
		}
	}
	switch {
	case r.leader == 0:
		return "the cluster has no leader, and autopilot does nothing without a majority"
	case !r.acts():
		return "it has not reached the leader"
	case !r.cfg.Autopilot.Enabled:
		return fmt.Sprintf("the leader %s runs without --autopilot", r.cfg.Name)
	}
	return ""
}

// steer runs at each scan. A leader takes the next step of autopilot, or else follows the priority.
func (r *Replica) steer(now time.Duration) {
	r.scanContacts()
	step, waits := r.plan()
	r.shared.outlook.Store(&Outlook{r.failureTolerance(), waits})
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
	t := &Ticket{Since: now, Deadline: now + r.cfg.RequestTimeout, own: step}
	if r.shared.changeNow(r.node, t, r.confChange(c), r.leadTerm) {
		r.event(&StepProposed{*step})
	}
}
