package measure

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"sync"
	"sync/atomic"
	"time"

	clientv3 "go.etcd.io/etcd/client/v3"
	"go.uber.org/zap"
	"google.golang.org/grpc"

	"github.com/cairn-kv/cairn/bench/report"
	"github.com/cairn-kv/cairn/internal/base/clock"
)

const (
	pacedCallLimit = 10 * time.Second
	memorySamples  = 20 // in one measurement, because a heap grows and shrinks with its garbage
)

// pacedScenes have the loads of real clusters, which leave the servers idle most of the time. Each
// row has a cluster of its own, so that its memory is not that of an earlier row.
func pacedScenes(p *Plan) []*scene {
	paced := func(work string, load pacedLoad, args []string, t ...report.Target) *scene {
		t = append(slices.Clone(t), times(report.P99, 1), never(report.Failed, 0))
		return &scene{members: 3, secure: true, clientCerts: true, slow: true, args: args,
			rows: []row{{work: "paced: " + work, measure: load.measure, targets: t}}}
	}
	kubernetes := func(nodes int, t ...report.Target) *scene {
		return paced(fmt.Sprintf("Kubernetes with %d nodes", nodes), kubernetesLoad(nodes),
			kubeadmFlags, t...)
	}
	scenes := []*scene{
		paced(fmt.Sprintf("%d puts and %[1]d gets a second", plainRate), plainLoad, nil),
	}
	for _, size := range registrySizes {
		instances := p.Instances * size / usualRegistry
		scenes = append(scenes, paced(fmt.Sprintf("a registry of %d instances", instances),
			registryLoad(instances), nil, registryTargets...))
	}
	compactingNodes := p.PacedNodes * 3 / 4
	return append(scenes,
		kubernetes(p.PacedNodes/20, times(report.CPUPerSecond, 0.75), times(report.Memory, 0.95)),
		paced(fmt.Sprintf("Kubernetes with %d nodes and a compaction", compactingNodes),
			kubernetesLoad(compactingNodes, (*controlPlane).compactOnce), kubeadmFlags,
			times(report.CPUPerSecond, 0.7), times(report.WriteP99, 1), times(report.ListPage, 1)),
		kubernetes(p.PacedNodes, times(report.CPUPerSecond, 0.75), times(report.Memory, 0.5)))
}

// pacedLoad fills the store, and starts calls that go on until the openLoop stops.
type pacedLoad func(ctx context.Context, l *openLoop) error

func (load pacedLoad) measure(ctx context.Context, s *subject) (report.Sample, error) {
	ctx, cancel := context.WithCancel(ctx)
	l := &openLoop{subject: s}
	l.active, l.deactivate = context.WithCancel(ctx)
	defer func() {
		l.stop()
		cancel()
		l.closeClients()
	}()
	if err := load(ctx, l); err != nil {
		return nil, err
	}
	if err := clock.Sleep(ctx, l.warmUp()); err != nil {
		return nil, err
	}

	l.measuring.Store(true)
	sample, err := s.usageOver(ctx, s.plan.Paced)
	l.measuring.Store(false)
	if err != nil {
		return nil, err
	}
	l.stop()
	l.into(sample)
	return sample, nil
}

// usageOver returns the CPU time and the memory of the mean member during the next d.
func (s *subject) usageOver(ctx context.Context, d time.Duration) (report.Sample, error) {
	before, err := s.CPU()
	if err != nil {
		return nil, err
	}
	sample, members, begin := report.Sample{}, float64(len(s.members)), time.Now()
	for range memorySamples {
		if err := clock.Sleep(ctx, d/memorySamples); err != nil {
			return nil, err
		}
		for _, m := range s.members {
			resident, err := m.Memory()
			if err != nil {
				return nil, err
			}
			sample[report.Memory] += float64(resident.Now) / members / memorySamples
			sample[report.Private] += float64(resident.Anonymous) / members / memorySamples
		}
	}
	after, err := s.CPU()
	sample[report.CPUPerSecond] = (after - before).Seconds() / time.Since(begin).Seconds() / members
	for _, m := range s.members {
		cached, cacheErr := cachedDatabase(m.DataDir())
		sample[report.PageCache] += float64(cached) / members
		err = errors.Join(err, cacheErr)
	}
	return sample, err
}

// openLoop starts calls of etcd's client on time, also while earlier calls wait. So a slow server
// gets the same load as a fast one.
type openLoop struct {
	subject    *subject
	active     context.Context // when it ends, no new work starts
	deactivate context.CancelFunc
	running    sync.WaitGroup
	schedules  int // seeds the next schedule

	mu      sync.Mutex
	clients []*clientv3.Client

	measuring atomic.Bool
	calls     histogram
	renewals  histogram
	writes    histogram // of Kubernetes; they are calls, too
	pages     histogram
	failed    atomic.Int64
	lost      atomic.Int64 // leases
	renewing  atomic.Int64 // renewals of the measurement that have no response yet
}

// warmUp is the time from the start of the calls to that of the measurement.
func (l *openLoop) warmUp() time.Duration { return 3 * l.subject.plan.Settle }

// connect returns a client with a connection of its own to one member. It has the keep-alive
// settings of Kubernetes.
func (l *openLoop) connect(member int, options ...grpc.DialOption) (*clientv3.Client, error) {
	s := l.subject
	c, err := clientv3.New(clientv3.Config{Endpoints: []string{s.tlsURLs[member%len(s.tlsURLs)]},
		TLS: s.tls, Logger: zap.NewNop(), DialOptions: options,
		DialKeepAliveTime: 30 * time.Second, DialKeepAliveTimeout: 10 * time.Second})
	if err != nil {
		return nil, err
	}
	l.mu.Lock()
	defer l.mu.Unlock()
	l.clients = append(l.clients, c)
	return c, nil
}

func (l *openLoop) closeClients() {
	for _, c := range l.clients {
		_ = c.Close() // it reports only that its context has ended
	}
}

// every starts work at random times, rate times a second. Each run has the same times. The error of
// work only ends its steps: countFailure has counted it.
func (l *openLoop) every(rate float64, work func(n int) error) {
	r := newRand(l.schedules)
	l.schedules++
	l.running.Go(func() {
		next := time.Now()
		for n := 0; ; n++ {
			next = next.Add(time.Duration(r.ExpFloat64() / rate * float64(time.Second)))
			if l.pause(time.Until(next)) != nil {
				return
			}
			l.running.Go(func() { _ = work(n) })
		}
	})
}

// after starts work once, when d of the measurement has passed.
func (l *openLoop) after(d time.Duration, work func(ctx context.Context) error) {
	l.running.Go(func() {
		if l.pause(l.warmUp()+d) != nil {
			return
		}
		// The work is long by its nature, so its time is no latency of a call.
		ctx, cancel := context.WithTimeout(context.WithoutCancel(l.active), pacedCallLimit)
		defer cancel()
		if work(ctx) != nil {
			l.failed.Add(1)
		}
	})
}

// pause returns an error if the loop stops meanwhile.
func (l *openLoop) pause(d time.Duration) error { return clock.Sleep(l.active, d) }

// stop waits for the calls that have begun, because the slowest ones must count, too.
func (l *openLoop) stop() {
	l.deactivate()
	l.running.Wait()

	// etcd's client makes the renewals, and gives them no deadline.
	begin := time.Now()
	for l.renewing.Load() > 0 && time.Since(begin) < pacedCallLimit {
		time.Sleep(time.Millisecond)
	}
	for range l.renewing.Swap(0) {
		l.renewals.add(pacedCallLimit)
		l.failed.Add(1)
	}
}

// call makes one call. A failed call counts with the time that it took.
func (l *openLoop) call(ctx context.Context, f func(context.Context) error) error {
	ctx, cancel := context.WithTimeout(ctx, pacedCallLimit)
	defer cancel()
	defer l.timeInto(&l.calls)()
	return l.countFailure(f(ctx))
}

// timeInto times work that begins during the measurement, until end is called.
func (l *openLoop) timeInto(h *histogram) (end func()) {
	counts, begin := l.measuring.Load(), time.Now()
	return func() {
		if counts {
			h.add(time.Since(begin))
		}
	}
}

// countFailure counts err, if it is not nil, and returns it.
func (l *openLoop) countFailure(err error) error {
	if err != nil {
		l.failed.Add(1)
	}
	return err
}

func (l *openLoop) get(ctx context.Context, c *clientv3.Client, key string,
	options ...clientv3.OpOption) error {
	return l.call(ctx, func(ctx context.Context) error {
		_, err := c.Get(ctx, key, options...)
		return err
	})
}

func (l *openLoop) put(ctx context.Context, c *clientv3.Client, key, value string,
	options ...clientv3.OpOption) error {
	return l.call(ctx, func(ctx context.Context) error {
		_, err := c.Put(ctx, key, value, options...)
		return err
	})
}

func (l *openLoop) grant(ctx context.Context, c *clientv3.Client, ttl int64) (
	id clientv3.LeaseID, err error) {
	err = l.call(ctx, func(ctx context.Context) error {
		lease, err := c.Grant(ctx, ttl)
		if err == nil {
			id = lease.ID
		}
		return err
	})
	return id, err
}

// watch receives the events of a prefix until ctx ends. An earlier end counts as a failed call.
func (l *openLoop) watch(ctx context.Context, c *clientv3.Client, prefix string,
	options ...clientv3.OpOption) error {
	responses := c.Watch(ctx, prefix,
		append(options, clientv3.WithPrefix(), clientv3.WithCreatedNotify())...)
	if first := <-responses; !first.Created {
		return errors.Join(fmt.Errorf("measure: no watch of %s", prefix), first.Err())
	}
	go func() {
		for range responses {
		}
		l.failed.Add(1)
	}()
	return nil
}

// into adds the figures of the clients to a sample.
func (l *openLoop) into(sample report.Sample) {
	calls := l.calls.count.Load() + l.renewals.count.Load()
	sample[report.Throughput] = float64(calls) / l.subject.plan.Paced.Seconds()
	sample[report.P50], sample[report.P99] = l.calls.quantile(0.5), l.calls.quantile(0.99)
	sample[report.Failed], sample[report.Lost] = float64(l.failed.Load()), float64(l.lost.Load())
	if l.renewals.count.Load() > 0 {
		sample[report.RenewalP99] = l.renewals.quantile(0.99)
	}
	if l.writes.count.Load() > 0 {
		sample[report.WriteP99] = l.writes.quantile(0.99)
	}
	if l.pages.count.Load() > 0 {
		sample[report.ListPage] = l.pages.mean()
	}
}

// halfRandom returns a value that compresses to about a half, as objects of Kubernetes do.
func halfRandom(size, seed int) string {
	value := make([]byte, size)
	fill(value[:size/2], newRand(seed))
	return string(value)
}

// inWorkers runs f for 0 to n-1, with at most workers calls at a time.
func inWorkers(n, workers int, f func(i int) error) error {
	var next atomic.Int64
	return each(workers, func(int) error {
		for i := int(next.Add(1)) - 1; i < n; i = int(next.Add(1)) - 1 {
			if err := f(i); err != nil {
				return err
			}
		}
		return nil
	})
}

const (
	plainRate = 100
	plainKeys = 1000
)

// plainLoad has one client at each member, which puts and gets values of 2 KB.
func plainLoad(ctx context.Context, l *openLoop) (err error) {
	clients := make([]*clientv3.Client, len(l.subject.members))
	for i := range clients {
		if clients[i], err = l.connect(i); err != nil {
			return err
		}
	}
	name := func(n int) string { return string(key("plain", n%plainKeys)) }
	put := func(n int) error {
		return l.put(ctx, clients[n%len(clients)], name(n), halfRandom(objectSize, n))
	}
	if err := inWorkers(plainKeys, loaders, put); err != nil {
		return err
	}
	l.every(plainRate, func(n int) error { return put(plainKeys + n) })
	l.every(plainRate, func(n int) error { return l.get(ctx, clients[n%len(clients)], name(n)) })
	return nil
}
