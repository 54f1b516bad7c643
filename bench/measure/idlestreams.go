package measure

import (
	"context"
	"fmt"

	"github.com/cairn-kv/cairn/bench/report"
)

// idleStreamsScene shows what writers pay for agents whose keys do not change.
func idleStreamsScene(p *Plan) *scene {
	name := fmt.Sprintf("%d idle watch streams: put, ", p.OwnKeys)
	return &scene{rows: []row{
		{work: name + "1 client", measure: besideIdleStreams(putOne),
			targets: targets{times(report.Mean, 0.7)}},
		{work: name + fmt.Sprintf("%d clients, %d connections", p.Clients, p.Conns),
			measure: besideIdleStreams(putMany), targets: targets{times(report.CPUPerOp, 0.25)}},
	}}
}

// besideIdleStreams measures f while many streams have one watcher each, and get no event.
func besideIdleStreams(f measurement) measurement {
	return func(ctx context.Context, s *subject) (report.Sample, error) {
		cs, err := s.dial(ctx, s.plan.Conns)
		if err != nil {
			return nil, err
		}
		defer func() {
			_ = cs.close() // it ends the streams
			s.settle()
		}()
		streams, keys := make(conns, s.plan.OwnKeys), make([][][]byte, s.plan.OwnKeys)
		for i := range streams {
			streams[i], keys[i] = cs[i%len(cs)], [][]byte{key("idle", i)}
		}
		if _, err := listen(ctx, streams, keys, nil, 0); err != nil {
			return nil, err
		}
		return f(ctx, s)
	}
}
