package measure

import (
	"context"
	"errors"
	"fmt"
	"sync/atomic"
	"time"

	pb "go.etcd.io/etcd/api/v3/etcdserverpb"

	"github.com/cairn-kv/cairn/bench/report"
)

// busyScenes has the rows with very many leases, watchers or writes. Each one has servers of its
// own. All but the last run once.
func busyScenes(p *Plan) (all []*scene) {
	atMost := func(m report.Metric, x float64) report.Target {
		return report.Target{Metric: m, Bound: report.AtMost, Value: x}
	}
	endInTime := targets{atMost(report.Time, 3)}
	for _, r := range []row{
		{work: fmt.Sprintf("busy: %d of %d leases end in one second", p.Crowd/10, p.Crowd),
			measure: leasesEndBeside(0), targets: endInTime},
		{work: fmt.Sprintf("busy: %d leases end beside %d writers", p.Crowd/10, p.Clients),
			measure: leasesEndBeside(p.Clients), targets: endInTime},
		{work: fmt.Sprintf("busy: %d watchers", p.Crowd), measure: manyWatchers,
			targets: targets{atMost(report.Growth, 600e6)}},
		{work: fmt.Sprintf("busy: puts while %d watchers are %d revisions behind", p.Conns, p.Crowd/2),
			measure: watchersBehind,
			targets: targets{{Metric: report.Kept, Bound: report.AtLeast, Value: 0.95}}},
		{work: fmt.Sprintf("busy: %d streams of %d events of 1 MB", 2*p.WatchConns, p.Events/4),
			measure: largeEvents, targets: targets{atMost(report.Growth, 1e9)}},
		{work: fmt.Sprintf("busy: overwrites of %d bytes, and compactions", p.ValueSize),
			measure: overwritesOf(p.ValueSize)},
	} {
		r.once = true
		all = append(all, &scene{rows: []row{r}})
	}
	return append(all, &scene{copies: true, rows: []row{{
		work:    "busy: large overwrites of 10 KB, and compactions",
		measure: overwritesOf(10_000),
		targets: targets{{Metric: report.Throughput, Bound: report.TimesAtLeast, Value: 1.2}}}}})
}

// times calls f for 0 to n-1, from all clients at once.
func (s *subject) times(cs conns, n int, f func(c conn, n int) error) error {
	var next atomic.Int64
	return each(s.plan.Clients, func(i int) (err error) {
		for k := int(next.Add(1)); k <= n && err == nil; k = int(next.Add(1)) {
			err = f(cs[i%len(cs)], k-1)
		}
		return err
	})
}

// keepPutting lets clients put as fast as they can, until stop is called.
func (s *subject) keepPutting(ctx context.Context, cs conns, clients int) (stop func() error) {
	var done atomic.Bool
	ended := make(chan error)
	go func() {
		ended <- each(clients, func(i int) (err error) {
			for put, r := newPutBody("beside"), newRand(i); !done.Load() && err == nil; {
				q := put.set(r.IntN(s.plan.Space), r)
				err = cs[i%len(cs)].Invoke(ctx, methodPut, q, new(int), raw)
			}
			return err
		})
	}()
	return func() error {
		done.Store(true)
		return <-ended
	}
}

func leasesEndBeside(writers int) measurement {
	return func(ctx context.Context, s *subject) (report.Sample, error) {
		return leasesEnd(ctx, s, writers)
	}
}

// leasesEnd measures the time from the end of the second in which many leases end, until their keys
// are gone.
func leasesEnd(ctx context.Context, s *subject, writers int) (report.Sample, error) {
	cs, err := s.dial(ctx, s.plan.WatchConns)
	if err != nil {
		return nil, err
	}
	defer cs.close()
	ending, began := s.plan.Crowd/10, time.Now()
	if err := s.times(cs, s.plan.Crowd-ending, func(c conn, _ int) error {
		_, err := pb.NewLeaseClient(c).LeaseGrant(ctx, &pb.LeaseGrantRequest{TTL: 36_000})
		return err
	}); err != nil {
		return nil, err
	}
	// The other leases and their keys need 2/9 of that time. No server takes a TTL below 2 s.
	end := time.Now().Add(time.Since(began)/2 + 2*s.plan.Settle + 3*time.Second)
	if err := s.times(cs, ending, func(c conn, n int) error {
		l, err := pb.NewLeaseClient(c).LeaseGrant(ctx,
			&pb.LeaseGrantRequest{TTL: int64(time.Until(end).Seconds())})
		if err == nil {
			_, err = pb.NewKVClient(c).Put(ctx, &pb.PutRequest{Key: key("leased", n), Lease: l.ID})
		}
		return err
	}); err != nil {
		return nil, err
	}
	time.Sleep(time.Until(end) - time.Second - s.plan.Settle)
	p, err := s.probe(ctx)
	if err != nil {
		return nil, err
	}
	stop := s.keepPutting(ctx, cs, writers)
	time.Sleep(time.Until(end) - time.Second)
	calm := p.write.Load().quantile(0.99)
	p.begin()
	from, to := under("leased")
	err = goneAfter(ctx, cs[0], from, to, errors.New("measure: keys outlive their leases"))
	p99 := p.write.Load().quantile(0.99)
	sample := report.Sample{report.Time: max(0, time.Since(end).Seconds()), report.P99: p99,
		report.Slowed: p99 / max(calm, 1e-6)}
	return sample, errors.Join(err, p.end(sample), stop())
}

// manyWatchers measures the memory of watchers with a key each.
func manyWatchers(ctx context.Context, s *subject) (report.Sample, error) {
	cs, err := s.dial(ctx, s.plan.Conns)
	if err != nil {
		return nil, err
	}
	defer cs.close()
	keys := make([][][]byte, len(cs))
	for n := range s.plan.Crowd {
		keys[n%len(cs)] = append(keys[n%len(cs)], key("own", n))
	}
	return s.timed(func() error {
		_, err := listen(ctx, cs, keys, nil, 0)
		return err
	})
}

// watchersBehind compares puts beside watchers that catch up with puts before and after that. Each
// watcher has a prefix of its own, with an equal part of the changes. The puts use other keys, and
// go on until the watchers have all events.
func watchersBehind(ctx context.Context, s *subject) (report.Sample, error) {
	ctx, cancel := context.WithTimeout(ctx, 2*watchLimit)
	defer cancel()
	cs, err := s.dial(ctx, s.plan.Conns)
	if err != nil {
		return nil, err
	}
	defer cs.close()
	before, err := plainPuts(ctx, s)
	if err != nil {
		return nil, err
	}
	start, err := pb.NewKVClient(cs[0]).Range(ctx, &pb.RangeRequest{Key: []byte("none")})
	if err != nil {
		return nil, err
	}
	prefix := func(n int) string { return fmt.Sprint("old", n%len(cs)) }
	if err := s.times(cs, s.plan.Crowd/2, func(c conn, n int) error {
		return c.Invoke(ctx, methodPut, newPutBody(prefix(n)).set(n, newRand(n)), new(int), raw)
	}); err != nil {
		return nil, err
	}
	var took time.Duration
	var failed error
	heard := make(chan struct{})
	go func() {
		defer close(heard)
		time.Sleep(s.plan.Warm) // they begin together with the measurement of the puts
		began := time.Now()
		failed = each(len(cs), func(i int) error {
			from, to := under(prefix(i))
			q := &pb.WatchCreateRequest{Key: from, RangeEnd: to,
				StartRevision: start.Header.Revision}
			return hear(ctx, cs[i], q, s.plan.Crowd/2/len(cs))
		})
		took = time.Since(began)
	}()
	beside := *s
	beside.until = heard
	with, err := putMany(ctx, &beside)
	<-heard
	if err = errors.Join(err, failed); err != nil {
		return nil, err
	}
	after, err := plainPuts(ctx, s)
	return report.Sample{report.Throughput: with[report.Throughput], report.Time: took.Seconds(),
		report.Kept: with[report.Throughput] / ((before + after) / 2)}, err
}

// plainPuts returns the mean throughput of several runs of putMany.
func plainPuts(ctx context.Context, s *subject) (mean float64, err error) {
	const runs = 3
	for range runs {
		sample, err := putMany(ctx, s)
		if err != nil {
			return 0, err
		}
		mean += sample[report.Throughput] / runs
	}
	return mean, nil
}

// hear opens a stream with one watcher, and waits for its events.
func hear(ctx context.Context, c conn, q *pb.WatchCreateRequest, events int) error {
	st, err := c.NewStream(ctx, bidirectional, methodWatch, raw)
	if err == nil {
		err = st.SendMsg(body(createWatcher(q)))
	}
	if err != nil {
		return err
	}
	return (&listener{stream: st, counts: []int{0}, want: events}).run()
}

func overwritesOf(size int) measurement {
	return func(ctx context.Context, s *subject) (report.Sample, error) {
		return overwrites(ctx, s, size)
	}
}

// overwrites shows whether compactions keep up with clients that write as fast as they can. After
// each period, it compacts up to the revision at which that period began, as Kubernetes does. The
// time is that of the last compaction, after the writes. The size is the largest after any period.
func overwrites(ctx context.Context, s *subject, size int) (_ report.Sample, err error) {
	const periods, clients = 8, 16
	cs, err := s.dial(ctx, 1)
	if err != nil {
		return nil, err
	}
	defer cs.close()
	p, err := s.probe(ctx)
	if err != nil {
		return nil, err
	}
	sample := report.Sample{}
	defer func() { err = errors.Join(err, p.end(sample)) }()
	old := int64(1)
	for n := range periods {
		written, err := s.txns(ctx, clients, size)
		if err != nil {
			return nil, err
		}
		status, err := pb.NewMaintenanceClient(cs[0]).Status(ctx, &pb.StatusRequest{})
		if err != nil {
			return nil, err
		}
		began := time.Now()
		q := &pb.CompactionRequest{Revision: old, Physical: n == periods-1}
		if _, err := pb.NewKVClient(cs[0]).Compact(ctx, q); err != nil {
			return nil, err
		}
		old = status.Header.Revision
		sample[report.Time] = time.Since(began).Seconds()
		sample[report.Throughput] += written[report.Throughput] / periods
		sample[report.Size] = max(sample[report.Size], float64(status.DbSizeInUse))
	}
	return sample, nil
}

// largeEvents measures the memory for watchers that cannot read as fast as a client writes.
func largeEvents(ctx context.Context, s *subject) (report.Sample, error) {
	ctx, cancel := context.WithTimeout(ctx, watchLimit)
	defer cancel()
	cs, err := s.dial(ctx, 2*s.plan.WatchConns+1)
	if err != nil {
		return nil, err
	}
	defer cs.close()
	events, k := s.plan.Events/4, key("large", 0)
	return s.timed(func() error {
		return each(len(cs), func(i int) (err error) {
			if i > 0 {
				return hear(ctx, cs[i], &pb.WatchCreateRequest{Key: k, StartRevision: 1}, events)
			}
			put := body(&pb.PutRequest{Key: k, Value: randomValue(1e6, newRand(0))})
			for n := 0; n < events && err == nil; n++ {
				err = cs[0].Invoke(ctx, methodPut, put, new(int), raw)
			}
			return err
		})
	})
}
