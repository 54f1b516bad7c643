package doctor

import (
	"slices"
	"strings"
	"time"

	"github.com/cairn-kv/cairn/internal/survey"
)

// Split returns the finding if the members that have answered are more than one cluster. Each side
// may look healthy by itself.
func Split(visits []survey.Visit) (f Finding, split bool) {
	j := newJudge(visits, time.Time{})
	if j.severalClusters() || (anyPair(j.reports, survey.Parted) && j.severalHistories()) {
		return j.found[0], true
	}
	return f, false
}

func anyPair(reports []*survey.Report, holds func(a, b *survey.Report) bool) bool {
	return slices.ContainsFunc(reports, func(a *survey.Report) bool {
		return slices.ContainsFunc(reports, func(b *survey.Report) bool {
			return a != b && holds(a, b)
		})
	})
}

func bothServe(a, b *survey.Report) bool {
	return survey.Parted(a, b) && !a.Leaderless() && !b.Leaderless()
}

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
		Advice: survey.SecondClusterAdvice,
		Values: values{"urls": list},
	})
}

// removedServing is secondClusters for the other side: the cluster of the recovery.
func (j *judge) removedServing() {
	var urls []string
	for _, r := range j.reports {
		urls = append(urls, r.RemovedServing...)
	}
	if len(urls) == 0 {
		return
	}

	slices.Sort(urls)
	list := strings.Join(slices.Compact(urls), ", ")
	j.add(Finding{
		Code:   "removed-members-serve",
		Severe: true,
		What:   "removed members serve as a second cluster at " + list,
		Advice: "after a recovery, two clusters take writes: stop those members, and keep their " +
			"files. If this cluster is a clone of them, give it another cluster secret instead",
		Values: values{"urls": list},
	})
}
