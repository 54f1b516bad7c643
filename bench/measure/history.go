package measure

import (
	"context"
	"fmt"
	"slices"

	"github.com/cairn-kv/cairn/bench/report"
)

const (
	historyValueSize = 1000
	historyRuns      = 15 // of the command, whose median counts
)

// historyScene times the newest 100 changes, in a usual history and in one of ten times its length.
func historyScene(p *Plan) *scene {
	sc, usual := &scene{standalone: true}, p.Keys/100
	add := func(of string, keys int, args ...string) {
		sc.rows = append(sc.rows, row{
			work:    fmt.Sprintf("history: the newest 100 of %d changes of %s", 10*usual, of),
			measure: newestChanges(usual, keys, args).measure,
			// As long, but for the scatter between two medians.
			targets: targets{{Metric: report.OfTenth, Bound: report.AtMost, Value: 1.1}}})
	}
	add("a prefix", p.Keys, loadPrefix, "--prefix")
	add("one key", 1, string(key(loadPrefix, 0)))
	return sc
}

// newestChanges asks two members in turn, so that a slow moment of the machine hits both.
func newestChanges(usual, keys int, args []string) archiveWork {
	return func(ctx context.Context, a *site) (report.Sample, error) {
		var members []string
		for _, revisions := range []int{usual, 10 * usual} {
			s, err := a.start(ctx, 1)
			if err != nil {
				return nil, err
			}
			numbers := make([]int, revisions)
			for i := range numbers {
				numbers[i] = i % keys
			}
			if err := s.putNumbered(ctx, numbers, historyValueSize); err != nil {
				return nil, err
			}
			members = append(members, s.Addr)
		}
		var times [2][]float64
		for i := range 2 * historyRuns {
			sample, err := a.run(ctx,
				append([]string{"history", "--endpoints", members[i%2]}, args...)...)
			if err != nil {
				return nil, err
			}
			times[i%2] = append(times[i%2], sample[report.Time])
		}
		slices.Sort(times[0])
		slices.Sort(times[1])
		short, long := times[0][historyRuns/2], times[1][historyRuns/2]
		return report.Sample{report.Time: long, report.OfTenth: long / short}, nil
	}
}
