package virtual_test

import (
	"context"
	"errors"
	"fmt"
	"math/rand/v2"
	"sync/atomic"
	"time"

	"github.com/stretchr/testify/require"
	pb "go.etcd.io/etcd/api/v3/etcdserverpb"
	"go.etcd.io/etcd/api/v3/mvccpb"
	"go.etcd.io/etcd/api/v3/v3rpc/rpctypes"

	"github.com/cairn-kv/cairn/test/readforms"
	"github.com/cairn-kv/cairn/test/workload"
)

const (
	keyPrefix = "load/"
	// callTimeout is above the request timeout of a member, so that its errors arrive.
	callTimeout = 10 * time.Second
	leaseTTL    = 10 * time.Second
	// In an outage, all calls for a key overlap, and the check has to try each of their orders.
	callsPerKey = 10
)

// person is a user at work.
type person struct {
	user
	run     *run
	index   int
	watcher *workload.Watcher // nil for a plain client
	counter counter
}

// counter counts what etcd's client sends.
type counter struct{ logins, attempts atomic.Int64 }

func (r *run) costs() (all []cost) {
	for _, p := range r.people {
		all = append(all, cost{p.counter.logins.Load(), p.counter.attempts.Load()})
	}
	return all
}

func (p *person) endpoints() []string {
	switch c := p.run.c; p.route {
	case routeOne:
		return []string{c.Members[p.member].URL()}
	case routeProxy:
		return []string{c.ProxyURL()}
	default:
		return c.URLs()
	}
}

func (r *run) newPerson(index int, u user) *person {
	p := &person{user: u, run: r, index: index}
	if u.library == plain {
		p.keepCalling(r.newPlain(p.endpoints()[0]))
		return p
	}
	k, err := p.connect(&p.counter)
	require.NoError(r.t, err)
	p.keepCalling(k)
	p.watcher = r.history.Watch(r.ctx, k, keyPrefix, 1)
	if r.idle {
		return p
	}
	p.loop(time.Second, func() { p.keepSession(r.ctx, k) })
	if u.busy {
		p.keepBusy(k)
		p.keepStrictWatch()
	}
	return p
}

// loop calls f until the run ends, with random pauses around the given one.
func (p *person) loop(pause time.Duration, f func()) {
	p.run.working.Go(func() {
		for sleep(p.run.ctx, pause/2+rand.N(pause)) {
			f()
		}
	})
}

func (p *person) mayWrite() bool { return !p.run.quiet || !p.run.faulty.Load() }

// try makes a call with a timeout, and records its outcome.
func (p *person) try(what action, call func(context.Context) error) (ok bool) {
	r := p.run
	ctx, cancel := context.WithTimeout(r.ctx, callTimeout)
	defer cancel()
	begin := r.now()
	err := call(ctx)
	if r.ctx.Err() == nil {
		r.add(outcome{user: p.index, what: what, begin: begin, end: r.now(), err: err})
	}
	return err == nil
}

// overlap runs f beside the loop, so that one call that hangs does not hide the next ones.
func (p *person) overlap(f func()) func() { return func() { p.run.working.Go(f) } }

func (p *person) keepCalling(k workload.Client) {
	var values atomic.Int64
	p.loop(500*time.Millisecond, p.overlap(func() {
		key := fmt.Sprint(keyPrefix, p.run.calls.Add(1)/callsPerKey)
		op, what := workload.Op{Kind: workload.Get, Key: key, Via: p.String()}, read
		if p.mayWrite() && rand.N(2) == 0 {
			op.Kind, op.Value, what = workload.Put, fmt.Sprint(p.index, "-", values.Add(1)), write
		}
		p.try(what, func(ctx context.Context) error { return p.run.history.Do(ctx, k, op).Err })
	}))
}

var (
	errLeaseLost = errors.New("the lease is lost")
	errLate      = errors.New("it came too late")
)

// keepSession grants a lease, and renews it until ctx ends or the lease is lost.
func (p *person) keepSession(ctx context.Context, k goClient) {
	var id int64
	if !p.mayWrite() || !p.try(write, func(ctx context.Context) (err error) {
		id, err = k.grant(ctx, leaseTTL)
		return err
	}) {
		return
	}
	o := outcome{user: p.index, what: newSession, begin: p.run.now()}
	k.keepAlive(ctx, id, func() { o.what = session })
	if o.end = p.run.now(); ctx.Err() == nil && p.run.ctx.Err() == nil {
		o.err = errLeaseLost
	}
	p.run.add(o)
}

// watchOnOldStream waits for an event on the stream of the user's first watch, whose token may have
// expired.
func watchOnOldStream(ctx context.Context, k goClient) error {
	key := fmt.Sprint("late/", rand.Int())
	put, err := k.kv().Put(ctx, &pb.PutRequest{Key: []byte(key)})
	if err != nil {
		return err
	}
	ctx, cancel := context.WithCancel(ctx)
	defer cancel()
	seen := false
	err = k.Watch(ctx, key, put.Header.Revision, func(*mvccpb.Event) {
		seen = true
		cancel()
	})
	if seen {
		return nil
	}
	return errors.Join(errWatchEnded, err)
}

// listTwoPages reads as Kubernetes does, in either form. The second page must fit the first one.
func listTwoPages(ctx context.Context, kv pb.KVClient) error {
	form := readforms.All[rand.N(len(readforms.All))]
	q := &pb.RangeRequest{Key: []byte(keyPrefix), RangeEnd: []byte("load0"), Limit: 15}
	first, err := form.Read(ctx, kv, q)
	if err != nil || !first.More {
		return err
	}
	q.Key, q.Revision = append(first.Kvs[len(first.Kvs)-1].Key, 0), first.Header.Revision
	second, err := form.Read(ctx, kv, q)
	if rpctypes.Error(err) == rpctypes.ErrCompacted {
		return nil // Kubernetes begins again
	}
	if err == nil && second.Count != first.Count-q.Limit {
		return fmt.Errorf("%s: %d keys follow page 1 of %d", form.Name, second.Count, first.Count)
	}
	return err
}

// holdFor has one time above the TTL, so that some holders lose the lock while they work.
var holdFor = []time.Duration{time.Second, time.Second, time.Second, leaseTTL * 3 / 2}

func (p *person) keepBusy(k goClient) {
	r := p.run
	id, err := k.grant(r.ctx, time.Hour)
	require.NoError(r.t, err)
	unlessQuiet := func(f func()) func() { // with passwords, each new stream writes a login
		return func() {
			if p.mayWrite() {
				f()
			}
		}
	}
	p.loop(250*time.Millisecond, unlessQuiet(p.overlap(func() {
		p.try(renewal, func(ctx context.Context) error { return k.renew(ctx, id) })
	})))
	p.loop(time.Second, unlessQuiet(p.overlap(func() {
		p.try(newWatch, func(ctx context.Context) error { return k.watchBriefly(ctx) })
	})))
	p.loop(time.Second, unlessQuiet(p.overlap(func() {
		p.try(listing, func(ctx context.Context) error { return listTwoPages(ctx, k.kv()) })
	})))
	p.loop(shortTokenTTL*3/2, unlessQuiet(p.overlap(func() {
		p.try(newWatch, func(ctx context.Context) error { return watchOnOldStream(ctx, k) })
	})))
	p.loop(time.Second, unlessQuiet(func() {
		held := span{user: p.index}
		if k.holdLock(r.ctx, func(valid context.Context) {
			held.from = r.now()
			sleep(valid, holdFor[rand.N(len(holdFor))])
			held.to = r.now()
		}) {
			r.mu.Lock()
			defer r.mu.Unlock()
			r.held = append(r.held, held)
		}
	}))
	p.loop(2*time.Second, unlessQuiet(p.overlap(func() {
		var fresh goClient
		if !p.try(write, func(context.Context) (err error) { // the login
			fresh, err = p.connect(new(counter))
			return err
		}) {
			return
		}
		defer fresh.close()
		ctx, cancel := context.WithTimeout(r.ctx, leaseTTL)
		defer cancel()
		if sleep(ctx, 200*time.Millisecond) { // the client connects to all endpoints
			p.keepSession(ctx, fresh)
		}
	})))
}
