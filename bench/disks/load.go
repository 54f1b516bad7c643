package main

import (
	"context"
	"math/rand/v2"
	"slices"
	"sync"
	"time"

	clientv3 "go.etcd.io/etcd/client/v3"

	"github.com/cairn-kv/cairn/bench/report"
)

const callDeadline = 5 * time.Second

// stream is a series of calls. It has a rate or a number of callers.
type stream struct {
	call    func(context.Context) error
	rate    int // calls a second, at random times, however long the responses take
	callers int // each makes its next call when it has a response
	reads   bool
	even    bool // the calls of the rate have equal distances
}

// latencies collects the times of calls. A failed call counts with the time that it took.
type latencies struct {
	mu     sync.Mutex
	times  []time.Duration
	failed int
}

func (l *latencies) record(call func(context.Context) error) {
	ctx, cancel := context.WithTimeout(context.Background(), callDeadline)
	defer cancel()
	began := time.Now()
	err := call(ctx)
	took := time.Since(began)
	if err != nil {
		pause(ctx, pollPause) // a caller that is refused must not spin
	}
	l.mu.Lock()
	defer l.mu.Unlock()
	l.times = append(l.times, took)
	if err != nil {
		l.failed++
	}
}

// addPercentile leaves the metric out if no call was made.
func (l *latencies) addPercentile(to report.Sample, m report.Metric, percent int) {
	if len(l.times) > 0 {
		slices.Sort(l.times)
		to[m] = l.times[(len(l.times)-1)*percent/100].Seconds()
	}
}

// run begins calls until ctx ends, and waits for their responses.
func (s stream) run(ctx context.Context, seed uint64, into *latencies) {
	var calls sync.WaitGroup
	defer calls.Wait()
	for range s.callers {
		calls.Go(func() {
			for ctx.Err() == nil {
				into.record(s.call)
			}
		})
	}
	arrivals := rand.New(rand.NewPCG(seed, 1)) // both servers get their calls at the same times
	for due := time.Now(); s.rate > 0 && pause(ctx, time.Until(due)); {
		calls.Go(func() { into.record(s.call) })
		gap := 1.0
		if !s.even {
			gap = arrivals.ExpFloat64()
		}
		due = due.Add(time.Duration(gap * float64(time.Second) / float64(s.rate)))
	}
}

// runLoad runs streams until ctx ends. The throughput and the latency are those of the writes.
func (c *cluster) runLoad(ctx context.Context, streams ...stream) (report.Sample, error) {
	return c.withTraffic(func() (report.Sample, error) {
		var writes, reads latencies
		var running sync.WaitGroup
		began := time.Now()
		for i, s := range streams {
			into := &writes
			if s.reads {
				into = &reads
			}
			running.Go(func() { s.run(ctx, uint64(i), into) })
		}
		running.Wait()
		done := float64(len(writes.times) - writes.failed)
		sample := report.Sample{report.Throughput: done / time.Since(began).Seconds(),
			report.Failed: float64(writes.failed + reads.failed)}
		writes.addPercentile(sample, report.P50, 50)
		writes.addPercentile(sample, report.P99, 99)
		writes.addPercentile(sample, report.MaxWrite, 100)
		reads.addPercentile(sample, report.ReadP99, 99)
		return sample, nil
	})
}

func (c *cluster) runLoadFor(ctx context.Context, length time.Duration, streams ...stream) (
	report.Sample, error) {
	ctx, cancel := context.WithTimeout(ctx, length)
	defer cancel()
	return c.runLoad(ctx, streams...)
}

// randomPut returns a call that overwrites one of the keys.
func randomPut(client *clientv3.Client, keys, size int) func(context.Context) error {
	return func(ctx context.Context) error {
		_, err := client.Put(ctx, key(rand.IntN(keys)), string(newValue(size)))
		return err
	}
}

func (c *cluster) put(ctx context.Context) error {
	return randomPut(c.client, c.keys, c.valueSize)(ctx)
}

func (c *cluster) get(ctx context.Context) error {
	_, err := c.client.Get(ctx, key(rand.IntN(c.keys)))
	return err
}

// steadyStreams has puts at a rate, and a tenth as many linearizable gets.
func (c *cluster) steadyStreams(rate int) []stream {
	return []stream{{call: c.put, rate: rate}, {call: c.get, rate: rate / 10, reads: true}}
}
