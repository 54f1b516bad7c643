package doctor

import (
	"slices"

	"github.com/cairn-kv/cairn/internal/base/words"
	"github.com/cairn-kv/cairn/internal/survey"
)

// besideEtcd reports whether a member is a cairn that only follows a cluster of etcd. Its operator
// tries cairn out, so no advice may give it a vote.
func (j *judge) besideEtcd(r *survey.Report) bool {
	if !r.Learner || r.Server != survey.Cairn || j.joins(r.Member) || j.shouldVote(r.Member) {
		return false
	}
	return r.Guest || slices.ContainsFunc(j.reports, func(o *survey.Report) bool {
		return o.Server == survey.Etcd
	})
}

// shouldVote reports whether the operator has added a learner for a promotion. An etcd that leads
// does not know that, and neither does a learner that has its data from an etcd.
func (j *judge) shouldVote(id string) bool {
	return slices.ContainsFunc(j.reports, func(r *survey.Report) bool {
		return slices.ContainsFunc(r.Members, func(m survey.Member) bool {
			return m.ID == id && m.AutoPromote
		})
	})
}

// damagedLearners finds what the alarm CORRUPT tells of other members.
func (j *judge) damagedLearners() {
	for _, r := range j.reports {
		if !r.Damaged || !r.Guest || j.hindered[r.Member] {
			continue
		}
		j.hindered[r.Member] = true
		j.add(Finding{
			Code:   "learner",
			Values: values{"cause": "damaged"},
			Severe: true,
			Member: r.Member,
			What:   "is a learner whose data are damaged, or differ from those of the voters",
			Advice: "the voters go on. Check its disk, and remove it. It can join again with an " +
				"empty data directory",
			Commands: []words.Command{
				words.Cairn("member", "remove", r.Member, "--endpoints", j.voter())},
		})
	}
}

// voter returns the endpoint of a voter, because a learner refuses most commands.
func (j *judge) voter() string {
	for _, r := range j.reports {
		if !r.Learner {
			return j.endpoint(r.Member)
		}
	}
	for _, m := range j.members {
		if !m.Learner {
			return j.endpoint(m.ID)
		}
	}
	return "URL"
}

func (j *judge) learner(r *survey.Report) {
	switch {
	case !r.Learner || j.hindered[r.Member] || j.joins(r.Member):
	case j.besideEtcd(r):
		j.add(Finding{
			Code:   "learner",
			Values: values{"cause": "beside-etcd"},
			Member: r.Member,
			What:   "is a learner beside etcd: it has no vote, and raises no alarm",
			Advice: "compare it with a voter, and remove it when you have seen enough " +
				"(docs/guide/from-etcd.md)",
			Commands: []words.Command{words.Cairn("ctl", "check",
				"--against", j.endpoint(r.Member), "--endpoints", j.voter())},
		})
	default:
		j.add(Finding{
			Code:     "learner",
			Member:   r.Member,
			What:     "is a learner: it has no vote",
			Advice:   "promote it with `member promote` when it has caught up",
			Commands: []words.Command{words.Cairn("member", "promote", r.Member)},
		})
	}
}
