package measure

import (
	"context"
	"sync"
	"sync/atomic"
	"time"

	"google.golang.org/grpc"

	"github.com/cairn-kv/cairn/bench/report"
)

const (
	probeEvery = 2 * time.Millisecond
	probeLimit = time.Minute
)

// prober sends small reads and writes, one of each at a time, and records the slowest ones.
type prober struct {
	failed atomic.Int64
	read   atomic.Pointer[histogram]
	write  atomic.Pointer[histogram]
	puts   []probedPut // one for each probeEvery at most; read them only after end

	conns conns
	stop  chan struct{}
	ended sync.WaitGroup
}

// probedPut is the time from the first attempt of a put to its success.
type probedPut struct {
	begin time.Time
	end   time.Time
}

func (s *subject) probe(ctx context.Context) (*prober, error) {
	cs, err := s.dial(ctx, 2)
	if err != nil {
		return nil, err
	}
	p := &prober{conns: cs, stop: make(chan struct{})}
	p.begin()
	r := newRand(1)
	put, get := newPutBody("probe"), rangeBody(key(loadPrefix, 0))
	p.ended.Go(func() {
		w := newRand(2)
		p.run(ctx, cs[0], methodPut, &p.write, func() []byte { return put.set(w.IntN(1000), w) })
	})
	p.ended.Go(func() {
		p.run(ctx, cs[1], methodRange, &p.read, func() []byte {
			appendKey(get[:2], loadPrefix, r.IntN(s.plan.Keys))
			return get
		})
	})
	return p, nil
}

// begin starts a new measurement.
func (p *prober) begin() {
	p.read.Store(new(histogram))
	p.write.Store(new(histogram))
	p.failed.Store(0)
}

func (p *prober) run(ctx context.Context, c grpc.ClientConnInterface, method string,
	into *atomic.Pointer[histogram], next func() []byte) {
	t := time.NewTicker(probeEvery)
	defer t.Stop()
	for {
		select {
		case <-p.stop:
			return
		case <-t.C:
		}
		one, cancel := context.WithTimeout(ctx, probeLimit)
		begin := time.Now()
		// The wait lasts until a call succeeds. Otherwise it would end at the server's timeout.
		for c.Invoke(one, method, next(), new(int), raw) != nil {
			p.failed.Add(1)
			if one.Err() != nil {
				break
			}
			<-t.C
		}
		// Also count the call if the measurement began after it, because it was running at that
		// time.
		into.Load().add(time.Since(begin))
		if method == methodPut {
			p.puts = append(p.puts, probedPut{begin, time.Now()})
		}
		cancel()
	}
}

// end waits for running calls, which count as well.
func (p *prober) end(s report.Sample) error {
	read, write := p.read.Load(), p.write.Load()
	close(p.stop)
	p.ended.Wait()
	s[report.MaxRead], s[report.MaxWrite] = read.max(), write.max()
	s[report.Failed] = float64(p.failed.Load())
	return p.conns.close()
}
