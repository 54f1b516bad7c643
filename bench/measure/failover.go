package measure

import (
	"context"
	"errors"
	"fmt"
	"sync"
	"time"

	pb "go.etcd.io/etcd/api/v3/etcdserverpb"

	"github.com/cairn-kv/cairn/bench/report"
	"github.com/cairn-kv/cairn/compat/process"
)

// attemptEvery is the time between two puts while a cluster has no leader.
const attemptEvery = 20 * time.Millisecond

// failover lets the leader fail, and measures the time until a follower acknowledges a put. Then it
// restarts the failed member.
func failover(fail func(*process.Server) error) measurement {
	return func(ctx context.Context, s *subject) (_ report.Sample, err error) {
		ctx, cancel := context.WithTimeout(ctx, startLimit)
		defer cancel()
		s.settle()
		if err := s.findLeader(ctx); err != nil {
			return nil, err
		}
		c, err := s.follower().Dial()
		if err != nil {
			return nil, err
		}
		defer func() { err = errors.Join(err, c.Close()) }()
		kv := pb.NewKVClient(c)
		put := &pb.PutRequest{Key: key("failover", 0), Value: randomValue(valueSize, newRand(0))}
		before, err := kv.Put(ctx, put)
		if err != nil {
			return nil, err
		}
		begin := time.Now()
		if err := fail(s.Server); err != nil {
			return nil, err
		}
		end, err := firstSuccess(ctx, func(ctx context.Context) bool {
			// A signal needs a moment, in which the old leader can still commit a put.
			r, err := kv.Put(ctx, put)
			return err == nil && r.Header.RaftTerm > before.Header.RaftTerm
		})
		if err := errors.Join(err, s.Kill()); err != nil {
			return nil, err
		}
		return report.Sample{report.Time: end.Sub(begin).Seconds()}, s.Start(ctx)
	}
}

// steady delays a failover of cairn, whose members do not suspect a leader early in their first
// seconds. The pause of the failover itself is a part of that time.
func steady(f measurement) measurement {
	return func(ctx context.Context, s *subject) (report.Sample, error) {
		if s.Program.Kind == process.Cairn {
			time.Sleep(s.plan.Steady - s.plan.Settle - time.Since(s.whole))
		}
		defer func() { s.whole = time.Now() }()
		return f(ctx, s)
	}
}

// firstSuccess starts attempts at a fixed rate, and returns the time at which one has succeeded.
// No attempt waits for another one: a put that went to the old leader can hang until its timeout.
func firstSuccess(ctx context.Context, attempt func(context.Context) bool) (time.Time, error) {
	var attempts sync.WaitGroup
	defer attempts.Wait()
	ctx, cancel := context.WithCancel(ctx)
	defer cancel()
	succeeded := make(chan time.Time, 1)
	succeed := sync.OnceFunc(func() { succeeded <- time.Now() })
	for tick := time.Tick(attemptEvery); ; {
		attempts.Go(func() {
			if attempt(ctx) {
				succeed()
			}
		})
		select {
		case at := <-succeeded:
			return at, nil
		case <-ctx.Done():
			return time.Time{}, fmt.Errorf("measure: no put has succeeded: %w", ctx.Err())
		case <-tick:
		}
	}
}
