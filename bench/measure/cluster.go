package measure

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"os"
	"time"

	pb "go.etcd.io/etcd/api/v3/etcdserverpb"

	"github.com/cairn-kv/cairn/bench/report"
	"github.com/cairn-kv/cairn/compat/process"
)

// clusterScene has the rows for clusters of three members. Paused members would hold elections. So
// in each round, one cluster runs after the other, alone on the machine.
func clusterScene(p *Plan) *scene {
	many := fmt.Sprintf("%d clients, %d connections", p.Clients, p.Conns)
	return &scene{members: 3, prepare: func(ctx context.Context, s *subject) error {
		return s.load(ctx, pagePrefix, p.Page)
	}, rows: []row{
		{work: "3 members: put to the leader, " + many, measure: putMany, targets: targets{
			times(report.CPUPerOp, 0.25)}},
		{work: "3 members: put to the leader, 1 client", measure: putOne, targets: targets{
			times(report.Mean, 0.8), times(report.CPUPerOp, 0.5), times(report.P99, 0.7)}},
		{work: "3 members: the parts of a put, 1 client", measure: putParts},
		{work: "3 members: linearizable get from all, " + many, measure: spread(linearizable), targets: targets{
			{Metric: report.Throughput, Bound: report.TimesAtLeast, Value: 1.8}}},
		{work: "3 members: put to all, " + many, measure: spread(putMany),
			targets: targets{times(report.CPUPerOp, 0.5)}},
		{work: "3 members: keep-alive at all, " + many, measure: spread(keepAlives)},
		{work: "3 members: keep-alive at the leader, one stream", measure: keepAlivesOfOneClient},
		{work: "3 members: keep-alive at a follower, one stream",
			measure: atFollower(keepAlivesOfOneClient)},
	}}
}

// quietScene has the rows for an empty cluster without load.
func quietScene() *scene {
	soon := targets{times(report.Time, 0.4)}
	return &scene{members: 3, rows: []row{
		{work: "3 members: no writes after the leader goes silent",
			measure: steady(failover((*process.Server).Pause)), targets: soon},
		{work: "3 members: silent leader, cairn's client with all endpoints",
			measure: steady(silentFor(cairnLibrary)),
			targets: append(targets{times(report.MaxWrite, 0.4)}, soon...)},
		{work: "3 members: silent leader, etcd's client with all endpoints",
			measure: steady(silentFor(etcdLibrary)), targets: soon},
		{work: "3 members: no writes after the leader is killed",
			measure: failover((*process.Server).Kill),
			targets: targets{times(report.Time, 1), never(report.Time, 0.5)}},
	}}
}

// firstStartScene times new clusters, from the start of their processes until all serve.
func firstStartScene() *scene {
	measure := func(_ context.Context, s *subject) (report.Sample, error) {
		return report.Sample{report.Time: s.whole.Sub(s.spawned).Seconds()}, nil
	}
	return &scene{members: 3, rows: []row{{work: "3 members: the first start", measure: measure,
		targets: targets{times(report.Time, 1)}}}}
}

// distantScene shows what it costs that the leader asks a quorum before it answers a renewal.
func distantScene() *scene {
	return &scene{members: 3, roundTrip: 5 * time.Millisecond, rows: []row{
		{work: "5 ms apart: keep-alive at the leader, one stream", measure: keepAlivesOfOneClient,
			targets: targets{{Metric: report.Throughput, Bound: report.TimesAtLeast, Value: 1}}},
	}}
}

func spread(f measurement) measurement {
	return func(ctx context.Context, s *subject) (report.Sample, error) {
		s.spread = true
		defer func() { s.spread = false }()
		return f(ctx, s)
	}
}

func atFollower(f measurement) measurement {
	return func(ctx context.Context, s *subject) (report.Sample, error) {
		s.Server = s.follower() // the next row looks for the leader again
		return f(ctx, s)
	}
}

func (s *subject) follower() *process.Server {
	if s.members[0] == s.Server {
		return s.members[1]
	}
	return s.members[0]
}

// newCluster starts a cluster. The subject's server is its leader.
func newCluster(ctx context.Context, p process.Program, dir string, plan *Plan, n int,
	args ...string) (*subject, error) {
	members, err := process.NewCluster(p, dir, n, args...)
	if err != nil {
		return nil, err
	}
	s := &subject{Server: members[0], plan: plan, members: members}
	if plan.secure {
		if err := s.secureMembers(dir); err != nil {
			return s, err
		}
	}
	for _, m := range members {
		if err := keepApart(ctx, m, plan.RoundTrip); err != nil {
			return s, err
		}
	}
	ctx, cancel := context.WithTimeout(ctx, startLimit)
	defer cancel()
	s.spawned = time.Now()
	for _, m := range members {
		if err := m.Spawn(); err != nil {
			return s, err
		}
	}
	for _, m := range members {
		if err := m.WaitReady(ctx); err != nil {
			return s, err
		}
	}
	s.whole = time.Now()
	return s, s.findLeader(ctx)
}

// findLeader makes clients use the leader.
func (s *subject) findLeader(ctx context.Context) error {
	ctx, cancel := context.WithTimeout(ctx, startLimit)
	defer cancel()
	for {
		for _, m := range s.members {
			if leads(ctx, m) {
				s.Server = m
				return nil
			}
		}
		select {
		case <-ctx.Done():
			return fmt.Errorf("measure: there is no leader: %w", ctx.Err())
		case <-time.After(10 * time.Millisecond):
		}
	}
}

func leads(ctx context.Context, m *process.Server) bool {
	c, err := m.Dial()
	if err != nil {
		return false
	}
	defer c.Close()
	ctx, cancel := context.WithTimeout(ctx, time.Second)
	defer cancel()
	r, err := pb.NewMaintenanceClient(c).Status(ctx, &pb.StatusRequest{})
	return err == nil && r.Leader == r.Header.MemberId
}

// CPU returns the processor time of all members.
func (s *subject) CPU() (time.Duration, error) {
	if s.members == nil {
		return s.Server.CPU()
	}
	return cpuOf(s.members)
}

func (s *subject) endCluster(dir string) (err error) {
	for _, m := range s.members {
		err = errors.Join(err, m.Kill())
	}
	return errors.Join(err, os.RemoveAll(dir))
}

// rounds measures a scene with clusters.
func (r *Run) rounds(ctx context.Context, sc *scene) error {
	for range r.Plan.rounds(sc.slow) {
		for _, program := range []process.Program{r.Etcd, r.Cairn} {
			for left := sc.rows; len(left) > 0; {
				var err error
				if left, err = r.onCluster(ctx, sc, program, left); err != nil {
					return err
				}
			}
		}
	}
	return nil
}

// onCluster measures rows on a new cluster. If one fails, the rows that are left need another.
func (r *Run) onCluster(ctx context.Context, sc *scene, program process.Program, rows []row) (
	left []row, err error) {
	ctx, cancel := context.WithCancel(ctx)
	defer cancel()
	dir := r.folder(program.Kind)
	plan := r.Plan
	plan.secure, plan.clientCerts = sc.secure, sc.clientCerts
	plan.RoundTrip = cmp.Or(sc.roundTrip, plan.RoundTrip)
	s, err := newCluster(ctx, program, dir, &plan, sc.members, append(r.args(), sc.args...)...)
	if s != nil {
		defer func() { err = errors.Join(err, s.endCluster(dir)) }()
	}
	if err != nil {
		return nil, err
	}
	if sc.prepare != nil {
		if err := sc.prepare(ctx, s); err != nil {
			return nil, err
		}
	}
	for i, w := range rows {
		if err := s.findLeader(ctx); err != nil {
			return nil, err
		}
		if err := r.measure(ctx, w, s); err != nil {
			r.giveUp(w, s, err)
			return rows[i+1:], ctx.Err()
		}
	}
	return nil, nil
}
