package measure

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"math/rand/v2"
	"strconv"
	"sync"
	"time"

	"github.com/cairn-kv/cairn/bench/report"
	"github.com/cairn-kv/cairn/bench/rival"
)

// storeMeasurement is a measurement of cairn, ZooKeeper or Consul.
type storeMeasurement func(ctx context.Context, s *store) (report.Sample, error)

// rivalScene has the failures last, because a member of ZooKeeper is slow after its restart.
func rivalScene(p *Plan) *scene {
	return &scene{rivals: true, rows: []row{
		{work: fmt.Sprintf("rivals: consistent get, %d clients", p.Writers), onStore: storeGets},
		{work: fmt.Sprintf("rivals: put, %d clients", p.Writers), onStore: storePuts(p.Writers)},
		{work: "rivals: put, 8 clients", onStore: storePuts(8)},
		{work: "rivals: put, 1 client", onStore: storePuts(1)},
		{work: fmt.Sprintf("rivals: a change reaches %d watchers", p.Watchers),
			onStore: notification, slow: true},
		{work: "rivals: no writes after the leader is killed", slow: true,
			onStore: storeFailover(rival.Member.Kill)},
		{work: "rivals: no writes after the leader goes silent", slow: true,
			onStore: func(ctx context.Context, s *store) (report.Sample, error) {
				if _, ok := s.members[0].(cairnMember); ok { // see steady
					time.Sleep(s.plan.Steady - s.plan.Settle)
				}
				return storeFailover(rival.Member.Pause)(ctx, s)
			}},
	}}
}

func rivalKey(n int) string { return "key-" + strconv.Itoa(n) }

// loop keeps clients of the leader busy with random keys.
func (s *store) loop(ctx context.Context, clients int,
	do func(ctx context.Context, c rival.Client, key string) error,
) (report.Sample, error) {
	cpu := func() (time.Duration, error) { return cpuOf(s.members) }
	return s.plan.loop(ctx, cpu, nil, clients, func(ctx context.Context, i int) (call, error) {
		c, err := s.members[0].Connect(ctx)
		r := newRand(i)
		return func(ctx context.Context) error {
			return do(ctx, c, rivalKey(r.IntN(s.plan.RivalKeys)))
		}, err
	})
}

func storePuts(clients int) storeMeasurement {
	return func(ctx context.Context, s *store) (report.Sample, error) {
		return s.loop(ctx, clients,
			func(ctx context.Context, c rival.Client, key string) error {
				// The values differ between rounds, because a store may skip an equal one.
				return c.Put(ctx, key, randomValue(valueSize, newRand(rand.Int())))
			})
	}
}

func storeGets(ctx context.Context, s *store) (report.Sample, error) {
	return s.loop(ctx, s.plan.Writers,
		func(ctx context.Context, c rival.Client, key string) error {
			value, err := c.Get(ctx, key)
			if err == nil && len(value) != valueSize {
				err = fmt.Errorf("measure: %d bytes in the answer to a get", len(value))
			}
			return err
		})
}

// notification measures the time from the start of a put until all watchers have its value. The
// changes do not overlap, because ZooKeeper and Consul would skip some.
func notification(ctx context.Context, s *store) (report.Sample, error) {
	const changes = 3
	var watchers sync.WaitGroup
	defer watchers.Wait()
	ctx, fail := context.WithCancelCause(ctx)
	defer fail(nil)
	writer, err := s.members[0].Connect(ctx)
	if err != nil {
		return nil, err
	}
	seen, r := make(chan []byte, 2*s.plan.Watchers), newRand(0)
	change := func(then func()) error {
		value := randomValue(valueSize, r)
		if err := writer.Put(ctx, "watched", value); err != nil {
			return err
		}
		then()
		for left := s.plan.Watchers; left > 0; {
			select {
			case got := <-seen:
				if bytes.Equal(got, value) {
					left--
				}
			case <-ctx.Done():
				return fmt.Errorf("measure: %d watchers lack a value: %w", left, context.Cause(ctx))
			}
		}
		return nil
	}
	err = change(func() {
		time.Sleep(s.plan.Warm / 5)                       // the followers get the key
		connecting := make(chan struct{}, s.plan.Writers) // all at once would run into timeouts
		for i := 0; i < s.plan.Watchers && ctx.Err() == nil; i++ {
			connecting <- struct{}{}
			connected := sync.OnceFunc(func() { <-connecting })
			watchers.Go(func() {
				defer connected()
				fail(watchInto(ctx, s.members[i%len(s.members)], seen, connected))
			})
		}
	})
	took := new(histogram)
	for n := 0; n < changes && err == nil; n++ {
		time.Sleep(s.plan.Warm / 2) // the watchers of Consul ask again
		begin := time.Now()
		err = change(func() {})
		took.add(time.Since(begin))
	}
	return report.Sample{report.P50: took.quantile(0.5)}, err
}

func watchInto(ctx context.Context, m rival.Member, seen chan<- []byte, connected func()) error {
	c, err := m.Connect(ctx)
	if err != nil {
		return err
	}
	return c.Watch(ctx, "watched", func(value []byte) {
		connected()
		select {
		case seen <- value:
		case <-ctx.Done():
		}
	})
}

// storeFailover is failover for any store.
func storeFailover(fail func(rival.Member) error) storeMeasurement {
	return func(ctx context.Context, s *store) (report.Sample, error) {
		ctx, cancel := context.WithTimeout(ctx, startLimit)
		defer cancel()
		leader, value := s.members[0], randomValue(valueSize, newRand(0))
		time.Sleep(s.plan.Settle)
		c, err := s.members[1].Connect(ctx)
		if err == nil {
			err = c.Put(ctx, "failover", value)
		}
		if err != nil {
			return nil, err
		}
		if !leader.Leads(ctx) {
			return nil, errors.New("measure: the leader has changed without a failure")
		}
		begin := time.Now()
		if err := fail(leader); err != nil {
			return nil, err
		}
		s.down = append(s.down, leader)
		time.Sleep(attemptEvery - time.Since(begin)) // a signal needs a moment
		end, err := firstSuccess(ctx, func(ctx context.Context) bool {
			return c.Put(ctx, "failover", value) == nil
		})
		return report.Sample{report.Time: end.Sub(begin).Seconds()}, errors.Join(err, leader.Kill())
	}
}
