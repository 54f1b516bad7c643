//go:build e2e && linux

package network

import (
	"context"
	"fmt"
	"math/rand/v2"
	"sync"
	"testing"
	"time"

	"github.com/stretchr/testify/require"
	clientv3 "go.etcd.io/etcd/client/v3"
)

const (
	leaseTTL = 10 * time.Second
	// leaseLate is how long after its TTL a lease may still exist.
	leaseLate = time.Second
	leaseCall = 200 * time.Millisecond
)

// tenure is one lease, and what its client knows about it.
type tenure struct {
	s    *scene
	rng  *rand.Rand
	key  string
	stop time.Duration // time at which the client stops the renewals

	asked, told time.Duration // begin and end of the last renewal with a response
	// end of the last renewal without a response, which may still be executed a moment later
	open time.Duration
	// begin of the last read that found the key, and end of the first one that did not
	seen, gone time.Duration
}

// A lease lasts for its TTL after the last renewal, and not longer, even if the leader changes.
func TestLeasesOutliveLeaders(t *testing.T) {
	parallel(t)
	s := newScene(t)
	t.Logf("seed %d", s.seed)
	leases := 10
	if *long {
		leases = 40
	}
	var ts []*tenure
	var wg sync.WaitGroup
	for i := range leases {
		x := &tenure{s: s, rng: rand.New(rand.NewPCG(s.seed, uint64(i+1))),
			key: fmt.Sprint("leased/", i)}
		x.stop = s.now() + time.Duration(x.rng.Int64N(int64(6*time.Second)))
		ts = append(ts, x)
		id := x.grant()
		wg.Go(func() { x.live(id) })
	}
	type outage struct{ from, to time.Duration }
	var outages []outage
	// One leader is killed while leases are renewed. The machine of the next one disappears when
	// leases expire.
	time.Sleep(time.Second + time.Duration(s.rng.Int64N(int64(4*time.Second))))
	began := s.now()
	lead := s.Leader()
	from := s.now()
	lead.Kill()
	s.resumed(s.Others(lead)...)
	outages = append(outages, outage{from, s.now()})
	lead.Start()
	restarted, restartedAt := lead, s.now()
	time.Sleep(8*time.Second - (s.now() - began) +
		time.Duration(s.rng.Int64N(int64(3*time.Second))))
	lead = s.Leader()
	from = s.now()
	s.lab.unplug(lead)
	s.resumed(s.Others(lead)...)
	outages = append(outages, outage{from, s.now()})
	time.Sleep(500 * time.Millisecond)
	s.lab.plug(lead)
	wg.Wait()
	// A member that starts gives a lease without a checkpoint its full TTL (decision 8).
	var renewedByStart time.Duration
	if s.Leader() == restarted {
		renewedByStart = restartedAt
	}
	t.Logf("without a leader: %v", outages)
	var late []time.Duration
	for _, x := range ts {
		require.GreaterOrEqual(t, x.gone, x.asked+leaseTTL, "the lease of %s has ended early", x.key)
		end := max(x.told, x.open) + leaseTTL
		if end+leaseLate > from { // the lease may still exist when the last election begins
			end = max(end, renewedByStart+leaseTTL)
		}
		limit := end + leaseLate
		for _, o := range outages {
			if x.asked < o.to && limit > o.from { // an outage does not count against the lease
				limit += o.to - o.from
			}
		}
		t.Logf("%s: renewed at %v, deleted between %v and %v, allowed until %v", x.key, x.told, x.seen, x.gone, limit)
		late = append(late, max(0, x.seen-(limit-leaseLate)))
	}
	measured(t, "lease: its key is still there so long after its end, or after the election that it fell into", leaseLate, late...)
	s.end()
}

// grant makes the lease and its key.
func (x *tenure) grant() clientv3.LeaseID {
	s := x.s
	c, ctx := s.outside[s.Members[x.rng.IntN(3)]], within(s.t, patience)
	x.asked = s.now()
	r, err := c.Grant(ctx, int64(leaseTTL/time.Second))
	require.NoError(s.t, err)
	_, err = c.Put(ctx, x.key, "here", clientv3.WithLease(r.ID))
	require.NoError(s.t, err)
	x.told = s.now()
	return r.ID
}

// live renews the lease for some time, and then reads its key until the key is deleted.
func (x *tenure) live(id clientv3.LeaseID) {
	s := x.s
	ctx, cancel := context.WithTimeout(context.Background(), 2*patience)
	defer cancel()
	// Each call goes to any member, with a short timeout, because the member may be down.
	call := func(f func(context.Context, *clientv3.Client) error) error {
		ctx, cancel := context.WithTimeout(ctx, leaseCall)
		defer cancel()
		return f(ctx, s.outside[s.Members[x.rng.IntN(3)]])
	}
	for last := false; !last; {
		pause(ctx, time.Duration(100+x.rng.IntN(900))*time.Millisecond)
		last = s.now() >= x.stop
		for {
			asked := s.now()
			err := call(func(ctx context.Context, c *clientv3.Client) error {
				_, err := c.KeepAliveOnce(ctx, id)
				return err
			})
			if err == nil {
				x.asked, x.told = asked, s.now()
				break
			}
			if x.open = s.now() + time.Second; ctx.Err() != nil {
				s.t.Errorf("renew: %v", err)
				return
			}
			pause(ctx, 50*time.Millisecond)
		}
	}
	for x.gone == 0 && ctx.Err() == nil {
		asked := s.now()
		var there bool
		if err := call(func(ctx context.Context, c *clientv3.Client) error {
			r, err := c.Get(ctx, x.key)
			there = err == nil && len(r.Kvs) > 0
			return err
		}); err == nil {
			if there {
				x.seen = asked
			} else {
				x.gone = s.now()
			}
		}
		pause(ctx, 20*time.Millisecond)
	}
}
