package doctor

import (
	"cmp"
	"fmt"
	"slices"
	"strings"

	"github.com/cairn-kv/cairn/internal/base/words"
	"github.com/cairn-kv/cairn/internal/survey"
)

func (j *judge) voters() (ids []string) {
	for _, m := range j.members {
		if !m.Learner {
			ids = append(ids, m.ID)
		}
	}
	return ids
}

// majorityWithout reports whether the voters outside of a set can elect a leader.
func (j *judge) majorityWithout(set map[string]bool) bool {
	left := slices.DeleteFunc(j.voters(), func(id string) bool { return set[id] })
	return len(j.members) == 0 || len(left) > len(j.voters())/2
}

// heardOf tells what the other members know of one: whether it runs, or else an error.
func (j *judge) heardOf(id string) (runs bool, reason string) {
	for _, r := range j.reports {
		for _, p := range r.Peers {
			if p.ID == id {
				runs = runs || p.Active || causeOf(p) > proxied
				reason = cmp.Or(p.LastError, reason, "no connection")
			}
		}
	}
	return runs || j.report(id) != nil, reason
}

func noAnswer(reason string) Finding {
	return Finding{
		Code:   "no-answer",
		Severe: true,
		What:   "does not answer: " + reason,
		Advice: "check the address. Start the member if it does not run, and check whether " +
			"this computer can reach it",
		Values: values{"error": reason},
	}
}

// silentEndpoints reports endpoints that fail without a member being down. It returns the errors
// of the other failed visits by member, with "" for a member that runs.
func (j *judge) silentEndpoints() map[string]string {
	reasons := map[string]string{}
	for _, v := range j.visits {
		if v.Report != nil {
			continue
		}
		id, reason := j.visited(v), survey.Reason(v.Err)
		runs, _ := j.heardOf(id)
		if _, refused := j.refusal(v); refused {
			reasons[id] = ""
			continue
		}
		if id != "" && !runs {
			reasons[id] = reason
			continue
		}
		if v.ByPeer() && slices.ContainsFunc(j.badLinks(), func(l link) bool { return l.has(id) }) {
			continue
		}
		f := j.silent(v)
		f.Where, f.Member = v.Endpoint, id
		if runs && !v.ByPeer() {
			f.Advice = "the other members still reach " + j.name(id) + ". Check the firewall of " +
				"its client port, --listen-client-urls and --advertise-client-urls"
		}
		j.add(f)
	}
	return reasons
}

// absent finds the members that nobody reaches.
func (j *judge) absent() {
	reasons := j.silentEndpoints()
	var found []Finding
	var voters []string
	emptied := map[string]bool{}
	for _, m := range j.members {
		runs, reason := j.heardOf(m.ID)
		if own, visited := reasons[m.ID]; visited {
			reason = own
		}
		if runs || reason == "" && m.Name != "" {
			continue
		}
		j.down[m.ID], j.hindered[m.ID] = true, true
		emptied[m.ID] = j.runsEmpty(m, reason)
		f := noAnswer(reason)
		f.Advice = "start it, or repair its machine or network. If its data are lost, run " +
			"`cairn member replace " + m.ID + " NAME --peer-urls URL`"
		if j.piloted() && !m.Learner {
			f.Advice = "start it, or repair its machine or network. Autopilot replaces it when it " +
				"runs with an empty data directory, or by a spare"
			if emptied[m.ID] {
				f.Advice = waitAdvice
			}
		}
		if m.Name == "" {
			f = notStarted(m)
		}
		f.Member = m.ID
		found = append(found, f)
		if !m.Learner {
			voters = append(voters, fmt.Sprintf("%s (%s)", j.plain(m.ID), cmp.Or(reason, f.What)))
		}
	}
	// A leader that was not asked may reach more members than those that were.
	if j.majorityWithout(j.down) || slices.ContainsFunc(j.reports, func(r *survey.Report) bool {
		return r.Leader != "" && !r.IsLeader && j.report(r.Leader) == nil && !j.down[r.Leader]
	}) {
		for _, f := range found {
			j.add(f)
		}
		return
	}
	list := strings.Join(voters, ", ")
	f := Finding{
		Code:   "no-leader",
		Severe: true,
		What: fmt.Sprintf("the majority is lost: no answer from %d of %d voting members: %s",
			len(voters), len(j.voters()), list),
		Advice: "start them, or repair the network to them. Only if they are gone for good, " +
			recoverAdvice,
		Values: values{"missing": list},
	}
	if !j.majorityWithout(emptied) {
		f.Values["emptied"] = "true"
		f.Advice = "they run without data, so waiting does not help. If their volumes are not " +
			"mounted, mount them. If you have restored only some members, restore the others. " +
			"Otherwise " + recoverAdvice
	}
	lacksNothing := func(r *survey.Report) bool { return r.ArchiveLead.Timeline == "" }
	if !slices.ContainsFunc(j.reports, lacksNothing) {
		f.Advice += ". But " + j.reports[0].ArchiveLead.Advice(j.reports[0])
	}
	j.add(f)
}

const recoverAdvice = "run `cairn recover` on a surviving member, as in docs/guide/recovery.md"

func notStarted(m survey.Member) Finding {
	f := Finding{
		Code:     "not-started",
		Severe:   !m.Learner,
		What:     "was added and has never been started",
		Advice:   "start it or remove it",
		Commands: []words.Command{words.Cairn("member", "remove", m.ID)},
	}
	if !m.Learner {
		f.Advice += ", because it counts for the majority"
	}
	return f
}

// leader finds trouble with elections that no other finding explains.
func (j *judge) leader() {
	if !j.majorityWithout(j.hindered) {
		return
	}
	leaders := map[string][]string{}
	for _, r := range j.reports {
		switch {
		case j.hindered[r.Member]:
		case !r.Leaderless():
			leaders[r.Leader] = append(leaders[r.Leader], j.name(r.Member))
		default:
			j.add(Finding{
				Code:   "no-leader",
				Severe: true,
				Member: r.Member,
				What:   "has no leader",
				Advice: "an election may be running: ask again in ten seconds. If this stays, " +
					"the log of the member tells whom it cannot reach",
			})
		}
	}
	if len(leaders) > 1 {
		list := listed(leaders, j.name)
		j.add(Finding{
			Code:   "several-leaders",
			What:   "members report different leaders: " + list,
			Advice: "an election may be running; if this does not end, the network is partitioned",
			Values: values{"leaders": list},
		})
	}
}
