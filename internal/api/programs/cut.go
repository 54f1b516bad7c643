package programs

import (
	"encoding/json"

	"github.com/cairn-kv/cairn/internal/programs/overview"
)

// Cut returns the part of a report whose JSON fits into a number of bytes. Those with a problem get
// their room first.
func Cut(r *overview.Report, maxBytes int) *overview.Report {
	c := cutter{room: maxBytes, kept: map[any]bool{}}
	for _, troubled := range []bool{true, false} {
		// The smallest kind comes first, so that many instances hide no queue.
		keep(&c, r.Queues, troubled)
		keep(&c, r.Jobs, troubled)
		keep(&c, r.Services, troubled)
	}
	return Select(r, func(s *overview.Service) bool { return c.kept[s] },
		func(j *overview.Job) bool { return c.kept[j] },
		func(q *overview.Queue) bool { return c.kept[q] })
}

type cutter struct {
	room int
	kept map[any]bool // by the pointers into the report
}

func keep[T any, P program[T]](c *cutter, all []T, troubled bool) {
	for i := range all {
		p := P(&all[i])
		problems := p.Problems()
		if (len(problems) > 0) != troubled {
			continue
		}
		text, err := json.Marshal([]any{p, problems})
		if err == nil && len(text) <= c.room {
			c.room, c.kept[p] = c.room-len(text), true
		}
	}
}
