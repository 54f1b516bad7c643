package measure

import (
	"context"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"time"

	pb "go.etcd.io/etcd/api/v3/etcdserverpb"

	"github.com/cairn-kv/cairn/bench/report"
	"github.com/cairn-kv/cairn/compat/process"
)

// slowestJoin is the rate below which a new member counts as failed, in bytes a second.
const slowestJoin = 10e6

// newMember adds a learner to the large store while a client reads and writes. It measures the time
// until the learner has caught up, and the peak of the learner's memory. Then it removes it again.
func newMember(ctx context.Context, s *subject) (_ report.Sample, err error) {
	s.settle()
	cs, err := s.dial(ctx, 1)
	if err != nil {
		return nil, err
	}
	defer cs.close()
	learner, remove, err := s.addLearner(ctx, pb.NewClusterClient(cs[0]))
	if err != nil {
		return nil, err
	}
	defer func() { err = errors.Join(err, remove()) }()
	p, err := s.probe(ctx)
	if err != nil {
		return nil, err
	}
	time.Sleep(s.plan.Run) // the prober measures the p99 without the learner
	usual := p.write.Load().quantile(0.99)
	p.begin()
	values := float64(s.plan.Keys * s.plan.ValueSize)
	sample, err := s.timed(func() error {
		limit := startLimit + time.Duration(values/slowestJoin)*time.Second
		ctx, cancel := context.WithTimeout(ctx, limit)
		defer cancel()
		if err := learner.Spawn(); err != nil {
			return err
		}
		return awaitLearner(ctx, pb.NewKVClient(cs[0]), learner)
	})
	if err != nil {
		return nil, errors.Join(err, p.end(report.Sample{}))
	}
	// The other figures of timed are those of the leader, so the row leaves them out.
	sample = report.Sample{report.Time: sample[report.Time]}
	sample[report.Rate] = values / sample[report.Time]
	sample[report.P99] = p.write.Load().quantile(0.99)
	sample[report.Slowed] = sample[report.P99] / usual
	m, err := learner.Memory()
	sample[report.Memory] = float64(m.Peak)
	return sample, errors.Join(err, p.end(sample), holds(ctx, learner, s.plan.Keys))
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
