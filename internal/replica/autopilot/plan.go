// Package autopilot decides which membership change a leader makes by itself. It is one pure
// function of what the leader knows now, so a new leader can finish what another one has begun.
// docs/decisions/membership.md#autopilot has the numbered rules.
package autopilot

import (
	"cmp"
	"fmt"
	"slices"
	"time"

	"github.com/cairn-kv/cairn/internal/base/sabotage"
	"github.com/cairn-kv/cairn/internal/state/cluster"
)

// MinSilence is the shortest silence before a removal. In this time, each steady member has told
// the leader whom it reaches, and each joiner has asked.
const MinSilence = 5 * time.Second

// Cluster is what the leader knows.
type Cluster struct {
	Members []Member
	Joiners []cluster.JoinRequest
	Charter cluster.Charter
	// Observed is how long the leader has watched the members without a gap.
	Observed time.Duration
	// Closed is the reason why the leader may only promote, or "".
	Closed string
	// LearnerFits is set if --max-learners allows one more.
	LearnerFits bool
	// KnowsSpares is set if all members store cluster.Member.SpareOf.
	KnowsSpares bool
	Sabotage    Sabotage
}

// Member is a member as the leader sees it.
type Member struct {
	cluster.Member
	Zone         string
	ReplaceAfter time.Duration
	// Steady is set if it answers, is healthy and has caught up; Settled after a minute of answers.
	Steady  bool
	Settled bool
	// Silent is the time since any member has had contact with it.
	Silent time.Duration
	// Starts is set while its process reads its data. It is not silent then.
	Starts bool
	// Failing is how long it has been unhealthy with its data, or has failed to receive them.
	Failing time.Duration
}

func (m Member) String() string { return cmp.Or(m.Name, m.ID.String()) }

func (m Member) joins() bool { return m.IsLearner && (m.AutoPromote || m.SpareOf > 0) }

// Action is a kind of membership change.
type Action string

// The values of Action.
const (
	Add     Action = "add"
	Promote Action = "promote"
	Remove  Action = "remove"
)

// Step is one membership change.
type Step struct {
	Action Action
	Member cluster.Member
	Why    string
}

// Wait is what a joiner, or a learner that joins, waits for.
type Wait struct {
	cluster.JoinResponse
	ID   cluster.ID
	Name string
	Zone string
	Size int // up to which a joiner fills the cluster, whatever the charter says
}

// Sabotage breaks the rules on purpose, as replica.Sabotage does.
type Sabotage struct {
	RemoveEarly     bool // rule 4: the spare does not have the data yet
	IgnoreOthers    bool // rule 5: only the leader's own contact counts
	IgnoreMajority  bool // rule 6
	PromoteUnsteady bool // rule 7
	KeepWaits       bool // rule 8: a new leader counts silence from before its term
}

// verdict is the step that a joiner or a learner needs next. Without a step, it has a reason.
type verdict struct {
	cluster.JoinResponse
	step *Step
}

func wait(format string, args ...any) (v verdict) {
	v.Reason = fmt.Sprintf(format, args...)
	return v
}

func spare(format string, args ...any) verdict {
	v := wait(format, args...)
	v.Spare = true
	return v
}

func do(a Action, m cluster.Member, why string) verdict {
	v := wait("the leader is about to %s %s: %s", a, Member{Member: m}, why)
	v.step = &Step{a, m, why}
	return v
}

// Plan returns the next step, or nil, and what each joiner and each learner that joins waits for.
func (c *Cluster) Plan() (next *Step, waits []Wait) {
	voters := c.voters()
	// No step takes a steady voter away, or adds another kind. So a majority before is one after.
	steady := count(voters, func(m Member) bool { return m.Steady })
	take := func(w Wait, v verdict) {
		switch {
		case c.Closed != "" && (v.step == nil || v.step.Action != Promote):
			v = wait("%s", c.Closed)
		case v.step != nil && steady <= len(voters)/2 && !sabotage.On(c.Sabotage.IgnoreMajority):
			v = wait("only %d of %d voters are healthy and up to date", steady, len(voters))
		}
		w.JoinResponse = v.JoinResponse
		next, waits = cmp.Or(next, v.step), append(waits, w)
	}
	for _, m := range c.Members {
		if m.joins() {
			take(Wait{ID: m.ID, Name: m.String(), Zone: m.Zone}, c.planLearner(m))
		}
	}
	if c.Closed != "" {
		waits = nil // it is no reason for a learner, which is promoted all the same
	}
	slices.SortFunc(c.Joiners, func(a, b cluster.JoinRequest) int {
		return cmp.Or(cmp.Compare(c.rank(a), c.rank(b)), cmp.Compare(a.ID, b.ID))
	})
	for _, j := range c.Joiners {
		take(Wait{ID: j.ID, Name: j.Name, Zone: j.Zone, Size: c.asked(j)}, c.planJoiner(j))
	}
	return next, waits
}

// outdated reports whether the list of a joiner is from before the cluster was made smaller. A
// removed member becomes a joiner only if the operator empties and starts it. So its list counts.
func (c *Cluster) outdated(j cluster.JoinRequest) bool {
	returns := j.Listed && cluster.ShareURL(j.PeerURLs, c.Charter.Left)
	return !returns && cluster.ShareURL(j.SizeFrom, c.Charter.Left)
}

// asked returns the size that a joiner asks for. A longer list grows the cluster. An outdated one
// only fills the place that lets an even number of voters tolerate one more failure.
func (c *Cluster) asked(j cluster.JoinRequest) int {
	switch {
	case !c.outdated(j):
		return max(j.Size, j.Claim)
	case c.Charter.Size%2 == 0:
		return max(min(j.Size, c.Charter.Size+1), j.Claim)
	}
	return j.Claim
}

// rank orders the joiners. One whose predecessor is removed comes first, and spares come last.
func (c *Cluster) rank(j cluster.JoinRequest) int {
	succeeds := c.predecessor(j) != nil
	return slices.Index([]bool{j.Claim > 0 && !succeeds, succeeds, j.Listed, true}, true)
}

func (c *Cluster) planLearner(m Member) verdict {
	voters := len(c.voters())
	behind := wait("it is a learner until it is healthy and has all data")
	if m.Silent >= MinSilence {
		behind = wait("it is a learner, and has been silent for %v", m.Silent.Round(time.Second))
	}
	if m.AutoPromote || voters < m.SpareOf {
		if !m.Steady && !sabotage.On(c.Sabotage.PromoteUnsteady) {
			return behind
		}
		return do(Promote, m.Member, "it has all data")
	}
	candidates := c.replaceable(m.Zone)
	if voters > m.SpareOf || find(candidates, func(v Member) bool { return !v.Settled }) == nil {
		return do(Remove, m.Member, "the cluster does not need this spare any more")
	}
	gone := mostSilent(candidates)
	emptied := slices.ContainsFunc(c.Joiners, func(j cluster.JoinRequest) bool {
		return cluster.ShareURL(j.PeerURLs, gone.PeerURLs)
	})
	switch {
	case gone.Silent < MinSilence:
		return wait("no voter is silent now: this spare is removed if that lasts for a minute")
	case !m.Steady && !sabotage.On(c.Sabotage.RemoveEarly):
		return behind
	case gone.Silent < m.ReplaceAfter && !emptied:
		return countdown(gone, m.ReplaceAfter)
	}
	return do(Remove, gone.Member, fmt.Sprintf("it is silent, and %s has all data", m))
}

func (c *Cluster) planJoiner(j cluster.JoinRequest) verdict {
	if old := c.predecessor(j); old != nil {
		return c.planSuccessor(j, *old)
	}
	if twin := find(c.Members, func(m Member) bool {
		return m.Name == j.Name && m.Silent < MinSilence
	}); twin != nil {
		return wait("member %s has the name %s, too: start with another --name", twin.ID, j.Name)
	}
	voters, size := len(c.voters()), max(c.Charter.Size, c.asked(j))
	switch isSpare := !j.Listed && j.Claim == 0; {
	case voters >= size:
		return c.planSpare(j)
	case isSpare && c.gainsMajority(j.Zone, 0, size):
		return spare("it does not join, because zone %s would get a majority", j.Zone)
	case isSpare && c.Observed < MinSilence:
		return wait("the leader is new, and lets listed members join first")
	}
	m := learner(j)
	m.AutoPromote = true
	return c.inTurn(j, do(Add, m, fmt.Sprintf("the cluster has %d of %d voters", voters, size)))
}

// planSuccessor is for a joiner at the address of a member.
func (c *Cluster) planSuccessor(j cluster.JoinRequest, old Member) verdict {
	v := do(Remove, old.Member, "a process without data has its address")
	size := len(c.voters())
	if old.AutoPromote {
		size++
	}
	switch {
	case old.IsLearner && !old.joins():
		return wait("the learner %s has this address, and autopilot replaces only voters", old)
	case old.Silent < MinSilence || j.Claim != size:
		v = wait("member %s has this address, and is replaced when nobody has reached it for %v",
			old.ID, MinSilence)
	case !old.IsLearner:
		v = c.inTurn(j, v)
	}
	v.Claim = size
	return v
}

func (c *Cluster) planSpare(j cluster.JoinRequest) verdict {
	voters := c.voters()
	gone, longest := mostSilent(c.replaceable(j.Zone)), mostSilent(voters)
	switch starts := find(voters, func(m Member) bool { return m.Starts }); {
	case !c.KnowsSpares:
		return spare(`a spare replaces nobody before "cairn upgrade finish"`)
	case longest.Silent < MinSilence && starts != nil:
		return spare("%s still reads its data: to have it replaced, stop it", starts)
	case longest.Silent < MinSilence && j.Listed && j.Size > len(voters) && c.outdated(j):
		return spare("it is a spare: the cluster was made smaller than its list, and has %d "+
			`voters. To add it, run "cairn member add", or give it a --cluster-size`, len(voters))
	case longest.Silent < MinSilence:
		return spare("it is a spare: the cluster has %d of %[1]d voters", len(voters))
	case gone.Silent < MinSilence && longest.Zone == "":
		return spare("the zone of %s is unknown, so zone %s might get a majority: to accept that, "+
			"start without --zone", longest, j.Zone)
	case gone.Silent < MinSilence:
		return spare("it does not replace %s, because zone %s would get a majority",
			longest, j.Zone)
	case gone.Silent < patience(j):
		return countdown(gone, patience(j))
	}
	m := learner(j)
	m.SpareOf = len(voters)
	return c.inTurn(j, do(Add, m, gone.String()+" is silent"))
}

// inTurn returns v if the joiner can become a learner next.
func (c *Cluster) inTurn(j cluster.JoinRequest, v verdict) verdict {
	switch other := find(c.Members, Member.joins); {
	case other != nil && max(other.Silent, other.Failing) >= patience(j):
		return do(Remove, other.Member, "this learner fails, and "+j.Name+" needs its place")
	case other != nil:
		return wait("%s joins first", other)
	case !c.LearnerFits:
		return wait("the cluster has no room for a learner: remove one, or raise --max-learners")
	}
	return v
}

// replaceable returns the voters whose place a spare in a zone may take.
func (c *Cluster) replaceable(zone string) []Member {
	voters := c.voters()
	return slices.DeleteFunc(voters, func(m Member) bool {
		return c.gainsMajority(zone, m.ID, len(voters))
	})
}

// gainsMajority reports whether one more voter gives a zone a majority that it does not have now.
func (c *Cluster) gainsMajority(zone string, leaves cluster.ID, size int) bool {
	voters := c.voters()
	before := count(voters, func(m Member) bool { return m.Zone == zone })
	after := 1 + count(voters, func(m Member) bool { return m.Zone == zone && m.ID != leaves })
	return zone != "" && before <= len(voters)/2 && after > size/2
}

func (c *Cluster) voters() []Member {
	return slices.DeleteFunc(slices.Clone(c.Members), func(m Member) bool { return m.IsLearner })
}

func (c *Cluster) predecessor(j cluster.JoinRequest) *Member {
	return find(c.Members, func(m Member) bool { return cluster.ShareURL(m.PeerURLs, j.PeerURLs) })
}

func learner(j cluster.JoinRequest) cluster.Member {
	return cluster.Member{ID: j.ID, Name: j.Name, PeerURLs: j.PeerURLs, IsLearner: true}
}

func patience(j cluster.JoinRequest) time.Duration {
	return max(MinSilence, time.Duration(j.ReplaceAfterSeconds)*time.Second)
}

func countdown(gone Member, after time.Duration) verdict {
	return spare("it replaces %s in %v, if that member stays silent", gone,
		(after - gone.Silent).Round(time.Second))
}

func mostSilent(all []Member) (most Member) {
	for _, m := range all {
		if m.Silent > most.Silent {
			most = m
		}
	}
	return most
}

func find(all []Member, is func(Member) bool) *Member {
	if i := slices.IndexFunc(all, is); i >= 0 {
		return &all[i]
	}
	return nil
}

func count(all []Member, is func(Member) bool) (n int) {
	for _, m := range all {
		if is(m) {
			n++
		}
	}
	return n
}
