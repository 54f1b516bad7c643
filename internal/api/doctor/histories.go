package doctor

import (
	"fmt"
	"slices"
	"strings"

	"github.com/cairn-kv/cairn/internal/base/words"
	"github.com/cairn-kv/cairn/internal/survey"
)

// severalHistories reports members whose data do not continue each other. It names no command:
// only the operator knows which data are right.
func (j *judge) severalHistories() bool {
	var holds []string
	conflict := anyPair(j.reports, survey.Parted)
	for _, r := range j.reports {
		if r.Holds != "" {
			holds = append(holds, j.name(r.Member)+" holds "+r.Holds)
		}
		for _, p := range r.Peers {
			if p.OtherHistory == "" {
				continue
			}
			conflict = true
			if other := j.report(p.ID); other == nil || other.Holds == "" {
				holds = append(holds, j.name(p.ID)+" holds "+p.OtherHistory)
			}
		}
	}
	if !conflict {
		return false
	}
	slices.Sort(holds)
	list := strings.Join(slices.Compact(holds), "; ")
	what := "members have different histories, and exchange no entries: " + list
	if anyPair(j.reports, bothServe) {
		what = "two clusters take writes, because " + what
	}
	j.add(Finding{
		Code:   "several-histories",
		Severe: true,
		What:   what,
		Advice: "delete nothing: each may be the only copy. Choose the right data, and follow " +
			`"Members have different histories" in docs/guide/recovery.md`,
		Values: values{"histories": list},
	})
	return true
}

// olderCopies reports the members that wait without a vote.
func (j *judge) olderCopies() {
	for _, r := range j.reports {
		if len(r.Awaited) == 0 {
			continue
		}
		var names []string
		for _, id := range r.Awaited {
			names = append(names, j.plain(id))
		}
		list := strings.Join(names, ", ")
		j.hindered[r.Member] = true
		j.add(Finding{
			Code:   "older-copy",
			Severe: true,
			Member: r.Member,
			What:   "has an older copy of its data, and does not vote until it has heard " + list,
			Advice: `start all voters. If one is gone for good, see "A member has lost data" in ` +
				"docs/guide/recovery.md",
			Values: values{"awaited": list},
		})
	}
}

// memberLists compares the lists of members. After the same entry, they must be equal.
func (j *judge) memberLists() {
	for _, first := range j.reports {
		lists := map[string][]string{}
		for _, r := range j.reports {
			// The report of an etcd is made of several responses, from different moments.
			if r.Applied == first.Applied && r.Server == survey.Cairn && r.Applied > 0 {
				lists[j.listOf(r)] = append(lists[j.listOf(r)], j.name(r.Member))
			}
		}
		if len(lists) < 2 {
			continue
		}
		list := listed(lists, func(members string) string { return "[" + members + "]" })
		j.add(Finding{
			Code:   "several-member-lists",
			Severe: true,
			What:   "members disagree on who is a member: " + list,
			Advice: "give all members the same --max-learners, and replace those whose list " +
				"differs from that of the leader",
			Values: values{"lists": list},
		})
		j.listsDiffer = true
		return
	}
}

func (j *judge) listOf(r *survey.Report) string {
	var names []string
	for _, m := range r.Members {
		name := j.plain(m.ID)
		if m.Learner {
			name += " (learner)"
		}
		names = append(names, name)
	}
	slices.Sort(names)
	return strings.Join(names, ", ")
}

// moves reports the members that have new addresses.
func (j *judge) moves() {
	for _, r := range j.reports {
		if r.Move == nil {
			continue
		}
		from, to := strings.Join(r.Move.Listed, ","), strings.Join(r.Move.Actual, ",")
		f := Finding{
			Code:     "moved",
			Severe:   true,
			Member:   r.Member,
			What:     fmt.Sprintf("has the peer URL %s, but the list of members has %s", to, from),
			Advice:   "update the list",
			Values:   values{"listed": from, "actual": to},
			Commands: []words.Command{r.Move.Command(r.Member)},
		}
		if !slices.ContainsFunc(j.reports, func(r *survey.Report) bool { return r.Leader != "" }) {
			f.Advice += ". That needs a quorum: first start each member with all new peer URLs " +
				"in --initial-cluster"
		}
		j.add(f)
	}
}

func (j *judge) hasMoved(id string) bool {
	r := j.report(id)
	return r != nil && r.Move != nil
}
