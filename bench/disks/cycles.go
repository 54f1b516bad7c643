package main

import (
	"context"
	"errors"
	"fmt"
	"time"

	"golang.org/x/sync/errgroup"

	"github.com/cairn-kv/cairn/bench/report"
)

// compactEachCycle asks for a compaction at the end of each cycle, until ctx ends. Like an API
// server, it does not wait until the old values are gone.
func (c *cluster) compactEachCycle(ctx context.Context) (failed int) {
	end, _ := ctx.Deadline()
	for due := time.Now().Add(*cycle); due.Before(end); due = due.Add(*cycle) {
		if pause(ctx, time.Until(due)) && c.compactWith(ctx) != nil && time.Now().Before(end) {
			failed++
		}
	}
	return failed
}

// withCompactions runs a load, and counts a failed compaction as a failed call.
func (c *cluster) withCompactions(ctx context.Context, length time.Duration, streams ...stream) (
	report.Sample, error) {
	ctx, cancel := context.WithTimeout(ctx, length)
	defer cancel()
	var load errgroup.Group
	var sample report.Sample
	load.Go(func() (err error) {
		sample, err = c.runLoad(ctx, streams...)
		return err
	})
	failed := c.compactEachCycle(ctx)
	if err := load.Wait(); err != nil {
		return nil, err
	}
	sample[report.Failed] += float64(failed)
	return sample, nil
}

func flood(writers int) measurement {
	return func(c *cluster, ctx context.Context) (report.Sample, error) {
		return c.withCompactions(ctx, *floodLength, stream{call: c.put, callers: writers})
	}
}

func wearLength() time.Duration { return time.Duration(*cycles) * *cycle }

// wear counts the written bytes over whole cycles, each of which begins with a compaction. One
// cycle before them does not count, because members still write parts of the fill in it.
func wear(rate int) measurement {
	return func(c *cluster, ctx context.Context) (report.Sample, error) {
		puts := stream{call: c.put, rate: rate}
		_, err := c.runLoadFor(ctx, *cycle, puts)
		if err := errors.Join(err, c.syncDisks()); err != nil {
			return nil, err
		}
		return c.withTraffic(func() (report.Sample, error) {
			if err := c.compactWith(ctx); err != nil {
				return nil, fmt.Errorf("compact: %w", err)
			}
			sample, err := c.withCompactions(ctx, wearLength(), puts)
			return sample, errors.Join(err, c.syncDisks())
		})
	}
}
