package main

import (
	"context"
	"errors"
	"fmt"
	"math/rand/v2"
	"strings"
	"sync"
	"sync/atomic"
	"time"

	clientv3 "go.etcd.io/etcd/client/v3"
	"go.uber.org/zap"

	"github.com/cairn-kv/cairn/bench/report"
	"github.com/cairn-kv/cairn/test/faultlab"
)

const (
	warmUp       = 5 * time.Second // cairn suspects no leader early before
	beforeFault  = time.Second
	faultLasts   = 15 * time.Second
	afterFault   = 4 * time.Second
	callEvery    = 25 * time.Millisecond
	callTimeout  = 5 * time.Second
	leaseHolders = 10
	leaseSeconds = 5
)

func (r row) measure(program string) (s report.SickSample, err error) {
	ctx, cancel := context.WithTimeout(context.Background(), 3*time.Minute)
	defer cancel()
	cluster, err := faultlab.Start(ctx, program)
	if err != nil {
		return s, err
	}
	defer cluster.Close()
	time.Sleep(warmUp)
	sick, err := cluster.Pick(ctx, strings.HasPrefix(r.name, "leader"))
	if err != nil {
		return s, err
	}
	l := &load{acked: map[string]time.Time{}, seen: map[string]time.Time{}, revision: 1}
	if err := l.openStreams(ctx, sick.URL(), cluster.URLs()); err != nil {
		return s, err
	}
	stop := make(chan struct{})
	l.running.Go(func() { l.startCalls(ctx, stop) })
	time.Sleep(beforeFault)
	err = r.fault(cluster, sick)
	time.Sleep(faultLasts)
	err = errors.Join(err, cluster.Repair())
	time.Sleep(afterFault)
	close(stop)
	l.running.Wait()
	if *verbose {
		fmt.Print(sick.Log())
	}
	for _, m := range cluster.Members {
		if r.healthy() && strings.Contains(m.Log(), "sends its clients to other members") {
			err = errors.Join(err, fmt.Errorf("%s has sent its clients away", m.URL()))
		}
	}
	s, wrong := l.result(ctx)
	return s, errors.Join(err, wrong)
}

// load is one client that writes, reads and watches, and other clients that hold leases.
type load struct {
	client     *clientv3.Client
	running    sync.WaitGroup
	leasesLost atomic.Int32

	mu       sync.Mutex
	sample   report.SickSample
	acked    map[string]time.Time // by key
	seen     map[string]time.Time
	revision int64 // of the last event
	newest   int64 // revision of a response
	wrong    error // a broken promise of the store
}

func connect(ctx context.Context, url string) (*clientv3.Client, error) {
	c, err := clientv3.New(clientv3.Config{Endpoints: []string{url}, Logger: zap.NewNop()})
	if err == nil {
		context.AfterFunc(ctx, func() { _ = c.Close() })
	}
	return c, err
}

// openStreams opens all streams on one member, and then gives their clients all endpoints.
func (l *load) openStreams(ctx context.Context, first string, all []string) (err error) {
	for range leaseHolders {
		c, err := connect(ctx, first)
		if err != nil {
			return err
		}
		lease, err := c.Grant(ctx, leaseSeconds)
		if err != nil {
			return err
		}
		renewals, err := c.KeepAlive(ctx, lease.ID)
		if err != nil {
			return err
		}
		<-renewals
		c.SetEndpoints(all...)
		go func() {
			for range renewals {
			}
			l.leasesLost.Add(1)
		}()
		time.Sleep(leaseSeconds * time.Second / 3 / leaseHolders) // spreads the renewals
	}
	if l.client, err = connect(ctx, first); err != nil {
		return err
	}
	go l.watch(l.client.Watch(ctx, "", clientv3.WithPrefix()))
	l.client.SetEndpoints(all...)
	return nil
}

// watch expects each revision once. Each key is put once, so it must have version 1.
func (l *load) watch(responses clientv3.WatchChan) {
	for r := range responses {
		l.mu.Lock()
		for _, e := range r.Events {
			if l.revision++; e.Kv.ModRevision != l.revision || e.Kv.Version != 1 {
				l.wrong = fmt.Errorf("the event of revision %d is %v", l.revision, e.Kv)
			}
			l.seen[string(e.Kv.Key)] = time.Now()
		}
		l.mu.Unlock()
	}
}

// startCalls makes pairs of a put and a get. A fixed order would send all puts to the same members.
func (l *load) startCalls(ctx context.Context, stop <-chan struct{}) {
	for n, tick := 0, time.Tick(callEvery); ; n++ {
		pair := []clientv3.Op{clientv3.OpPut(fmt.Sprint(n), "v"), clientv3.OpGet("0")}
		for _, i := range rand.Perm(len(pair)) {
			select {
			case <-stop:
				return
			case <-tick:
				l.running.Go(func() { l.call(ctx, pair[i]) })
			}
		}
	}
}

func (l *load) call(ctx context.Context, op clientv3.Op) {
	ctx, cancel := context.WithTimeout(ctx, callTimeout)
	defer cancel()
	l.mu.Lock()
	least := l.newest
	l.mu.Unlock()
	r, err := l.client.Do(ctx, op)
	l.mu.Lock()
	defer l.mu.Unlock()
	switch l.sample.Calls++; {
	case err != nil:
		if l.sample.Failed++; *verbose {
			fmt.Printf("key %s, put %v: %v\n", op.KeyBytes(), op.IsPut(), err)
		}
	case op.IsPut():
		l.acked[string(op.KeyBytes())] = time.Now()
		l.newest = max(l.newest, r.Put().Header.Revision)
	case r.Get().Header.Revision < least:
		l.wrong = fmt.Errorf("a get has revision %d after %d", r.Get().Header.Revision, least)
	}
}

// result waits for the event of each acknowledged put.
func (l *load) result(ctx context.Context) (report.SickSample, error) {
	l.mu.Lock()
	defer l.mu.Unlock()
	l.sample.LeasesLost = int(l.leasesLost.Load())
	for l.revision < l.newest && ctx.Err() == nil {
		l.mu.Unlock()
		time.Sleep(callEvery)
		l.mu.Lock()
	}
	for key, acked := range l.acked {
		seen, ok := l.seen[key]
		if !ok {
			return l.sample, fmt.Errorf("the put of key %s has no event", key)
		}
		delay := float64(seen.Sub(acked).Milliseconds()) / 1000
		l.sample.WatchSeconds = max(l.sample.WatchSeconds, delay)
	}
	return l.sample, l.wrong
}
