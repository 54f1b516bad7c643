package sim

import (
	"errors"
	"flag"
	"slices"
	"sync"
	"testing"
	"testing/synctest"
	"time"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"github.com/cairn-kv/cairn/internal/host"
)

var flagLive = flag.Int("sim.live", 1, "how many seeds TestLiveCluster runs")

// live runs whole hosts, with all their goroutines, in a bubble of testing/synctest. Plan, clients,
// network, faults and checks are those of the simulator. They stay on one goroutine, the driver,
// which runs an event only while all goroutines of the hosts wait.
//
// The seed does not decide which goroutine of a host runs first, so a run may not repeat.
type live struct {
	*system
	defect  host.Sabotage
	began   time.Time
	calls   chan func() // from goroutines of the hosts, which wait for the driver
	running sync.WaitGroup
}

// notLive names the faults that need control over a member's clock or goroutines.
var notLive = []string{"crash at work", "pause", "clock jump", "wall clock jump", "database error",
	"read error", "full disk"}

// livePlan removes from a plan what whole hosts cannot run.
func livePlan(p plan) plan {
	p.skew, p.crashBoot, p.crashImage, p.quota = 0, 0, 0, 0
	p.faults = slices.DeleteFunc(p.faults, func(f fault) bool {
		return slices.Contains(notLive, f.name)
	})
	return p
}

// playLive runs one seed with whole hosts.
func playLive(t *testing.T, o Options, defect host.Sabotage) (rep Report, err error) {
	o = seeded(t, o)
	s := newSystem(o, livePlan(o.plan()))
	synctest.Test(t, func(*testing.T) {
		time.Sleep(time.Until(time.Unix(0, firstWall)))
		l := &live{system: s, defect: defect, began: time.Now(), calls: make(chan func())}
		s.newProcess, s.step = l.newHosted, l.next
		defer l.stop()
		rep, err = s.checked(o, func() {
			s.play(o.Duration)
			l.awaitCompactions()
			s.checkReplay()
		})
	})
	if err == nil { // outside of the bubble: the timeout of porcupine needs real time
		rep, err = s.checked(o, s.checkHistory)
	}
	if f := new(Failed); errors.As(err, &f) {
		f.Live = true
	}
	return rep, err
}

// next waits for the next event or for a call of a host, and runs it.
func (l *live) next() {
	l.serve()
	if wait := l.w.queue[0].at - time.Since(l.began); wait > 0 {
		select {
		case <-time.After(wait):
		case f := <-l.calls:
			l.call(f)
		}
	} else {
		l.nextEvent()
	}
	l.serve()
}

// serve runs the calls of the hosts until all their goroutines wait for something else.
func (l *live) serve() {
	for {
		synctest.Wait()
		select {
		case f := <-l.calls:
			l.call(f)
		default:
			return
		}
	}
}

func (l *live) call(f func()) {
	synctest.Wait()
	l.w.now = time.Since(l.began)
	f()
}

// awaitCompactions waits until each host has finished its compactions. The driver must not take
// these steps itself, because the applier of a host owns its machine.
func (l *live) awaitCompactions() {
	waiting := 0
	for _, m := range l.present() {
		p, revision := m.process.(*hosted), m.KV().CompactRev()
		waiting++
		_ = p.spawn(func() {
			err := p.host.AwaitCompaction(p.ctx, revision)
			p.post(func() {
				must(err)
				waiting--
			})
		})
	}
	if !l.until(maxSettle, func() bool { return waiting == 0 }) {
		fail("recovery", "%d members have not finished a compaction after %v", waiting, maxSettle)
	}
	l.awaitConverged()
}

// stop ends all hosts. The bubble fails the test if a goroutine is left.
func (l *live) stop() {
	for _, m := range l.members {
		if m.up {
			m.end()
		}
	}
	l.running.Wait()
}

// TestLiveCluster tests what the other runs leave out: the wiring of package host, its mailboxes
// and locks, Stop, and the codec of package peer.
func TestLiveCluster(t *testing.T) {
	var total Counts
	for n := range uint64(*flagLive) {
		if !inShard(int(n)) {
			continue
		}
		rep, err := playLive(t, Options{Seed: *flagSeed + n, Members: *flagMembers},
			host.Sabotage{})
		assert.NoError(t, err)
		total.add(&rep.Counts)
	}
	t.Logf("%d seeds from %d: %+v", *flagLive, *flagSeed, total)
	if *flagLive >= 6*(*flagShards) {
		require.Greater(t, total.Linearizable, 100)
		require.Greater(t, total.Events, 100)
		require.NotZero(t, total.Renewals)
		require.NotZero(t, total.Crashes)
	}
}
