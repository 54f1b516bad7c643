package doctor

import (
	"cmp"
	"fmt"
	"slices"
	"strings"

	"github.com/cairn-kv/cairn/internal/survey"
)

// Outlook returns who waits, and how many voters may still fail. tolerance is nil unless a leader
// with autopilot has answered.
func Outlook(visits []survey.Visit) (waits []survey.Wait, tolerance *int) {
	var leaders []survey.Wait
	for _, v := range visits {
		switch r := v.Report; {
		case r == nil || r.Autopilot == nil:
		case r.IsLeader && !r.Archive.Replaced() && !r.Gate.HoldsBack(): // else it serves nobody
			leaders, tolerance = r.Autopilot.Waits, new(max(0, r.Autopilot.FailureTolerance))
		default:
			waits = append(waits, r.Autopilot.Waits...)
		}
	}
	waits = slices.Concat(leaders, waits)
	slices.SortStableFunc(waits, func(a, b survey.Wait) int {
		return cmp.Or(cmp.Compare(a.Name, b.Name), cmp.Compare(a.ID, b.ID))
	})
	return slices.CompactFunc(waits, func(a, b survey.Wait) bool { return a.ID == b.ID }), tolerance
}

const waitAdvice = "autopilot goes on by itself when this reason is gone: " +
	"see docs/guide/change-members.md"

// adviceToJoiner promises a joiner nothing unless a leader can let it in.
func (j *judge) adviceToJoiner() string {
	switch {
	case len(j.reports) == 0:
		return "it needs a member with data, and none responds. Start one, or name its endpoint. " +
			"If there is none, see \"All members are empty\" in docs/guide/recovery.md"
	case !slices.ContainsFunc(j.reports, func(r *survey.Report) bool { return !r.Leaderless() }):
		return "it cannot join a cluster without a leader: repair that first"
	}
	return waitAdvice
}

// runsEmpty reports whether a joiner has the place of a member that is silent for a reason.
func (j *judge) runsEmpty(m survey.Member, reason string) bool {
	waits, _ := Outlook(j.visits)
	return strings.Contains(reason, survey.ErrJoiner.Error()) ||
		slices.ContainsFunc(waits, func(w survey.Wait) bool { return w.Name == m.Name })
}

// joins reports whether autopilot is about to make a learner a voter, or to remove it.
func (j *judge) joins(id string) bool {
	waits, _ := Outlook(j.visits)
	return slices.ContainsFunc(waits, func(w survey.Wait) bool { return w.ID == id })
}

func (j *judge) piloted() bool {
	return slices.ContainsFunc(j.reports, func(r *survey.Report) bool {
		return r.IsLeader && r.Autopilot != nil && r.Autopilot.Enabled
	})
}

func (j *judge) autopilot() {
	waits, _ := Outlook(j.visits)
	for _, w := range waits {
		if !w.Spare {
			j.add(Finding{Code: "waits-to-join", What: w.Name + " waits: " + w.Reason,
				Advice: j.adviceToJoiner(), Values: values{"name": w.Name, "reason": w.Reason}})
		}
	}
	j.endlessPermission()
	for _, r := range j.reports {
		if r.Autopilot != nil && r.Autopilot.OutgrownList {
			j.add(Finding{
				Code:   "outgrown-list",
				Member: r.Member,
				What: "its --initial-cluster has no majority of the voters: after a loss of " +
					"their disks, the listed members could bootstrap a second cluster",
				Advice: "list all voters, or set --initial-cluster-state=existing, and restart it",
			})
		}
	}
}

// belowSize adds a finding if autopilot has places to fill, and reports whether it has.
func (j *judge) belowSize(voters int) bool {
	for _, r := range j.reports {
		if a := r.Autopilot; r.IsLeader && a != nil && a.Enabled && voters < a.Size {
			j.add(Finding{
				Code: "below-size",
				What: fmt.Sprintf("the cluster has only %d of its %d voting members", voters,
					a.Size),
				Advice: "start the missing members, or spares, with empty data directories: " +
					"autopilot adds them. If one still has files, move them to a safe place first",
				Values: values{"count": fmt.Sprint(voters), "size": fmt.Sprint(a.Size)},
			})
			return true
		}
	}
	return false
}

func (j *judge) endlessPermission() {
	var names []string
	for _, r := range j.reports {
		if r.Autopilot != nil && r.Autopilot.MayFound {
			names = append(names, j.plain(r.Member))
		}
	}
	if list := strings.Join(slices.Sorted(slices.Values(names)), ", "); list != "" {
		j.add(Finding{
			Code: "may-found",
			What: "on empty disks, these members would bootstrap a new cluster without data and " +
				"users: " + list,
			Advice: "set --initial-cluster-state=existing for each, and restart them one by one. " +
				"In the Helm chart, set initialClusterState=existing",
			Values: values{"members": list},
		})
	}
}
