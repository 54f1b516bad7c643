package measure

import (
	"context"
	"errors"
	"fmt"
	"os"
	"slices"
	"time"

	"github.com/cairn-kv/cairn/bench/report"
	"github.com/cairn-kv/cairn/bench/rival"
	"github.com/cairn-kv/cairn/compat/process"
	"github.com/cairn-kv/cairn/internal/base/clock"
)

// longFailover is a time in seconds. A longer failover shows a timeout, and is not repeated.
const longFailover = 5

// store is a running cluster of cairn or of a rival.
type store struct {
	plan    *Plan
	members []rival.Member // after ready, the first one leads
	down    []rival.Member // ready starts them
}

// playRivals measures one store after the other. All rounds of a store use one cluster, because
// Java needs long to compile the code of ZooKeeper.
func (r *Run) playRivals(ctx context.Context, sc *scene) error {
	return errors.Join(
		r.onStore(ctx, sc, report.ZooKeeper, rival.ZooKeeper),
		r.onStore(ctx, sc, string(process.Cairn), r.cairnAsRival),
		r.onStore(ctx, sc, report.Consul, rival.Consul))
}

func (r *Run) onStore(ctx context.Context, sc *scene, name string,
	prepare func(context.Context, string) (rival.Cluster, error)) (err error) {
	dir := r.folder(process.Kind(name))
	c, err := prepare(ctx, dir)
	defer func() {
		if err != nil && len(c.Members) > 0 {
			err = fmt.Errorf("%s: %w\n%s", name, err, c.Members[0].LogTail())
		}
		for _, m := range c.Members {
			err = errors.Join(err, m.Kill())
		}
		err = errors.Join(err, os.RemoveAll(dir))
	}()
	if err != nil {
		return err
	}
	s := &store{plan: &r.Plan, members: c.Members, down: slices.Clone(c.Members)}
	if err := s.warmUp(ctx, name == report.ZooKeeper); err != nil {
		return err
	}
	for _, w := range sc.rows {
		samples, failed := r.storeRounds(ctx, w, s, name)
		if out := r.rowOf(w); failed != nil {
			err = errors.Join(err, fmt.Errorf("%s: %w", w.work, failed))
		} else if name == string(process.Cairn) {
			out.Cairn = samples
		} else {
			out.Rivals = append(out.Rivals,
				report.Rival{Name: name, Version: c.Version, Samples: samples})
		}
	}
	return err
}

func (r *Run) storeRounds(ctx context.Context, w row, s *store, name string) (
	samples []report.Sample, _ error) {
	for range r.Plan.rounds(w.slow) {
		begin := time.Now()
		sample, err := r.guarded(ctx, w, func(ctx context.Context) (report.Sample, error) {
			if err := s.ready(ctx); err != nil {
				return nil, err
			}
			return w.onStore(ctx, s)
		})
		if err != nil {
			return nil, err
		}
		r.Log("%-5s %s: %s (%.1f s)", name, w.work, sample, time.Since(begin).Seconds())
		if samples = append(samples, sample); samples[0][report.Time] > longFailover {
			break
		}
	}
	return samples, nil
}

// warmUp starts the cluster and makes the keys. For Java, it also does work that is not measured.
func (s *store) warmUp(ctx context.Context, java bool) error {
	ctx, cancel := context.WithTimeout(ctx, startLimit+s.plan.JavaWarm)
	defer cancel()
	if err := s.ready(ctx); err != nil {
		return err
	}
	value := randomValue(valueSize, newRand(0))
	err := each(s.plan.Writers, func(i int) error {
		c, err := s.members[0].Connect(ctx)
		for n := i; n < s.plan.RivalKeys && err == nil; n += s.plan.Writers {
			err = c.Put(ctx, rivalKey(n), value)
		}
		return err
	})
	puts := storePuts(s.plan.Writers)
	works := []storeMeasurement{notification, puts, storeGets, puts, puts, storeGets, puts, puts}
	for i, begin := 0, time.Now(); java && err == nil && time.Since(begin) < s.plan.JavaWarm; i++ {
		_, err = works[i%len(works)](ctx, s)
	}
	return err
}

// ready starts the members that are down. It waits until one leads, and each accepts a put.
func (s *store) ready(ctx context.Context) error {
	ctx, cancel := context.WithTimeout(ctx, startLimit)
	defer cancel()
	for ; len(s.down) > 0; s.down = s.down[1:] {
		if err := s.down[0].Spawn(); err != nil {
			return err
		}
	}
	refuses := func(m rival.Member) bool {
		ctx, cancel := context.WithTimeout(ctx, time.Second)
		defer cancel()
		c, err := m.Connect(ctx)
		return err != nil || c.Put(ctx, "ready", []byte("yes")) != nil
	}
	for {
		i := slices.IndexFunc(s.members, func(m rival.Member) bool { return m.Leads(ctx) })
		if i >= 0 && !slices.ContainsFunc(s.members, refuses) && s.members[i].Leads(ctx) {
			s.members[0], s.members[i] = s.members[i], s.members[0]
			return nil
		}
		if err := clock.Sleep(ctx, 100*time.Millisecond); err != nil {
			return fmt.Errorf("measure: the cluster does not serve: %w", err)
		}
	}
}
