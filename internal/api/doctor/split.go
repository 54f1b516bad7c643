package doctor

import (
	"slices"
	"strings"
	"time"
)

// Split returns the finding if the members that have answered are more than one cluster. Each side
// may look healthy by itself.
func Split(visits []Visit) (f Finding, split bool) {
	j := newJudge(visits, time.Time{})
	if j.severalClusters() || anyPair(j.reports, parted) && j.severalHistories() {
		return j.found[0], true
	}
	return f, false
}

// TroubleAmong is Trouble, with what only the other visits can show.
func (v Visit) TroubleAmong(visits []Visit) string {
	r, reports := v.Report, reportsOf(visits)
	if r == nil {
		return v.Trouble()
	}
	apart := slices.ContainsFunc(reports, func(o *Report) bool {
		return o.Cluster != r.Cluster || parted(r, o) || parted(o, r)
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

func anyPair(reports []*Report, holds func(a, b *Report) bool) bool {
	return slices.ContainsFunc(reports, func(a *Report) bool {
		return slices.ContainsFunc(reports, func(b *Report) bool { return a != b && holds(a, b) })
	})
}

// parted reports whether two members with one cluster ID have gone different ways. A member that
// only catches up has not, although it may still be in an earlier history.
func parted(a, b *Report) bool {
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

func bothServe(a, b *Report) bool { return parted(a, b) && !a.Leaderless() && !b.Leaderless() }

// SecondClusterAdvice is for a member with Report.SecondClusters.
const SecondClusterAdvice = "if that is a clone, stop it, or give it another cluster secret. If " +
	"it comes from a recovery, two clusters take writes: stop this one, and keep its files"

// secondClusters adds one finding for all members.
func (j *judge) secondClusters() {
	var urls []string
	for _, r := range j.reports {
		urls = append(urls, r.SecondClusters...)
	}
	if len(urls) == 0 {
		return
	}
	slices.Sort(urls)
	list := strings.Join(slices.Compact(urls), ", ")
	j.add(Finding{
		Code:   "second-cluster",
		Severe: true,
		What:   "a second cluster at " + list + " says that it has removed members of this one",
		Advice: SecondClusterAdvice,
		Values: values{"urls": list},
	})
}
