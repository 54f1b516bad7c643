package main

import (
	"cmp"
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
	// passwordsLast is longer than the time for which cairn remembers a checked password.
	passwordsLast = 5*time.Minute + 10*time.Second
	bulkPuts      = 100 // of 1 MiB
)

func (r row) measure(program string) (s report.SickSample, err error) {
	ctx, cancel := context.WithTimeout(context.Background(), 15*time.Minute)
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
	l := &load{row: r, acked: map[string]time.Time{}, seen: map[string]time.Time{}, revision: 1}
	if err := l.openStreams(ctx, sick.URL(), cluster.URLs()); err != nil {
		return s, err
	}
	if r.aged {
		time.Sleep(passwordsLast)
	}
	stop := make(chan struct{})
	l.running.Go(func() { l.startCalls(ctx, stop) })
	time.Sleep(beforeFault)
	err = r.fault(cluster, sick)
	l.startInFault(ctx, cluster.URLs())
	time.Sleep(cmp.Or(r.lasts, faultLasts))
	err = errors.Join(err, cluster.Repair())
	time.Sleep(time.Duration(r.ttl) * time.Second) // a lease may be lost long after the fault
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
	row
	login      clientv3.Config
	lease      clientv3.LeaseID // for single renewals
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

func (l *load) connect(ctx context.Context, urls ...string) (*clientv3.Client, error) {
	cfg := l.login
	cfg.Endpoints, cfg.Logger, cfg.Context = urls, zap.NewNop(), ctx
	c, err := clientv3.New(cfg)
	if err == nil {
		context.AfterFunc(ctx, func() { _ = c.Close() })
	}
	return c, err
}

// openStreams opens all streams on one member, and then gives their clients all endpoints.
func (l *load) openStreams(ctx context.Context, first string, all []string) (err error) {
	if l.passwords {
		if err := l.enablePasswords(ctx, first); err != nil {
			return err
		}
	}
	holders := cmp.Or(l.holders, leaseHolders)
	for i := 0; i < holders && !l.late; i++ {
		c, err := l.connect(ctx, first)
		if err == nil {
			err = l.holdLease(ctx, c)
		}
		if err != nil {
			return err
		}
		c.SetEndpoints(all...)
		time.Sleep(leaseSeconds * time.Second / 3 / time.Duration(holders)) // spreads the renewals
	}
	if l.client, err = l.connect(ctx, first); err != nil {
		return err
	}
	lease, err := l.client.Grant(ctx, 3600)
	if err != nil {
		return err
	}
	l.lease = lease.ID
	options := []clientv3.OpOption{clientv3.WithPrefix()}
	if l.notify {
		options = append(options, clientv3.WithProgressNotify())
	}
	go l.watch(l.client.Watch(ctx, "", options...))
	if l.pinned {
		err = l.pinStream(ctx)
	}
	l.client.SetEndpoints(all...)
	return err
}

// pinStream adds a watch that could not resume on another member.
func (l *load) pinStream(ctx context.Context) error {
	l.client.Watch(ctx, "idle")
	put, err := l.client.Put(ctx, "compacted", "")
	if err != nil {
		return err
	}
	_, err = l.client.Compact(ctx, put.Header.Revision)
	return err
}

func (l *load) enablePasswords(ctx context.Context, url string) error {
	c, err := l.connect(ctx, url)
	if err != nil {
		return err
	}
	l.login = clientv3.Config{Username: "root", Password: "secret"}
	_, err = c.UserAdd(ctx, l.login.Username, l.login.Password)
	if err == nil {
		_, err = c.UserGrantRole(ctx, l.login.Username, "root")
	}
	if err == nil {
		_, err = c.AuthEnable(ctx)
	}
	return err
}

// holdLease returns after the first renewal, or when the client has given the lease up.
func (l *load) holdLease(ctx context.Context, c *clientv3.Client) error {
	if l.passwords && !l.late {
		c.Watch(ctx, "idle")
	}
	limited, cancel := context.WithTimeout(ctx, callTimeout)
	defer cancel()
	lease, err := c.Grant(limited, cmp.Or(l.ttl, leaseSeconds))
	if err != nil {
		return err
	}
	renewals, err := c.KeepAlive(ctx, lease.ID)
	if err != nil {
		return err
	}
	<-renewals
	go func() {
		for range renewals {
		}
		l.leasesLost.Add(1)
	}()
	return nil
}

// startInFault starts the clients that begin when the fault has begun.
func (l *load) startInFault(ctx context.Context, all []string) {
	for i := 0; l.late && i < l.holders; i++ {
		l.running.Go(func() {
			time.Sleep(2*time.Second + time.Duration(i)*100*time.Millisecond)
			c, err := l.connect(ctx, all...)
			if err == nil {
				time.Sleep(200 * time.Millisecond) // the client connects to all members
				err = l.holdLease(ctx, c)
			}
			if err != nil {
				l.leasesLost.Add(1)
			}
		})
	}
	if l.bulk {
		value := strings.Repeat("v", 1<<20)
		for i := range bulkPuts {
			l.running.Go(func() {
				time.Sleep(time.Duration(i) * callEvery)
				ctx, cancel := context.WithTimeout(ctx, callTimeout)
				defer cancel()
				_, _ = l.client.Put(ctx, fmt.Sprint("bulk", i), value) // they are part of the fault
			})
		}
	}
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
		if l.calls != putsAndGets {
			pair[0] = pair[1]
		}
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
	var r clientv3.OpResponse
	var err error
	if l.calls == singleRenewals {
		_, err = l.client.KeepAliveOnce(ctx, l.lease)
	} else {
		r, err = l.client.Do(ctx, op)
	}
	l.mu.Lock()
	defer l.mu.Unlock()
	switch l.sample.Calls++; {
	case err != nil:
		if l.sample.Failed++; *verbose {
			fmt.Printf("key %s, put %v: %v\n", op.KeyBytes(), op.IsPut(), err)
		}
	case l.calls == singleRenewals:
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
