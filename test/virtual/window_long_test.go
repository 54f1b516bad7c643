//go:build long

package virtual_test

import (
	"context"
	"flag"
	"fmt"
	"math/rand/v2"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"
	pb "go.etcd.io/etcd/api/v3/etcdserverpb"

	"github.com/cairn-kv/cairn/test/virtual"
)

var windowSeeds = flag.Uint64("virtual.windows", 6, "the seeds of TestWindowOnRandomDisks")

// diskLoad is a load on disks that have a latency, and no other limit. Work takes no virtual time,
// so nothing is overloaded, and the window of writes has no reason to hold a call back.
type diskLoad struct {
	Voters   int
	Distance time.Duration
	Syncs    [2]time.Duration // the load begins with the first, and goes on with the second
	Value    int              // bytes
	// Rate is the puts a second. They do not wait for each other: writers that do fall into step
	// with the syncs by chance, and their throughput then differs by a fifth from run to run.
	Rate int
	// OneMember sends all puts to one member. With QuickDisk, only the other members slow down.
	OneMember, QuickDisk bool
}

// trip is about the time of a put on the slowest disk of the run.
func (l diskLoad) trip() time.Duration {
	return 2*max(l.Syncs[0], l.Syncs[1]) + 4*l.Distance + time.Millisecond
}

// run returns the throughput, and the number of puts that have failed.
func (l diskLoad) run(t *testing.T, noWindow bool) (perSecond float64, failures int64) {
	virtual.Test(t, func(t *testing.T) {
		c := virtual.New(t, virtual.Features{Voters: l.Voters, Distance: l.Distance,
			NoWindow: noWindow, NoRedirects: true}) // the clients would not follow a redirect
		members := append(c.Followers(), c.Leader())
		var clients []pb.KVClient
		for i, m := range members {
			m.SlowLog(l.Syncs[0])
			if i == 0 || !l.OneMember {
				clients = append(clients, pb.NewKVClient(c.Conn(m.URL())))
			}
		}
		var failed atomic.Int64
		put := func(n int, value []byte) {
			ctx, cancel := context.WithTimeout(t.Context(), 5*time.Second)
			defer cancel()
			kv := clients[n%len(clients)]
			_, err := kv.Put(ctx, &pb.PutRequest{Key: []byte("k"), Value: value})
			if err != nil {
				failed.Add(1)
			}
		}
		for n := range 9 {
			put(n, nil)
		}
		puts, value := int(float64(l.Rate)*(50*l.trip()).Seconds()), make([]byte, l.Value)
		var callers sync.WaitGroup
		began := time.Now()
		for n := range puts {
			for i, m := range members {
				if n == puts/10 && (i > 0 || !l.QuickDisk) {
					m.SlowLog(l.Syncs[1])
				}
			}
			time.Sleep(time.Second / time.Duration(l.Rate))
			callers.Go(func() { put(n, value) })
		}
		callers.Wait()
		perSecond, failures = float64(puts)/time.Since(began).Seconds(), failed.Load()
	})
	return perSecond, failures
}

func (l diskLoad) compare(t *testing.T) {
	without, failures := l.run(t, true)
	require.Zero(t, failures, "without a window")
	with, failures := l.run(t, false)
	t.Logf("%+v: %.0f puts/s, and %.0f without a window", l, with, without)
	assert.Zero(t, failures)
	assert.GreaterOrEqual(t, with/without, 0.95)
}

func TestWindowOnSlowDisks(t *testing.T) {
	syncs := func(first, then time.Duration) [2]time.Duration {
		return [2]time.Duration{first * time.Millisecond, then * time.Millisecond}
	}
	for i, l := range []diskLoad{
		{Syncs: syncs(10, 10), Value: 100e3, Rate: 800},
		{Syncs: syncs(20, 20), Value: 100e3, Rate: 400},
		{Syncs: syncs(50, 50), Value: 10e3, Rate: 1800},
		{Syncs: syncs(50, 50), Value: 100e3, Rate: 50},
		{Syncs: syncs(100, 100), Value: 200e3, Rate: 24},
		{Syncs: syncs(2, 50), Value: 200e3, Rate: 20, OneMember: true},
		{Syncs: syncs(2, 300), Value: 100e3, Rate: 20},
		{Syncs: syncs(2, 300), Value: 10e3, Rate: 150},
		{Syncs: syncs(2, 300), Value: 1e6, Rate: 6, Voters: 1},
		{Syncs: syncs(2, 300), Value: 100e3, Rate: 20, OneMember: true, QuickDisk: true},
		{Syncs: syncs(2, 20), Value: 100e3, Rate: 400, OneMember: true, QuickDisk: true},
		{Syncs: syncs(2, 300), Value: 10e3, Rate: 150, QuickDisk: true},
		{Syncs: syncs(2, 300), Value: 40e3, Rate: 100, QuickDisk: true, Voters: 5},
		{Syncs: syncs(2, 50), Value: 10e3, Rate: 1800, QuickDisk: true},
	} {
		t.Run(fmt.Sprint(i), l.compare)
	}
}

func TestWindowOnRandomDisks(t *testing.T) {
	for seed := *firstSeed; seed < *firstSeed+*windowSeeds; seed++ {
		r := rand.New(rand.NewPCG(seed, 1))
		l := diskLoad{Voters: pick(r, 1, 3, 3, 5), OneMember: r.IntN(2) == 0,
			QuickDisk: r.IntN(4) == 0, Value: pick(r, 100, 10_000, 100_000, 1_000_000),
			Distance: pick[time.Duration](r, 0, 0, 2, 5, 35) * time.Millisecond}
		for i := range l.Syncs {
			tenths := pick[time.Duration](r, 2, 20, 50, 100, 500, 1000, 3000)
			l.Syncs[i] = tenths * time.Millisecond / 10
		}
		inFlight := min(50, 2+1_000_000/l.Value) // real time and memory grow with this number
		l.Rate = int(float64(inFlight) / l.trip().Seconds())
		t.Run(fmt.Sprint(seed), l.compare)
	}
}
