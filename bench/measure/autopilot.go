package measure

import (
	"context"
	"errors"
	"fmt"
	"os"
	"slices"
	"time"

	pb "go.etcd.io/etcd/api/v3/etcdserverpb"

	"github.com/cairn-kv/cairn/bench/report"
	"github.com/cairn-kv/cairn/compat/process"
)

const lostDiskKeys = 100_000

// autopilotScene measures only cairn: an etcd with an empty disk does not come back by itself.
func autopilotScene(p *Plan) *scene {
	return &scene{standalone: true, rows: []row{{
		work:    fmt.Sprintf("autopilot: empty disk to vote, %d keys", min(p.Keys, lostDiskKeys)),
		measure: lostDisk, targets: targets{never(report.Time, 20), never(report.Failed, 0)},
	}}}
}

// lostDisk empties a follower, while clients read and write at both other members.
func lostDisk(ctx context.Context, on *subject) (_ report.Sample, err error) {
	plan := *on.plan
	plan.Keys = min(plan.Keys, lostDiskKeys)
	s, err := newCluster(ctx, on.Program, on.Dir, &plan, 3,
		append(slices.Clone(on.Args), "--autopilot")...)
	if s != nil {
		defer func() { err = errors.Join(err, s.endCluster(on.Dir)) }()
	}
	if err == nil {
		err = s.load(ctx, loadPrefix, plan.Keys)
	}
	if err != nil {
		return nil, err
	}
	lost, sample := s.follower(), report.Sample{}
	for _, m := range s.members {
		if m == lost {
			continue
		}
		s.Server = m
		p, failed := s.probe(ctx)
		if failed != nil {
			return nil, failed
		}
		defer func() {
			own := report.Sample{}
			err = errors.Join(err, p.end(own))
			sample[report.Failed] += own[report.Failed]
			sample[report.MaxWrite] = max(sample[report.MaxWrite], own[report.MaxWrite])
		}()
	}
	began := time.Now()
	if err := errors.Join(lost.Kill(), os.RemoveAll(lost.DataDir()), lost.Spawn()); err != nil {
		return nil, err
	}
	for ; !votes(ctx, lost); time.Sleep(50 * time.Millisecond) {
		if time.Since(began) > startLimit || ctx.Err() != nil {
			return nil, fmt.Errorf("the member does not vote:\n%s", lost.LogTail())
		}
	}
	sample[report.Time] = time.Since(began).Seconds()
	return sample, holds(ctx, lost, plan.Keys)
}

func votes(ctx context.Context, m *process.Server) bool {
	c, err := m.Dial()
	if err != nil {
		return false
	}
	defer func() { _ = c.Close() }()
	ctx, cancel := context.WithTimeout(ctx, time.Second)
	defer cancel()
	// A learner refuses a linearizable read.
	_, err = pb.NewKVClient(c).Range(ctx, &pb.RangeRequest{Key: []byte("none")})
	return err == nil
}
