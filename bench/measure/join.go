package measure

import (
	"context"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"sync/atomic"
	"time"

	pb "go.etcd.io/etcd/api/v3/etcdserverpb"

	"github.com/cairn-kv/cairn/bench/report"
	"github.com/cairn-kv/cairn/compat/process"
)

// slowestJoin is the rate below which a new member counts as failed, in bytes a second.
const slowestJoin = 10e6

// newMember adds a learner to the large store.
func newMember(ctx context.Context, s *subject) (report.Sample, error) {
	return s.withLearner(ctx, func(cs conns, learner *process.Server) (report.Sample, error) {
		sample, err := s.catchUp(ctx, cs[0], learner)
		// The time until an etcd serves can include a request timeout, so it gives no rate.
		if err == nil && s.Program.Kind == process.Cairn {
			sample[report.Rate] = float64(s.plan.Keys*s.plan.ValueSize) / sample[report.Time]
		}
		return sample, err
	})
}

// newMemberBesideWrites is newMember while clients write up to 40 MB a second. The leader has to
// keep these entries until the learner has its snapshot.
func newMemberBesideWrites(ctx context.Context, s *subject) (report.Sample, error) {
	const writers, size, every = 4, 200_000, 20 * time.Millisecond
	return s.withLearner(ctx, func(cs conns, learner *process.Server) (report.Sample, error) {
		put := body(&pb.PutRequest{Key: key("large", 0), Value: randomValue(size, newRand(0))})
		var done atomic.Bool
		written := make(chan error)
		go func() {
			written <- each(writers, func(int) (err error) {
				for tick := time.Tick(every); !done.Load() && err == nil; <-tick {
					err = cs[1].Invoke(ctx, methodPut, put, new(int), raw)
				}
				return err
			})
		}()
		sample, err := s.catchUp(ctx, cs[0], learner)
		done.Store(true)
		return sample, errors.Join(err, <-written)
	})
}

// memberReturns starts a learner again that has missed more entries than a leader has in memory.
func memberReturns(ctx context.Context, s *subject) (report.Sample, error) {
	return s.withLearner(ctx, func(cs conns, learner *process.Server) (report.Sample, error) {
		if err := s.startLearner(ctx, cs[0], learner); err != nil {
			return nil, err
		}
		// After these puts, the leader treats the learner like any other member.
		if _, err := putMany(ctx, s); err != nil {
			return nil, err
		}
		if err := learner.Kill(); err != nil {
			return nil, err
		}
		if err := s.times(cs, s.plan.Space, func(c conn, n int) error {
			return c.Invoke(ctx, methodPut, newPutBody("missed").set(n, newRand(n)), new(int), raw)
		}); err != nil {
			return nil, err
		}
		return s.catchUp(ctx, cs[0], learner)
	})
}

// withLearner calls f with a learner that has not started, and then removes the learner.
func (s *subject) withLearner(
	ctx context.Context, f func(conns, *process.Server) (report.Sample, error),
) (report.Sample, error) {
	s.settle()
	cs, err := s.dial(ctx, s.plan.WatchConns)
	if err != nil {
		return nil, err
	}
	defer cs.close()
	learner, remove, err := s.addLearner(ctx, pb.NewClusterClient(cs[0]))
	if err != nil {
		return nil, err
	}
	relay, cancel := context.WithCancel(ctx)
	defer cancel()
	if err := keepApart(relay, learner, s.plan.RoundTrip); err != nil {
		return nil, errors.Join(err, remove())
	}
	sample, err := f(cs, learner)
	return sample, errors.Join(err, remove())
}

// startLearner returns when the learner has caught up.
func (s *subject) startLearner(ctx context.Context, leader conn, learner *process.Server) error {
	limit := startLimit + time.Duration(s.plan.Keys*s.plan.ValueSize/slowestJoin)*time.Second
	ctx, cancel := context.WithTimeout(ctx, limit)
	defer cancel()
	if err := learner.Spawn(); err != nil {
		return err
	}
	return awaitLearner(ctx, pb.NewKVClient(leader), learner)
}

// catchUp starts a learner while a client reads and writes. It measures the time until the learner
// has caught up, and the peak of the learner's memory.
//
// The p99 covers a fixed window from the start of the learner. The time until it has caught up
// would not do: an etcd can be idle for seconds of that time, and those would lower its p99.
func (s *subject) catchUp(ctx context.Context, leader conn, learner *process.Server) (
	report.Sample, error) {
	p, err := s.probe(ctx)
	if err != nil {
		return nil, err
	}
	time.Sleep(s.plan.Run) // the prober measures the p99 without the learner
	p.begin()
	start := time.Now()
	sample, err := s.timed(func() error { return s.startLearner(ctx, leader, learner) })
	if err != nil {
		return nil, errors.Join(err, p.end(report.Sample{}))
	}
	// The other figures of timed are those of the leader, so the row leaves them out.
	sample = report.Sample{report.Time: sample[report.Time]}
	m, err := learner.Memory()
	sample[report.Memory] = float64(m.Peak)

	window := s.plan.Run
	time.Sleep(time.Until(start.Add(window)))
	err = errors.Join(err, p.end(sample))
	sample[report.Window] = window.Seconds()
	sample[report.P99] = p99OfDuePuts(p.puts, start, window)
	sample[report.Slowed] = sample[report.P99] / p99OfDuePuts(p.puts, start.Add(-window), window)
	return sample, errors.Join(err, holds(ctx, learner, s.plan.Keys))
}

// p99OfDuePuts returns the p99 of the puts that were due in a window, in seconds. The prober sends
// no put while it waits, so a long stall would be one sample, and the p99 would miss it. Therefore
// each put that the prober has left out counts, too, with the time until the end of that wait.
func p99OfDuePuts(puts []probedPut, from time.Time, window time.Duration) float64 {
	var waits histogram
	for _, put := range puts {
		for due := put.begin; due.Before(put.end); due = due.Add(probeEvery) {
			if at := due.Sub(from); at >= 0 && at < window {
				waits.add(put.end.Sub(due))
			}
		}
	}
	return waits.quantile(0.99)
}

// addLearner adds a learner to the members of a single server. It does not start the learner.
func (s *subject) addLearner(ctx context.Context, cluster pb.ClusterClient) (
	learner *process.Server, remove func() error, err error) {
	list, err := cluster.MemberList(ctx, &pb.MemberListRequest{})
	if err != nil {
		return nil, nil, err
	}
	if _, err := cluster.MemberUpdate(ctx, &pb.MemberUpdateRequest{ID: list.Header.MemberId,
		PeerURLs: []string{s.Advertise()}}); err != nil {
		return nil, nil, err
	}
	if learner, err = process.Joining(s.Program, filepath.Join(s.Dir, "learner"), "learner",
		[]*process.Server{s.Server}, s.Args...); err != nil {
		return nil, nil, err
	}
	added, err := cluster.MemberAdd(ctx, &pb.MemberAddRequest{IsLearner: true,
		PeerURLs: []string{learner.PeerURL()}})
	return learner, func() error {
		_, err := cluster.MemberRemove(ctx, &pb.MemberRemoveRequest{ID: added.Member.ID})
		return errors.Join(err, learner.Kill(), os.RemoveAll(learner.Dir))
	}, err
}

// awaitLearner waits until a learner is about 100 ms behind the leader at most.
func awaitLearner(ctx context.Context, leader pb.KVClient, l *process.Server) error {
	none := &pb.RangeRequest{Key: []byte("none"), Serializable: true}
	for {
		want, err := leader.Range(ctx, none)
		if err != nil {
			return fmt.Errorf("the learner has not caught up: %w\n%s", err, l.LogTail())
		}
		select {
		case <-l.Exited():
			return fmt.Errorf("the learner has ended:\n%s", l.LogTail())
		case <-time.After(100 * time.Millisecond):
		}
		if got := readOnce(ctx, l, none); got.GetHeader().GetRevision() >= want.Header.Revision {
			return nil
		}
	}
}

// readOnce reads on a new connection, which has no backoff. It returns nil after an error.
func readOnce(ctx context.Context, sv *process.Server, q *pb.RangeRequest) *pb.RangeResponse {
	c, err := sv.Dial()
	if err != nil {
		return nil
	}
	defer c.Close()
	ctx, cancel := context.WithTimeout(ctx, 200*time.Millisecond)
	defer cancel()
	r, _ := pb.NewKVClient(c).Range(ctx, q)
	return r
}
