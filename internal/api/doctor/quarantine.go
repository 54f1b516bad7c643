package doctor

import (
	"slices"

	"github.com/cairn-kv/cairn/internal/base/words"
	"github.com/cairn-kv/cairn/internal/survey"
	"github.com/cairn-kv/cairn/internal/wire"
)

// quarantined finds the voters that have taken themselves out of service without an alarm. The step
// alarms has explained those that have one.
func (j *judge) quarantined() {
	for _, r := range j.reports {
		if !r.Damaged || !r.Health.Is(wire.CauseCorrupt) || j.hindered[r.Member] {
			continue
		}
		j.hindered[r.Member] = true
		f := Finding{
			Code:   "quarantined",
			Severe: true,
			Member: r.Member,
			What: "serves no clients: its data are damaged, or differ from those of the etcd " +
				"members",
			Advice: "the others go on. Do not move another member. Keep its data directory. When " +
				"all members run, remove it, and add an etcd with an empty data directory " +
				"(docs/guide/from-etcd.md)",
		}
		if j.onlyCairnsAnswer() {
			f.What = "serves no clients until a majority has confirmed its data"
			f.Advice = "it compares them by itself. Start the members that are down, and ask again"
			f.Values = values{"cairns": "true"}
			j.add(f)
			continue
		}

		sound := slices.IndexFunc(j.reports, func(o *survey.Report) bool {
			return !o.Damaged && !o.Learner
		})
		// A missing member may still side with this one, and the quorum may need this one's vote.
		if sound >= 0 && len(j.reports) == len(j.members) {
			f.Commands = []words.Command{words.Cairn("member", "remove", r.Member,
				"--endpoints", j.endpoint(j.reports[sound].Member))}
		}
		j.add(f)
	}
}

func (j *judge) onlyCairnsAnswer() bool {
	return !slices.ContainsFunc(j.reports, func(r *survey.Report) bool {
		return r.Server == survey.Etcd
	})
}
