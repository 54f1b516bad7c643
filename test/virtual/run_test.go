package virtual_test

import (
	"context"
	"fmt"
	"runtime"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"github.com/stretchr/testify/require"
	pb "go.etcd.io/etcd/api/v3/etcdserverpb"

	"github.com/cairn-kv/cairn/test/virtual"
	"github.com/cairn-kv/cairn/test/workload"
)

// run carries out a plan, and records what the clients get. It judges nothing.
type run struct {
	stopStranger func()

	plan
	t       *testing.T
	c       *virtual.Cluster
	history *workload.History
	ctx     context.Context // of the users
	working sync.WaitGroup
	faulty  atomic.Bool
	calls   atomic.Int64
	people  []*person
	noise   noise

	mu sync.Mutex
	record
}

// carryOut runs inside of virtual.Test.
func carryOut(t *testing.T, p plan) record {
	r := &run{plan: p, t: t}
	r.c = virtual.New(t, r.recordingInstalls())
	r.history = workload.NewHistory()
	var stop context.CancelFunc
	r.ctx, stop = context.WithCancel(t.Context())
	defer r.working.Wait()
	defer stop()
	for i, u := range p.users {
		r.people = append(r.people, r.newPerson(i, u))
	}
	r.keepOldPassword()
	checkCaches := r.keepCaches()
	checkLastingKey := r.keepReadingLastingKey()
	checkEndings := r.keepEndingKeys()
	checkPrograms := r.keepViewingPrograms()
	checkSignOuts := r.keepSigningOut()
	time.Sleep(3 * time.Second)
	for _, f := range p.faults {
		r.suffer(f)
	}
	r.checkWatchers()
	stop()
	r.working.Wait()
	checkCaches()
	checkLastingKey()
	r.checkData()
	checkEndings()
	checkPrograms()
	checkSignOuts()
	r.checkTimes()
	r.misreadLastPut()
	r.moveFollower()
	return r.record
}

func (r *run) now() time.Duration { return r.history.Now() }

// suffer makes a fault, repairs it as an operator would, and lets the cluster recover.
func (r *run) suffer(f fault) {
	leader := r.c.Leader()
	victim := leader
	if !f.onLeader {
		followers := r.c.Followers()
		victim = followers[len(r.episodes)%len(followers)]
	}
	e := episode{fault: f, from: r.now(), victim: indexOf(r.c, victim)}
	r.t.Logf("%v: %v, on %s; %s leads", e.from, f, victim.Name, leader.Name)
	costs := r.costs()
	r.faulty.Store(true)
	endBulk := r.putBulk(victim, f)
	endNoise := r.makeNoise(victim)
	r.setClocks(leader)
	r.cause(f, victim, leader)
	end := r.now() + f.lasts
	time.Sleep(f.lasts / 2)
	switch r.callMishap {
	case callsBreak:
		r.c.BreakCalls()
	case callsStall:
		r.c.StallCalls()
	}
	r.callAsStranger()
	time.Sleep(end - r.now())
	endNoise()
	e.heap, e.stored = endBulk()
	r.c.Repair()
	r.setClocks(nil)
	r.startAgain(f, victim)
	e.to = r.now()
	r.faulty.Store(false)
	time.Sleep(e.backAt() + 2*settle - r.now())
	r.recycle(&e)
	r.callAsStranger()
	for i, c := range r.costs() {
		e.costs = append(e.costs, cost{c.logins - costs[i].logins, c.attempts - costs[i].attempts})
	}
	e.over = r.now()
	r.episodes = append(r.episodes, e)
}

func indexOf(c *virtual.Cluster, m *virtual.Member) (i int) {
	for c.Members[i] != m {
		i++
	}
	return i
}

func (r *run) cause(f fault, victim, leader *virtual.Member) {
	switch f.kind {
	case isolate:
		victim.Isolate()
	case cutIncoming:
		r.c.Cut(func(_, to *virtual.Member) bool { return to == victim })
	case cutOutgoing:
		r.c.Cut(func(from, _ *virtual.Member) bool { return from == victim })
	case cutOneLink:
		r.c.Cut(func(a, b *virtual.Member) bool {
			return a == victim && b == leader || a == leader && b == victim
		})
	case cutAll:
		r.c.CutAll()
	case crash:
		victim.Crash()
	case restart:
		require.NoError(r.t, victim.Stop())
	case loseDisk:
		victim.Wipe()
	case slowLog:
		victim.SlowLog(slowSync)
	case hangLog:
		victim.SlowLog(virtual.Hang)
	case slowDatabase:
		victim.SlowDatabase(slowSync)
	case hangDatabase:
		victim.SlowDatabase(virtual.Hang)
	case fullDatabase:
		r.fillDatabase(victim)
	}
	if f.stranger != 0 {
		r.stopStranger = victim.Impersonate(f.stranger, "cannot process message from removed member")
	}
	for _, m := range r.c.Members {
		switch f.kind {
		case crashAll:
			m.Crash()
		case slowAll:
			m.SlowDisk(slowSync)
		}
	}
}

func (r *run) startAgain(f fault, victim *virtual.Member) {
	if f.stranger != 0 {
		r.stopStranger()
	}
	switch {
	case f.kind == crashAll:
		for _, m := range r.c.Members {
			m.Start()
		}
	case f.kind == loseDisk && !r.Autopilot:
		r.replace(victim)
		victim.Start()
	case f.endsProcess():
		victim.Start()
	case f.kind == fullDatabase:
		r.compact(victim)
	}
}

// replace gives a member that has lost its disk a new ID.
func (r *run) replace(m *virtual.Member) {
	k := r.c.Cairn(r.c.Leader().URL())
	ctx, cancel := context.WithTimeout(r.ctx, time.Minute)
	defer cancel()
	time.Sleep(settle) // a leader refuses changes until its connections are some seconds old
	list, err := k.MemberList(ctx)
	require.NoError(r.t, err)
	for _, old := range list.Members {
		if old.Name == m.Name {
			_, err = k.MemberRemove(ctx, old.ID)
			require.NoError(r.t, err)
		}
	}
	_, err = k.MemberAdd(ctx, []string{m.PeerURL()})
	require.NoError(r.t, err)
}

// recycle makes a spare of a member that autopilot has removed: the victim, or a spare that came
// too late to replace it. No other member may have ended.
func (r *run) recycle(e *episode) {
	for end := r.now() + 3*time.Minute; ; time.Sleep(time.Second) {
		serving := 0
		for i, m := range r.c.Members {
			if ended, why := m.Ended(); ended {
				if !r.Autopilot || why != nil && i != e.victim || e.lasts < virtual.ReplaceAfter {
					r.note(ruleMember, fmt.Errorf("%s has ended: %v", m.Name, why))
				}
				m.Wipe()
				m.Start()
			}
			if m.Serves() {
				serving++
			}
		}
		e.replaced = e.replaced || !r.c.Members[e.victim].Serves()
		if serving == r.Voters {
			return
		}
		require.Less(r.t, r.now(), end, "%d members serve after %v", serving, e.fault)
	}
}

// heap returns the memory of all members and clients, without the disks.
func (r *run) heap() int64 {
	runtime.GC()
	var m runtime.MemStats
	runtime.ReadMemStats(&m)
	_, disks := r.c.Stored()
	return int64(m.HeapAlloc) - disks
}

func (r *run) stored() int64 {
	size, _ := r.c.Stored()
	return size
}

const (
	bulkWriters = 8
	bulkValue   = 1 << 20
	// measuredFault is the shortest fault after which the memory is measured.
	measuredFault = 20 * time.Second
)

// putBulk puts large values at one member. Puts that the cluster stores cost much CPU, so they end
// after one round, or when they have filled the buffers of a sick database. The function that ends
// the puts returns how much the heap has grown apart from the disks, and what was written to those.
func (r *run) putBulk(at *virtual.Member, f fault) (end func() (heap, stored int64)) {
	if !r.bulk || f.endsProcess() || f.kind == slowAll {
		return func() (int64, int64) { return 0, 0 }
	}
	k := r.newPlain(at.URL())
	heap, stored := r.heap(), r.stored()
	ctx, cancel := context.WithCancel(r.ctx)
	put := &pb.PutRequest{Key: []byte("bulk"), Value: make([]byte, bulkValue)}
	enough := int64(r.Voters) * bulkWriters * bulkValue / 2
	if f.kind == hangDatabase || f.kind == slowDatabase {
		enough *= 12 // four buffers of 8 MiB in each log, and some of it in the databases
	}
	if f.lasts >= measuredFault { // the puts under way have timed out when the fault ends
		time.AfterFunc(f.lasts-requestTimeout-time.Second, cancel)
	}
	var writers sync.WaitGroup
	for range bulkWriters {
		writers.Go(func() {
			for sleep(ctx, time.Second) && r.stored()-stored < enough {
				short, cancel := context.WithTimeout(ctx, time.Second)
				_ = k.call(short, func(ctx context.Context) error { // only the memory counts
					_, err := k.kv.Put(ctx, put)
					return err
				})
				cancel()
			}
		})
	}
	return func() (int64, int64) {
		cancel()
		writers.Wait()
		if f.lasts < measuredFault {
			return 0, 0
		}
		return r.heap() - heap, max(0, r.stored()-stored)
	}
}

func sleep(ctx context.Context, d time.Duration) bool {
	select {
	case <-time.After(d):
		return true
	case <-ctx.Done():
		return false
	}
}

// checkWatchers needs the watches to be open. It also records how late each event came.
func (r *run) checkWatchers() {
	acknowledged := map[int64]time.Duration{}
	for _, o := range r.history.Ops() {
		if o.Changed() {
			acknowledged[o.Rev] = o.Ret
		}
	}
	for i, p := range r.people {
		if p.watcher == nil || r.stranded(p.user, r.now()) {
			continue
		}
		ctx, cancel := context.WithTimeout(r.ctx, settle)
		if err := p.watcher.Check(ctx); err != nil {
			r.note(ruleEvents, fmt.Errorf("%v: %w", p.user, err))
		}
		cancel()
		for _, e := range p.watcher.Events() {
			if at, ok := acknowledged[e.Kv.ModRevision]; ok && e.At-at > eventWithin {
				r.add(outcome{user: i, what: event, begin: at, end: e.At, err: errLate})
			}
		}
	}
}

// checkData runs when all users have stopped.
func (r *run) checkData() {
	ctx, cancel := context.WithTimeout(r.t.Context(), time.Minute)
	defer cancel()
	time.Sleep(callTimeout) // a write without a response may still be under way
	r.note(ruleHistory, r.history.Check())
	for _, m := range r.c.Members {
		if m.Serves() {
			r.note(ruleHistory, r.history.Verify(ctx, workload.Etcd(r.c.Etcd(m.URL())), keyPrefix))
		}
	}
	if r.noisy {
		r.note(ruleHistory, r.noise.check(ctx, r.c.Etcd(r.c.Leader().URL())))
	}
}

func (r *run) note(broken rule, err error) {
	if err != nil {
		r.wrong = append(r.wrong, finding{rule: broken, text: err.Error()})
	}
}

func (r *run) add(o outcome) {
	r.mu.Lock()
	defer r.mu.Unlock()
	r.outcomes = append(r.outcomes, o)
}
