package survey

import (
	"slices"
)

// TroubleAmong is Trouble, with what only the other visits can show.
func (v Visit) TroubleAmong(visits []Visit) string {
	r, reports := v.Report, reportsOf(visits)
	if r == nil {
		return v.Trouble()
	}
	apart := slices.ContainsFunc(reports, func(o *Report) bool {
		return o.Cluster != r.Cluster || Parted(r, o) || Parted(o, r)
	})
	switch own := v.Trouble(); {
	case apart && own == "":
		return "one of several clusters"
	case !apart && r.Leaderless() && slices.ContainsFunc(reports, r.removedAt):
		return own + "; removed from the cluster"
	default:
		return own
	}
}

// removedAt reports whether another member has applied the removal of this one.
func (r *Report) removedAt(o *Report) bool {
	return o.Applied > r.Applied && r.lists(r.Member) && len(o.Members) > 0 && !o.lists(r.Member)
}

// Parted reports whether two members with one cluster ID have gone different ways. A member that
// only catches up has not, although it may still be in an earlier history.
func Parted(a, b *Report) bool {
	current := a.IsLeader // so its list of members is
	if p, o := a.Position, b.Position; p != nil && o != nil {
		named := p.History.Name() != 0 && o.History.Name() != 0
		related := p.History.Name() == o.History.Name() || p.Replaces(*o) || o.Replaces(*p)
		if p.Conflicts(*o) || named && !related {
			return true
		}
		current = current || p.Replaces(*o) && b.lists(b.Member) && b.lists(b.Leader)
	}
	return current && a.lists(a.Member) && !b.Leaderless() && a.Leader != b.Leader &&
		!a.lists(b.Member) && !a.lists(b.Leader)
}

// SecondClusterAdvice is for a member with Report.SecondClusters.
const SecondClusterAdvice = "if that is a clone, stop it, or give it another cluster secret. If " +
	"it comes from a recovery, two clusters take writes: stop this one, and keep its files"
