package doctor

import (
	"fmt"
	"slices"
)

// Waiting is a client whose calls wait for their turn at a member.
type Waiting struct {
	Queue      string  `json:"queue"`      // "reads" or "writes"
	Client     string  `json:"client"`     // a user, or an address
	Connection string  `json:"connection"` // the one with the most waiting calls
	Calls      int     `json:"calls"`
	Seconds    float64 `json:"seconds"` // that the oldest call has waited
}

// noticeableWait is in seconds. Shorter waits come with every burst of calls.
const noticeableWait = 0.1

// waits names the client with the longest queue. At a sick member, waits are only an effect.
func (j *judge) waits() {
	for _, r := range j.reports {
		if j.hindered[r.Member] || j.slow[r.Member] || r.Leaderless() || r.isBehind(0) {
			continue
		}
		for _, queue := range []string{"writes", "reads"} {
			i := slices.IndexFunc(r.Waiting, func(w Waiting) bool {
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
				What: fmt.Sprintf("%d %s of %q wait for their turn, for up to %s s, most of them "+
					"from %s", w.Calls, queue, w.Client, v["seconds"], w.Connection),
				Advice: "this client asks for more than the member can do, and other clients pass " +
					"its calls. Let it send fewer or cheaper calls (docs/guide/noisy-client.md)",
				Values: v,
			})
		}
	}
}
