package measure

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"time"

	pb "go.etcd.io/etcd/api/v3/etcdserverpb"
	"google.golang.org/grpc"

	"github.com/cairn-kv/cairn/bench/report"
	"github.com/cairn-kv/cairn/internal/base/clock"
)

// valueScenes show what it saves and what it costs that cairn keeps only the values in use.
func valueScenes(p *Plan) []*scene {
	pods := p.PacedNodes * podsPerNode
	pages := &podPages{pods: pods, size: min(500, pods/40), next: map[string]int{}}
	page := fmt.Sprintf("values: a page of %d of %d pods, ", pages.size, pods)
	return []*scene{
		{prepare: pages.load, rows: []row{
			{work: page + "cold", measure: pages.cold, targets: targets{times(report.Time, 2)}},
			{work: page + "read before", measure: pages.readBefore,
				targets: targets{times(report.Time, 0.5)}},
		}},
		{members: 3, slow: true, rows: []row{{measure: saturatedPuts,
			work:    fmt.Sprintf("values: %d clients put 1 KB on 3 members", p.Clients/5),
			targets: targets{times(report.Memory, 2.4)}}}},
	}
}

// podPages reads pages of pods that were written in mixed order. So each value of a page lies in
// another part of the database.
type podPages struct {
	pods int
	size int
	next map[string]int // for each server, the first page that nobody has read
}

const (
	podPrefix    = "/registry/pods"
	pagesInRound = 5
)

func (p *podPages) load(ctx context.Context, s *subject) error {
	err := s.loadValues(ctx, podPrefix, p.pods, podSize, podSize/2, func(int) int64 { return 0 })
	s.settle()
	return err
}

func (p *podPages) cold(ctx context.Context, s *subject) (report.Sample, error) {
	return p.measure(ctx, s, 1)
}

func (p *podPages) readBefore(ctx context.Context, s *subject) (report.Sample, error) {
	return p.measure(ctx, s, 2)
}

// measure reads some new pages so many times each, and returns the median time of the last reads.
func (p *podPages) measure(ctx context.Context, s *subject, reads int) (report.Sample, error) {
	cs, err := s.dial(ctx, 1)
	if err != nil {
		return nil, err
	}
	defer func() { _ = cs.close() }()
	took := make([]float64, pagesInRound)
	for i := range took {
		first := p.next[s.Dir] * p.size % p.pods
		p.next[s.Dir]++
		for range reads {
			if err := clock.Sleep(ctx, s.plan.Settle); err != nil { // lists come from time to time
				return nil, err
			}
			if took[i], err = p.read(ctx, cs[0], first); err != nil {
				return nil, err
			}
		}
	}
	slices.Sort(took)
	return report.Sample{report.Time: took[len(took)/2]}, nil
}

func (p *podPages) read(ctx context.Context, c conn, first int) (seconds float64, err error) {
	_, end := under(podPrefix)
	began := time.Now()
	r, err := pb.NewKVClient(c).Range(ctx,
		&pb.RangeRequest{Key: key(podPrefix, first), RangeEnd: end, Limit: int64(p.size)})
	if err == nil && (len(r.Kvs) != p.size || len(r.Kvs[p.size-1].Value) != podSize) {
		err = fmt.Errorf("measure: a page has %d of %d pods, or a wrong one", len(r.Kvs), p.size)
	}
	return time.Since(began).Seconds(), err
}

// saturatedPuts measures the memory while clients put at full speed, and nobody reads.
func saturatedPuts(ctx context.Context, s *subject) (report.Sample, error) {
	const size = 1000
	var usage report.Sample
	var usageErr error
	measured := make(chan struct{})
	go func() {
		defer close(measured)
		time.Sleep(s.plan.Warm)
		usage, usageErr = s.usageOver(ctx, s.plan.Paced)
	}()
	long := *s
	long.until = measured
	sample, err := long.closedLoop(ctx, s.plan.Clients/5, max(1, s.plan.Conns/5),
		func(_ context.Context, i int, c *grpc.ClientConn) (call, error) {
			kv, r, value := pb.NewKVClient(c), newRand(i), make([]byte, size)
			return func(ctx context.Context) error {
				fill(value[:size/2], r)
				_, err := kv.Put(ctx,
					&pb.PutRequest{Key: key("put", r.IntN(s.plan.Space)), Value: value})
				return err
			}, nil
		})
	<-measured
	if err := errors.Join(err, usageErr); err != nil {
		return nil, err
	}
	for _, m := range []report.Metric{report.Memory, report.Private, report.PageCache} {
		sample[m] = usage[m]
	}
	return sample, nil
}
