package doctor

import (
	"slices"
	"strings"

	"github.com/cairn-kv/cairn/internal/base/words"
	"github.com/cairn-kv/cairn/internal/survey"
)

var disarm = words.Cairn("alarm", "disarm")

func (j *judge) raised() []string { return survey.NewestAlarms(j.reports) }

func isNoSpace(alarm string) bool { return strings.HasPrefix(alarm, "NOSPACE") }

// alarms reports all alarms but NOSPACE, which belongs to space.
func (j *judge) alarms() {
	for _, a := range slices.DeleteFunc(j.raised(), isNoSpace) {
		f := Finding{
			Code:     "alarm",
			Severe:   true,
			What:     "alarm " + a,
			Advice:   "remove the cause, then end the alarm",
			Values:   values{"alarm": a},
			Commands: []words.Command{disarm},
		}
		if kind, member, _ := strings.Cut(a, survey.Alarm("", "")); kind == "CORRUPT" {
			j.corrupt(&f, member)
		}
		j.add(f)
	}
}

func (j *judge) corrupt(f *Finding, member string) {
	f.Code = "alarm-corrupt"
	if !slices.ContainsFunc(j.members, func(m survey.Member) bool { return m.ID == member }) {
		f.What += ", which is not in the cluster"
		f.Advice = "compare the members with `cairn endpoint hashkv --cluster`. Heal those " +
			"that differ from the one that you trust, then run `" + disarm.String() + "`"
		f.Commands = nil
		return
	}
	f.Member, j.hindered[member] = member, true
	f.What = "its data are damaged, or differ from those of the others: " + f.What
	f.Advice = "check its disk, and heal it: that copies the data of another member"
	f.Commands = []words.Command{words.Cairn("member", "heal", "--endpoints", j.endpoint(member))}
	if len(j.members) == 1 {
		f.Advice = "do not stop it: its memory may have the last readable copy of the data. " +
			"Save the keys on another disk first, then rescue it (docs/guide/damaged-data.md)"
		dump := words.Cairn("dump", "", "--endpoints", j.endpoint(member))
		dump.Output = "rescued.jsonl"
		f.Commands = []words.Command{dump}
		f.Values["alone"] = "true"
	}
}
