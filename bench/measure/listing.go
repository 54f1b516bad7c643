package measure

import (
	"context"
	"fmt"
	"net"
	"time"

	"github.com/cairn-kv/cairn/bench/report"
	"github.com/cairn-kv/cairn/client"
	"github.com/cairn-kv/cairn/internal/base/clock"
	"github.com/cairn-kv/cairn/internal/base/ports"
	"github.com/cairn-kv/cairn/test/process/launcher"
)

// listingStarts is the number of programs. They open their ports at different moments, so that one
// of them does it just after a check.
const listingStarts = 20

func listingScene() *scene {
	return &scene{standalone: true, rows: []row{{measure: archiveWork(longestListing).measure,
		work:    "run --service: from an open port until the instance is listed",
		targets: targets{{Metric: report.MaxDelay, Bound: report.AtMost, Value: 0.25}}}}}
}

func longestListing(ctx context.Context, a *site) (report.Sample, error) {
	s, err := a.start(ctx, 1)
	if err != nil {
		return nil, err
	}
	c, err := client.Connect(ctx, s.Addr)
	if err != nil {
		return nil, err
	}
	defer func() { _ = c.Close() }()
	var delays histogram
	err = each(listingStarts, func(i int) error {
		startTime := min(time.Second, a.plan.Settle) * time.Duration(800+271*i) / 1000
		delay, err := s.timeListing(ctx, c, fmt.Sprint("web", i), startTime)
		delays.add(delay)
		return err
	})
	return report.Sample{report.Mean: delays.mean(), report.MaxDelay: delays.max()}, err
}

// timeListing plays a program that opens its port after the given time.
func (s *subject) timeListing(ctx context.Context, c *client.Client, service string,
	startTime time.Duration) (time.Duration, error) {
	ctx, cancel := context.WithTimeout(ctx, startLimit)
	defer cancel()
	addr, err := ports.Addr()
	if err != nil {
		return 0, err
	}
	listed := c.Watch(ctx, service+"/"+addr)
	var run launcher.Server
	if err := run.Exec(s.Program.Path, "run", "--endpoints", s.Addr, "--service", service,
		"--addr", addr, "--", "sleep", "600"); err != nil {
		return 0, err
	}
	defer run.Kill()
	if err := clock.Sleep(ctx, startTime); err != nil {
		return 0, err
	}
	port, err := new(net.ListenConfig).Listen(ctx, "tcp", addr)
	if err != nil {
		return 0, err
	}
	defer func() { _ = port.Close() }()
	opened := time.Now()
	if response := <-listed; len(response.Events) == 0 {
		return 0, fmt.Errorf("measure: %s is not listed:\n%s", service, run.LogTail())
	}
	return time.Since(opened), nil
}
