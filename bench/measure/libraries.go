package measure

import (
	"context"
	"errors"
	"io"
	"slices"
	"time"

	clientv3 "go.etcd.io/etcd/client/v3"
	"go.uber.org/zap"

	"github.com/cairn-kv/cairn/bench/report"
	"github.com/cairn-kv/cairn/client"
	"github.com/cairn-kv/cairn/internal/base/clock"
)

// putDeadline is the time after which a program repeats a put.
const putDeadline = time.Second

// termPut makes a put, and returns the term of the answer, or 0 after an error.
type termPut func(context.Context) uint64

// library makes a client with default settings.
type library func(endpoints []string) (termPut, io.Closer, error)

func cairnLibrary(endpoints []string) (termPut, io.Closer, error) {
	c, err := client.New(client.Config{Endpoints: endpoints})
	return func(ctx context.Context) uint64 {
		if r, err := c.Put(ctx, "failover", "value"); err == nil {
			return r.Header.RaftTerm
		}
		return 0
	}, c, err
}

func etcdLibrary(endpoints []string) (termPut, io.Closer, error) {
	c, err := clientv3.New(clientv3.Config{Endpoints: endpoints, Logger: zap.NewNop()})
	return func(ctx context.Context) uint64 {
		if r, err := c.Put(ctx, "failover", "value"); err == nil {
			return r.Header.RaftTerm
		}
		return 0
	}, c, err
}

// silentFor is failover for a client with all endpoints. The first success would hide a client that
// stays with the silent member. So one put for each member is also repeated until it succeeds.
func silentFor(connect library) measurement {
	return func(ctx context.Context, s *subject) (report.Sample, error) {
		ctx, cancel := context.WithTimeout(ctx, startLimit)
		defer cancel()
		var endpoints []string
		for _, m := range s.members {
			endpoints = append(endpoints, m.Addr)
		}
		put, c, err := connect(endpoints)
		if err != nil {
			return nil, err
		}
		defer func() { _ = c.Close() }()
		term := put(ctx)
		for begin := time.Now(); time.Since(begin) < s.plan.Settle; time.Sleep(attemptEvery) {
			term = put(ctx)
		}
		if term == 0 {
			return nil, errors.New("measure: a put has failed before the failure")
		}
		if err := s.findLeader(ctx); err != nil {
			return nil, err
		}
		if err := s.Pause(); err != nil {
			return nil, err
		}
		sample, err := outageOf(ctx, len(s.members), func(ctx context.Context) bool {
			ctx, cancel := context.WithTimeout(ctx, putDeadline)
			defer cancel()
			return put(ctx) > term
		})
		if err := errors.Join(err, s.Kill()); err != nil {
			return nil, err
		}
		return sample, s.Start(ctx)
	}
}

// outageOf measures the time until any attempt succeeds, and until each writer has had a success.
func outageOf(ctx context.Context, writers int, attempt func(context.Context) bool) (
	report.Sample, error) {
	begin := time.Now()
	ends := make([]time.Time, writers+1)
	err := each(len(ends), func(i int) (err error) {
		if i == writers {
			time.Sleep(attemptEvery) // the writers go first, so that they get different members
			ends[i], err = firstSuccess(ctx, attempt)
			return err
		}
		for err == nil && !attempt(ctx) {
			err = clock.Sleep(ctx, attemptEvery)
		}
		ends[i] = time.Now()
		return err
	})
	return report.Sample{
		report.Time:     slices.MinFunc(ends, time.Time.Compare).Sub(begin).Seconds(),
		report.MaxWrite: slices.MaxFunc(ends[:writers], time.Time.Compare).Sub(begin).Seconds(),
	}, err
}
