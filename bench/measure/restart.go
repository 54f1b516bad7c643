package measure

import (
	"context"
	"errors"
	"fmt"
	"time"

	pb "go.etcd.io/etcd/api/v3/etcdserverpb"

	"github.com/cairn-kv/cairn/bench/report"
	"github.com/cairn-kv/cairn/compat/process"
)

// memory measures the resident memory after the server has finished its background work.
func memory(_ context.Context, s *subject) (report.Sample, error) {
	s.settle()
	m, err := s.Memory()
	return report.Sample{report.Memory: float64(m.Now)}, err
}

// memoryInUse measures the resident memory after a time with 10 puts and 10 gets a second. The puts
// have their own keys, because later rows need one revision of each key of the large store.
func memoryInUse(ctx context.Context, s *subject) (report.Sample, error) {
	const every = 100 * time.Millisecond
	cs, err := s.dial(ctx, 1)
	if err != nil {
		return nil, err
	}
	defer cs.close()
	put, r, tick := newPutBody("light"), newRand(0), time.Tick(every)
	for n := range int(s.plan.Light / every) {
		<-tick
		get := rangeBody(key(loadPrefix, r.IntN(s.plan.Keys)))
		err := errors.Join(cs[0].Invoke(ctx, methodPut, put.set(n, r), new(int), raw),
			cs[0].Invoke(ctx, methodRange, get, new(int), raw))
		if err != nil {
			return nil, err
		}
	}
	m, err := s.Memory()
	cached, cacheErr := cachedDatabase(s.DataDir())
	return report.Sample{report.Memory: float64(m.Now), report.PageCache: float64(cached)},
		errors.Join(err, cacheErr)
}

// restart kills the server, so that the end of its log is not yet in the database, and measures the
// time until it answers again.
func restart(ctx context.Context, s *subject) (report.Sample, error) {
	if err := s.load(ctx, "touched", s.plan.Touched); err != nil {
		return nil, err
	}
	s.settle()
	return killAndStart(ctx, s)
}

// restartUnderLoad is restart at a bad moment. Clients overwrite a tenth of the keys at full speed,
// ask for a compaction, and write on. The kill follows their last write.
func restartUnderLoad(ctx context.Context, s *subject) (report.Sample, error) {
	cs, err := s.dial(ctx, 1)
	if err != nil {
		return nil, err
	}
	defer cs.close()
	if err := s.loadSized(ctx, loadPrefix, s.plan.Keys/10, s.plan.ValueSize); err != nil {
		return nil, err
	}
	if err := compactAll(ctx, cs[0], false); err != nil {
		return nil, err
	}
	if err := s.loadSized(ctx, "touched", 10*s.plan.Touched, s.plan.ValueSize); err != nil {
		return nil, err
	}
	return killAndStart(ctx, s)
}

// loadCompacted loads the large store, overwrites half of its keys, and compacts. The removed
// records then lie between the others.
func loadCompacted(ctx context.Context, s *subject) error {
	if err := loadLarge(ctx, s); err != nil {
		return err
	}
	if err := s.loadSized(ctx, loadPrefix, s.plan.Keys/2, s.plan.ValueSize); err != nil {
		return err
	}
	c, err := s.Dial()
	if err != nil {
		return err
	}
	return errors.Join(compactAll(ctx, c, true), c.Close())
}

func killAndStart(ctx context.Context, s *subject) (report.Sample, error) {
	if err := s.Kill(); err != nil {
		return nil, err
	}
	begin := time.Now()
	if err := s.start(ctx); err != nil {
		return nil, err
	}
	took := time.Since(begin)
	cpu, err := s.CPU()
	if err != nil {
		return nil, err
	}
	return report.Sample{report.Time: took.Seconds(), report.CPU: cpu.Seconds()},
		holds(ctx, s.Server, s.plan.Keys)
}

// holds checks the number of keys in the large store. The server may be a learner.
func holds(ctx context.Context, s *process.Server, keys int) error {
	c, err := s.Dial()
	if err != nil {
		return err
	}
	defer c.Close()
	from, to := under(loadPrefix)
	r, err := pb.NewKVClient(c).Range(ctx, &pb.RangeRequest{Key: from, RangeEnd: to,
		CountOnly: true, Serializable: true})
	if err == nil && r.Count != int64(keys) {
		err = fmt.Errorf("measure: %s has %d keys, not %d", s.Program.Kind, r.Count, keys)
	}
	return err
}

// afterRestart measures the memory of a server that has loaded its keys from disk.
func afterRestart(ctx context.Context, s *subject) (report.Sample, error) {
	if _, err := restart(ctx, s); err != nil {
		return nil, err
	}
	return memory(ctx, s)
}
