package measure

import (
	"context"
	"fmt"
	"time"

	"github.com/cairn-kv/cairn/bench/report"
)

// watchersOnConn is the number of watch streams that share a connection, as behind a gateway, or in
// a program whose parts have their own streams.
const watchersOnConn = 20

// fanOutScene starts a new member for each round, so that none still ends the streams of the last.
func fanOutScene(p *Plan) *scene {
	return &scene{members: 1, rows: []row{{measure: oneChangeAtATime,
		work: fmt.Sprintf("one change for %d watch streams on %d connections", p.Watchers,
			p.Watchers/watchersOnConn),
		targets: targets{times(report.CPUPerOp, 0.6)}}}}
}

// oneChangeAtATime makes the next change when each watcher has got the last one, as when a person
// changes a setting. So a server cannot put several events into a response.
func oneChangeAtATime(ctx context.Context, s *subject) (report.Sample, error) {
	ctx, cancel := context.WithTimeout(ctx, watchLimit)
	defer cancel() // ends the streams
	cs, err := s.dial(ctx, s.plan.Watchers/watchersOnConn)
	if err != nil {
		return nil, err
	}
	defer func() { _ = cs.close() }()
	streams, keys := make(conns, s.plan.Watchers), make([][][]byte, s.plan.Watchers)
	for i := range streams {
		streams[i], keys[i] = cs[i%len(cs)], [][]byte{key("setting", 0)}
	}
	listeners, err := listen(ctx, streams, keys, nil, 1)
	if err != nil {
		return nil, err
	}
	heard := make(chan error, len(listeners))
	for _, l := range listeners {
		go l.reportEach(heard)
	}

	var delays histogram
	put, random := newPutBody("setting"), newRand(0)
	changeFor := func(d time.Duration) error {
		for end := time.Now().Add(d); time.Now().Before(end); {
			begin, size := time.Now(), 0
			if err := cs[0].Invoke(ctx, methodPut, put.set(0, random), &size, raw); err != nil {
				return err
			}
			for range listeners {
				if err := <-heard; err != nil {
					return err
				}
			}
			delays.add(time.Since(begin))
		}
		return nil
	}
	if err := changeFor(s.plan.Warm); err != nil {
		return nil, err
	}
	delays = histogram{}
	sample, err := s.timed(func() error { return changeFor(s.plan.Run) })
	if err != nil {
		return nil, err
	}
	return report.Sample{report.CPUPerOp: sample[report.CPU] / float64(delays.count.Load()),
		report.Mean: delays.mean(), report.P99: delays.quantile(0.99)}, nil
}

// reportEach sends nil for each event of the listener, and then the error that has ended it.
func (l *listener) reportEach(heard chan<- error) {
	for err := error(nil); err == nil; {
		clear(l.counts)
		err = l.run()
		select {
		case heard <- err:
		default:
			return // the measurement has ended, and reads no more
		}
	}
}
