package doctor

import "github.com/cairn-kv/cairn/internal/base/words"

// incomparable finds the members that run, but whose data nobody could compare.
func (j *judge) incomparable() {
	named := map[string]bool{}
	for _, r := range j.reports {
		for _, id := range r.Incomparable {
			if named[id] || j.hindered[id] {
				continue
			}
			named[id] = true
			j.add(Finding{
				Code:   "not-compared",
				Severe: true,
				Member: id,
				What:   "has missed several comparisons in a row: nobody knows if its data are right",
				Advice: "check its log and its peer URL, and compare it yourself",
				Commands: []words.Command{words.Cairn("ctl", "check",
					"--against", j.endpoint(id), "--endpoints", j.endpoint(r.Member))},
			})
		}
	}
}
