package doctor

import (
	"fmt"
	"maps"
	"slices"

	"github.com/cairn-kv/cairn/internal/survey"
)

// noticeableWait is in seconds. Shorter waits come with every burst of calls.
const noticeableWait = 0.1

// waits names the client with the longest queue. At a sick member, waits are only an effect.
func (j *judge) waits() {
	for _, r := range j.reports {
		if j.hindered[r.Member] || j.slow[r.Member] || r.Leaderless() || isBehind(r, 0) {
			continue
		}
		for _, queue := range []string{"writes", "reads"} {
			i := slices.IndexFunc(r.Waiting, func(w survey.Waiting) bool {
				return w.Queue == queue && w.Seconds >= noticeableWait
			})
			if i < 0 {
				continue
			}
			w := r.Waiting[i]
			v := values{"queue": queue, "client": w.Client, "connection": w.Connection,
				"calls": fmt.Sprint(w.Calls), "seconds": fmt.Sprintf("%.1f", w.Seconds)}
			j.add(Finding{
				Member: r.Member,
				Code:   "calls-wait",
				What:   whoWaits(v),
				Advice: "this client asks for more than the member can do, and other clients pass " +
					"its calls. Let it send fewer or cheaper calls (docs/guide/doctor.md)",
				Values: v,
				user:   w.User,
			})
		}
	}
}

func whoWaits(v values) string {
	return fmt.Sprintf("%s %s of %q wait for their turn, for up to %s s, most of them from %s",
		v["calls"], v["queue"], v["client"], v["seconds"], v["connection"])
}

// NameUsers returns the findings for a user who may see all users: a client whose calls wait has
// its name in place of its address. It does not change found.
func NameUsers(found []Finding) []Finding {
	found = slices.Clone(found)
	for i, f := range found {
		if f.user != "" {
			v := maps.Clone(f.Values)
			v["client"] = f.user
			found[i].What, found[i].Values = whoWaits(v), v
		}
	}
	return found
}
