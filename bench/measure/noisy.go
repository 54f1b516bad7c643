package measure

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"os"
	"os/exec"
	"sync"
	"sync/atomic"
	"time"

	pb "go.etcd.io/etcd/api/v3/etcdserverpb"

	"github.com/cairn-kv/cairn/bench/report"
	"github.com/cairn-kv/cairn/internal/base/child"
)

const (
	modestEvery  = 25 * time.Millisecond // a put or a get, in turn
	modestLimit  = 5 * time.Second       // of one call
	modestLeases = 5
)

// NoisyLoads returns what the noisy client sends in each of its rows.
func NoisyLoads() (names []string) {
	for _, l := range noisyLoads {
		names = append(names, l.name)
	}
	return names
}

// noisyScenes measure a modest client while another one overloads three members. The throughput is
// that of the noisy client. Both have the same address, so only their connections differ. Each row
// has a cluster of its own, because a server may need minutes to recover.
func noisyScenes() (all []*scene) {
	for _, l := range noisyLoads {
		all = append(all, &scene{members: 3, slow: true, prepare: l.prepare, rows: []row{{
			work: "noisy client: " + l.name, measure: spread(l.measure), targets: targets{
				times(report.PutP50, l.part), times(report.GetP50, l.part),
				times(report.PutP99, 0.2), times(report.GetP99, 0.2),
				never(report.Failed, 0), never(report.Lost, 0), never(report.Elections, 0),
				{Metric: report.Throughput, Bound: report.TimesAtLeast, Value: 0.8},
			}}}})
	}
	return all
}

func bigKeys(p *Plan) int { return 5 * p.Page }

func withBigKeys(ctx context.Context, s *subject) error {
	defer s.settle()
	return s.loadSized(ctx, bigPrefix, bigKeys(s.plan), bigValue)
}

func (l noisyLoad) measure(ctx context.Context, s *subject) (report.Sample, error) {
	if l.name == loginLoad { // not earlier: the search for the leader has no user
		if err := s.become(ctx, userRoot); err != nil {
			return nil, err
		}
	}
	cs, err := s.dial(ctx, len(s.members))
	if err != nil {
		return nil, err
	}
	m := &modest{conns: cs, length: 2 * s.plan.Run}
	sample, err := m.beside(ctx, l, s)
	return sample, errors.Join(err, cs.close())
}

// modest is a client with all endpoints. It sends small puts and linearizable gets at a fixed rate,
// and renews a few leases.
type modest struct {
	conns  conns
	length time.Duration

	puts   histogram
	gets   histogram
	failed atomic.Int64
	lost   atomic.Int64
}

func (m *modest) beside(ctx context.Context, l noisyLoad, s *subject) (report.Sample, error) {
	member := pb.NewMaintenanceClient(m.conns[0])
	before, err := member.Status(ctx, &pb.StatusRequest{})
	if err != nil {
		return nil, err
	}
	n := &noise{Load: l.name, Clients: s.plan.Clients, Keys: bigKeys(s.plan),
		OldRev: before.Header.Revision - 1, Warm: max(s.plan.Warm, s.plan.Settle/2)}
	for _, server := range s.members {
		n.Addrs = append(n.Addrs, server.Addr)
	}
	var renewing sync.WaitGroup
	defer renewing.Wait()
	leased, endLeases := context.WithCancel(ctx)
	defer endLeases()
	for i := range modestLeases {
		k := pb.NewLeaseClient(m.conns[i%len(m.conns)])
		ttl := max(2, m.length.Seconds()/2) // so that it can expire within the measurement
		lease, err := k.LeaseGrant(ctx, &pb.LeaseGrantRequest{TTL: int64(ttl)})
		if err != nil {
			return nil, err
		}
		renewing.Go(func() { m.renew(leased, k, lease) })
	}
	throughput, err := n.during(ctx, func() { m.call(ctx) })
	if err != nil {
		return nil, err
	}
	after, err := member.Status(ctx, &pb.StatusRequest{})
	return report.Sample{report.Throughput: throughput,
		report.PutP50: m.puts.quantile(0.5), report.PutP99: m.puts.quantile(0.99),
		report.GetP50: m.gets.quantile(0.5), report.GetP99: m.gets.quantile(0.99),
		report.Failed: float64(m.failed.Load()), report.Lost: float64(m.lost.Load()),
		report.Elections: float64(after.GetRaftTerm() - before.RaftTerm)}, err
}

// during runs f beside the noisy client, and returns the throughput of that one.
func (n *noise) during(ctx context.Context, f func()) (throughput float64, err error) {
	order, err := json.Marshal(n)
	if err != nil {
		return 0, err
	}
	self, err := os.Executable()
	if err != nil {
		return 0, err
	}
	cmd := exec.CommandContext(ctx, self)
	cmd.Env = append(os.Environ(), noiseVariable+"="+string(order))
	cmd.Stderr, cmd.SysProcAttr = os.Stderr, child.DieWithParent()
	in, err := cmd.StdinPipe()
	if err != nil {
		return 0, err
	}
	out, err := cmd.StdoutPipe()
	if err == nil {
		err = cmd.Start()
	}
	if err != nil {
		return 0, err
	}
	if _, err = fmt.Fscanln(out, &throughput); err == nil {
		f()
	}
	if err = errors.Join(err, in.Close()); err == nil {
		_, err = fmt.Fscanln(out, &throughput)
	}
	return throughput, errors.Join(err, cmd.Wait())
}

// call starts its calls on time, also while earlier ones wait. A failed call counts with its time.
func (m *modest) call(ctx context.Context) {
	var calls sync.WaitGroup
	defer calls.Wait()
	tick := time.NewTicker(modestEvery)
	defer tick.Stop()
	for n := range int(m.length / modestEvery) {
		<-tick.C
		method, q, into := methodRange, rangeBody(key("modest", 0)), &m.gets
		if n%2 == 0 {
			method, q, into = methodPut, body(&pb.PutRequest{Key: key("modest", n)}), &m.puts
		}
		calls.Go(func() {
			ctx, cancel := context.WithTimeout(ctx, modestLimit)
			defer cancel()
			began := time.Now()
			if m.conns[n%len(m.conns)].Invoke(ctx, method, q, new(int), raw) != nil {
				m.failed.Add(1)
			}
			into.add(time.Since(began))
		})
	}
}

// renew renews a lease three times in each TTL, as etcd's client does, until it is lost.
func (m *modest) renew(ctx context.Context, k pb.LeaseClient, l *pb.LeaseGrantResponse) {
	for ctx.Err() == nil {
		var r *pb.LeaseKeepAliveResponse
		one, cancel := context.WithCancel(ctx)
		st, err := k.LeaseKeepAlive(one)
		if err == nil {
			err = st.Send(&pb.LeaseKeepAliveRequest{ID: l.ID})
		}
		if err == nil {
			r, err = st.Recv()
		}
		if cancel(); err == nil && r.TTL <= 0 {
			m.lost.Add(1)
			return
		}
		select {
		case <-time.After(time.Duration(l.TTL) * time.Second / 3):
		case <-ctx.Done():
		}
	}
}
