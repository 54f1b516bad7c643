package measure

import (
	"context"
	"fmt"
	"time"

	"github.com/cairn-kv/cairn/bench/report"
)

// farRoundTrip is the time between members in different regions.
const farRoundTrip = 35 * time.Millisecond

// farScene has the rows for linearizable reads, which wait for round trips between the members.
func farScene(p *Plan) *scene {
	const name = "35 ms apart: linearizable get at "
	many := fmt.Sprintf("%d clients", p.Conns)
	return &scene{members: 3, roundTrip: farRoundTrip,
		prepare: func(ctx context.Context, s *subject) error { return s.load(ctx, "far", 1) },
		rows: []row{
			{work: name + "a follower, 1 client", measure: atFollower(farGets(1)),
				targets: targets{times(report.Mean, 0.55)}},
			{work: name + "a follower, " + many, measure: atFollower(farGets(p.Conns)),
				targets: targets{times(report.Mean, 0.75)}},
			{work: name + "the leader, " + many, measure: farGets(p.Conns)},
		}}
}

// farGets measures clients that pause for a random time before each get. Without the pause, all
// gets would arrive just after a round of reads has ended, which independent clients do not do.
func farGets(clients int) measurement {
	return func(ctx context.Context, s *subject) (report.Sample, error) {
		cs, err := s.dial(ctx, min(clients, s.plan.WatchConns))
		if err != nil {
			return nil, err
		}
		defer func() { _ = cs.close() }()
		h, get, end := new(histogram), rangeBody(key("far", 0)), time.Now().Add(s.plan.Run)
		err = each(clients, func(i int) error {
			r := newRand(i)
			for more := true; more; more = time.Now().Before(end) {
				time.Sleep(time.Duration(r.Int64N(int64(4 * farRoundTrip))))
				size, begin := 0, time.Now()
				if err := cs[i%len(cs)].Invoke(ctx, methodRange, get, &size, raw); err != nil {
					return err
				}
				h.add(time.Since(begin))
				if size < valueSize {
					return fmt.Errorf("measure: %s answered %d bytes", s.Program.Kind, size)
				}
			}
			return nil
		})
		sample := report.Sample{}
		h.into(sample)
		return sample, err
	}
}
