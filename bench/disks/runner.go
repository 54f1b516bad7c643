package main

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"sync"
	"time"

	"golang.org/x/sync/errgroup"

	"github.com/cairn-kv/cairn/bench/disklab"
	"github.com/cairn-kv/cairn/bench/report"
	"github.com/cairn-kv/cairn/compat/process"
	"github.com/cairn-kv/cairn/test/testtime"
)

// scene is one cluster of each server, and the rows that are measured on them.
type scene struct {
	clusterConfig
	rows       []row
	background bool // it needs so little processor time that it runs beside the other scenes
}

// row is one measurement.
type row struct {
	name    string
	model   disklab.Model
	length  time.Duration                         // as planned
	prepare func(*cluster, context.Context) error // runs on disks without limits; may be nil
	measure measurement
	inTurn  bool // it needs so much processor time that the servers must not run together
	targets []report.Target
	ofEtcd  []report.Target // targets that do not hold against another cairn
}

// measurement can return figures together with an error, if the work has not ended.
type measurement func(*cluster, context.Context) (report.Sample, error)

type runner struct {
	lab      *disklab.Lab
	programs []program // cairn is the first
	machine  report.Machine
}

// together calls f for all items at the same time.
func together[T any](items []T, f func(i int, item T) error) error {
	var calls sync.WaitGroup
	errs := make([]error, len(items))
	for i, item := range items {
		calls.Go(func() { errs[i] = f(i, item) })
	}
	calls.Wait()
	return errors.Join(errs...)
}

// playAll goes on after a failure, and returns all errors and missed targets.
func (r *runner) playAll(all []scene) (err error) {
	var background errgroup.Group
	for _, s := range all {
		if s.background {
			background.Go(func() error { return r.play(s) })
		} else {
			err = errors.Join(err, r.play(s))
		}
	}
	return errors.Join(err, background.Wait())
}

func (r *runner) play(s scene) (err error) {
	var clusters []*cluster
	for _, p := range r.programs {
		if !s.archive || p.Kind == process.Cairn {
			clusters = append(clusters, &cluster{clusterConfig: s.clusterConfig, lab: r.lab,
				program: p})
		}
	}
	for _, w := range s.rows {
		if failed := r.compare(w, clusters); failed != nil {
			err = errors.Join(err, fmt.Errorf("disks: %s: %w", w.name, failed))
		}
	}
	return errors.Join(err, together(clusters, func(_ int, c *cluster) error { return c.close() }))
}

// compare measures, prints and saves a row.
func (r *runner) compare(w row, clusters []*cluster) error {
	ctx, cancel := context.WithTimeout(context.Background(),
		2*(testtime.Patience+2*w.length+*upkeepLimit))
	defer cancel()
	err := together(clusters, func(_ int, c *cluster) error { return w.setUp(ctx, c) })
	if err != nil {
		fmt.Printf("%s\n  not measured: %v\n\n", w.name, err)
		return err
	}
	var results [2]report.DiskResult
	var sides errgroup.Group
	if w.inTurn {
		sides.SetLimit(1)
	}
	for i, c := range clusters {
		sides.Go(func() (err error) {
			results[i], err = w.runOn(ctx, c)
			return err
		})
	}
	err = sides.Wait()
	out := report.DiskRow{Name: w.name, Machine: r.machine, Seconds: w.length.Seconds(),
		Against: *against != "", Cairn: results[0], Other: results[1], Targets: w.targets}
	if !out.Against {
		out.Targets = slices.Concat(w.ofEtcd, w.targets)
	}
	fmt.Printf("%s\n\n", out)
	for _, t := range out.Targets {
		if out.Judge(t) == report.TargetMissed {
			err = errors.Join(err, fmt.Errorf("%s misses %s", t.Metric, t))
		}
	}
	if out.Cairn.Problem != "" {
		err = errors.Join(err, errors.New(out.Cairn.Problem))
	}
	return errors.Join(err, saveRows(*file, out))
}

// setUp starts a cluster unless it runs, and brings it to rest.
func (w row) setUp(ctx context.Context, c *cluster) (err error) {
	if len(c.members) == 0 {
		err = c.open(ctx)
	}
	if err == nil && w.prepare != nil {
		err = w.prepare(c, ctx)
	}
	if err == nil {
		err = c.settle(ctx)
	}
	if err != nil {
		return errors.Join(fmt.Errorf("%s: %w", c.program.name, err), c.close())
	}
	return nil
}

// runOn returns an error only if the lab fails. A failure of the server is a result.
func (w row) runOn(ctx context.Context, c *cluster) (report.DiskResult, error) {
	result := report.DiskResult{Program: c.program.name}
	err := c.setModel(w.model)
	if err == nil {
		result.Sample, err = w.measure(c, ctx)
	}
	if err := errors.Join(err, c.checkRunning()); err != nil {
		result.Problem = err.Error()
		return result, c.close() // unfinished work must not reach the next row
	}
	if err := c.setModel(disklab.Model{}); err != nil || !w.inTurn {
		return result, err
	}
	return result, c.settle(ctx) // before the other server gets the processors
}
