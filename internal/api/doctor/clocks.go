package doctor

import (
	"cmp"
	"fmt"
	"slices"
	"time"

	"github.com/cairn-kv/cairn/internal/survey"
)

// clocks names each member whose clock differs from that of most members. The clock of this
// computer decides a tie.
func (j *judge) clocks() {
	all := slices.DeleteFunc(slices.Clone(j.visits), func(v survey.Visit) bool {
		return v.Report == nil || v.Report.Server == survey.Etcd // an etcd does not tell its time
	})
	if len(all) == 0 {
		return
	}
	differing := func(from survey.Visit) []survey.Visit {
		return slices.DeleteFunc(slices.Clone(all), func(v survey.Visit) bool {
			return (v.ClockLag - from.ClockLag).Abs() <= clockLimit+(v.Took+from.Took)/2
		})
	}
	if len(all) == 1 && len(differing(survey.Visit{})) == 1 {
		by := all[0].ClockLag.Abs().Round(time.Millisecond).String()
		j.add(Finding{
			Code:   "clock",
			Member: all[0].Report.Member,
			What:   "its clock differs from the clock of this computer by " + by,
			Advice: "synchronize both with NTP",
			Values: values{"difference": by},
		})
	}
	right := slices.MinFunc(all, func(a, b survey.Visit) int {
		return cmp.Or(len(differing(a))-len(differing(b)),
			cmp.Compare(a.ClockLag.Abs()+a.Took, b.ClockLag.Abs()+b.Took))
	})
	for _, v := range differing(right) {
		lag, how := v.ClockLag-right.ClockLag, "behind"
		if lag < 0 {
			how = "ahead of"
		}
		by := lag.Abs().Round(100 * time.Millisecond).String()
		one, other := v.Report.Member, right.Report.Member
		j.add(Finding{
			Code:   "clocks",
			Member: one,
			What:   fmt.Sprintf("its clock is %s %s that of %s", by, how, j.name(other)),
			Advice: "synchronize it with NTP",
			Values: values{"one": j.plain(one), "other": j.plain(other), "difference": by},
		})
	}
}
