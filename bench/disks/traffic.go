package main

import (
	"context"
	"errors"
	"math"
	"time"

	"github.com/cairn-kv/cairn/bench/disklab"
	"github.com/cairn-kv/cairn/bench/report"
)

// meanCounters returns the work of an average disk.
func meanCounters(members []member) (mean disklab.Counters, err error) {
	for _, m := range members {
		c, err := m.disk.Counters()
		if err != nil {
			return mean, err
		}
		mean.Operations += c.Operations / len(members)
		mean.Read += c.Read / len(members)
		mean.Written += c.Written / len(members)
	}
	return mean, nil
}

// withTraffic adds the rates of an average disk during work to its sample.
func (c *cluster) withTraffic(work func() (report.Sample, error)) (report.Sample, error) {
	members, began := c.members, time.Now() // a member that joins does not count
	before, err := meanCounters(members)
	if err != nil {
		return nil, err
	}
	sample, failed := work()
	after, err := meanCounters(members)
	if err != nil || sample == nil || c.fileSystem == disklab.SlowSyncs {
		return sample, errors.Join(failed, err)
	}
	rate := func(n int) float64 { return math.Round(float64(n) / time.Since(began).Seconds()) }
	sample[report.DiskWrites] = rate(after.Written - before.Written)
	sample[report.DiskReads] = rate(after.Read - before.Read)
	sample[report.DiskOps] = rate(after.Operations - before.Operations)
	return sample, failed
}

func (c *cluster) syncDisks() error { return c.each(func(m member) error { return m.disk.Sync() }) }

// settle waits for a second in which the members write almost nothing, so that a row does not pay
// for earlier work.
func (c *cluster) settle(ctx context.Context) error {
	const quietRate = 200e3 // in bytes a second; an idle API server causes less
	if err := c.syncDisks(); err != nil {
		return err
	}
	for ctx.Err() == nil {
		sample, err := c.withTraffic(func() (report.Sample, error) {
			pause(ctx, time.Second)
			return report.Sample{}, c.syncDisks()
		})
		if err != nil || sample[report.DiskWrites] < quietRate {
			return err
		}
	}
	return errors.New("the members keep writing without a load")
}
