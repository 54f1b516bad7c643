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

// The changes between two compactions resemble five minutes of a Kubernetes cluster.
const (
	churnValueSize = 2000 // half of each value is random
	hotChanges     = 10   // of each hot key
	// deepShare is the number of cairn's deep checks for each compaction: one in 55 minutes.
	deepShare = 5.0 / 55
)

// churnScene measures a routine compaction: it removes few records of a store with many keys.
// cpu is the target for its processor time, as a ratio to that of etcd.
func churnScene(p *Plan, keys int, cpu float64) *scene {
	load := func(ctx context.Context, s *subject) error {
		err := s.loadValues(ctx, loadPrefix, keys, churnValueSize, churnValueSize/2,
			func(int) int64 { return 0 })
		if err != nil {
			return err
		}
		c, err := s.Dial()
		if err != nil {
			return err
		}
		return errors.Join(compactAll(ctx, c, true), c.Close())
	}
	return &scene{prepare: load, slow: true, rows: []row{{
		work: fmt.Sprintf("routine compaction after %d changes, with %d keys",
			(hotChanges+1)*p.HotKeys, keys),
		measure: func(ctx context.Context, s *subject) (report.Sample, error) {
			return routineCompactions(ctx, s, keys)
		},
		parts: p.Compactions,
		targets: targets{times(report.CPU, cpu),
			{Metric: report.Passes, Bound: report.AtMost, Value: 1}},
	}}}
}

// routineCompactions returns the mean of many compactions, because some of them start a merge. For
// cairn it adds the share of a deep check, which is a hash of all records.
func routineCompactions(ctx context.Context, s *subject, keys int) (report.Sample, error) {
	cs, err := s.dial(ctx, 1)
	if err != nil {
		return nil, err
	}
	defer func() { _ = cs.close() }()

	mean, maintenance := report.Sample{}, pb.NewMaintenanceClient(cs[0])
	add := func(share float64, work func() error) error {
		cost, err := s.costAtRest(ctx, maintenance, work)
		for metric, value := range cost {
			mean[metric] += share * value
		}
		return err
	}
	compact := func() error { return compactAll(ctx, cs[0], true) }
	for round := range s.plan.Compactions {
		err = s.putNumbered(ctx, churnedKeys(s.plan.HotKeys, keys, round), churnValueSize)
		if err == nil {
			err = add(1/float64(s.plan.Compactions), compact)
		}
		if err != nil {
			return nil, err
		}
	}

	if s.Program.Kind == process.Cairn {
		err = add(deepShare, func() error {
			_, err := maintenance.HashKV(ctx, &pb.HashKVRequest{})
			return err
		})
	}
	return mean, err
}

// churnedKeys has each hot key many times, and as many keys from the whole store once.
func churnedKeys(hot, keys, round int) (numbers []int) {
	for i := range hot * hotChanges {
		numbers = append(numbers, i%hot)
	}
	return append(numbers, newRand(round).Perm(keys)[:hot]...)
}

// putNumbered makes a single put for each number of a key. Half of each value is random.
func (s *subject) putNumbered(ctx context.Context, numbers []int, size int) error {
	c, err := s.Dial()
	if err != nil {
		return err
	}
	err = each(loaders, func(w int) error {
		kv, r, value := pb.NewKVClient(c), newRand(w), make([]byte, size)
		for i := w; i < len(numbers); i += loaders {
			fill(value[:size/2], r)
			_, err := kv.Put(ctx, &pb.PutRequest{Key: key(loadPrefix, numbers[i]), Value: value})
			if err != nil {
				return err
			}
		}
		return nil
	})
	return errors.Join(err, c.Close())
}

// costAtRest also counts what the server does after its response.
func (s *subject) costAtRest(
	ctx context.Context, maintenance pb.MaintenanceClient, work func() error,
) (report.Sample, error) {
	before, err := s.usageAtRest(ctx)
	if err != nil {
		return nil, err
	}
	status, err := maintenance.Status(ctx, &pb.StatusRequest{})
	if err != nil {
		return nil, err
	}

	began := time.Now()
	err = work()
	if err != nil {
		return nil, err
	}
	took := time.Since(began)

	after, err := s.usageAtRest(ctx)
	read := float64(after.read - before.read)
	return report.Sample{report.Time: took.Seconds(), report.ReadBytes: read,
		report.CPU:    (after.cpu - before.cpu).Seconds(),
		report.Passes: read / float64(status.DbSize)}, err
}

// usage is what a server has used since its start.
type usage struct {
	cpu  time.Duration
	read int64 // bytes
}

func (s *subject) usage() (u usage, err error) {
	u.read, err = s.BytesRead()
	if err != nil {
		return u, err
	}
	u.cpu, err = s.CPU()
	return u, err
}

// usageAtRest waits for a pause in which the server uses almost no processor time.
func (s *subject) usageAtRest(ctx context.Context) (usage, error) {
	const idleCPU = 20 * time.Millisecond // two ticks of the kernel's count
	ctx, cancel := context.WithTimeout(ctx, startLimit)
	defer cancel()
	before, err := s.usage()
	for err == nil && ctx.Err() == nil {
		time.Sleep(min(s.plan.Settle, 1500*time.Millisecond))
		now, err := s.usage()
		if err != nil || now.cpu-before.cpu <= idleCPU {
			return now, err
		}
		before = now
	}
	return before, fmt.Errorf("measure: the server does not come to rest: %w",
		errors.Join(err, ctx.Err()))
}
