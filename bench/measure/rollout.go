package measure

import (
	"context"
	"errors"
	"fmt"
	"log/slog"
	"path/filepath"
	"sync/atomic"
	"time"

	"golang.org/x/sync/errgroup"

	"github.com/cairn-kv/cairn/bench/report"
	"github.com/cairn-kv/cairn/client"
	"github.com/cairn-kv/cairn/internal/base/clock"
	"github.com/cairn-kv/cairn/internal/programs/localcopy"
	"github.com/cairn-kv/cairn/internal/programs/overview"
	"github.com/cairn-kv/cairn/internal/programs/rollout"
	"github.com/cairn-kv/cairn/internal/programs/roster"
	"github.com/cairn-kv/cairn/internal/programs/service"
	"github.com/cairn-kv/cairn/internal/programs/source"
	"github.com/cairn-kv/cairn/internal/wire/follow"
)

const (
	// maxRolloutCalls is the bound for each instance, however many there are.
	maxRolloutCalls = 25
	// quickChecks let 500 instances restart in minutes. A check is no call to the cluster.
	quickChecks   = 50 * time.Millisecond
	provingChecks = 5
	fleetTTL      = 10 * time.Second
	// The time is measured with the checks and the --shutdown-delay that users get.
	largestTimedFleet = 300
	shutdownDelay     = 3 * time.Second
)

func rolloutScene(p *Plan) *scene {
	s := &scene{standalone: true}
	for _, n := range []int{p.Fleet / 10, p.Fleet} {
		add := func(work string, f fleetWork, calls float64) {
			s.rows = append(s.rows, row{work: fmt.Sprintf("rollout: "+work, n), once: true,
				measure: withFleet(fleet{size: n}, f).measure,
				targets: targets{never(report.Calls, calls)}})
		}
		add("a change reaches %d instances", changeFleet, float64(maxRolloutCalls*n))
		add("%d instances are idle", idleFleet, 0)
	}
	if p.Fleet < largestTimedFleet { // each of these rows takes a minute
		return s
	}
	for _, n := range []int{3, 10, 30, largestTimedFleet} {
		seconds := 55.0
		if n == 3 {
			seconds = 32
		}
		s.rows = append(s.rows, row{work: fmt.Sprintf("rollout: the time for %d instances", n),
			once: true, measure: withFleet(fleet{size: n, atRealPace: true}, timeFleet).measure,
			targets: targets{never(report.Time, seconds)}})
	}
	return s
}

// fleet is a member, and instances of "cairn run --watch --service" in this process. Each has its
// own client. Their programs do nothing.
type fleet struct {
	*subject
	admin      *client.Client
	size       int
	atRealPace bool
	starts     *atomic.Int64
}

type fleetWork func(context.Context, *fleet) (report.Sample, error)

func withFleet(plan fleet, work fleetWork) archiveWork {
	return func(ctx context.Context, a *site) (_ report.Sample, err error) {
		f := &fleet{size: plan.size, atRealPace: plan.atRealPace, starts: new(atomic.Int64)}
		if f.subject, err = a.start(ctx, 1); err != nil {
			return nil, err
		}
		if f.admin, err = client.Connect(ctx, f.Addr); err != nil {
			return nil, err
		}
		defer func() { _ = f.admin.Close() }()
		if _, err := f.admin.Put(ctx, "fleet/color", "blue"); err != nil {
			return nil, err
		}

		running, stop := context.WithCancel(ctx)
		group, running := errgroup.WithContext(running)
		defer func() {
			stop()
			err = errors.Join(err, group.Wait())
		}()
		for i := range f.size {
			group.Go(func() error {
				return service.Run(running, f.instance(a.dir, i))
			})
			if err := f.awaitStarts(running, i+1); err != nil {
				return nil, err
			}
		}
		if err := f.awaitRollout(running); err != nil {
			return nil, err
		}
		time.Sleep(min(fleetTTL/2, 5*f.plan.Settle)) // until the streams of renewals are open
		return work(running, f)
	}
}

func (f *fleet) instance(dir string, i int) service.Config {
	color := func(s *rollout.Settings) (string, error) { return string(s.Keys[0][0].Value), nil }
	settings := source.Source{Prefixes: []string{"fleet/"}, Examine: color}
	var checks atomic.Int64 // of the present program
	check := func(ctx context.Context) error {
		// The others leave the cores to those that restart.
		if checks.Add(1) > provingChecks && !f.atRealPace {
			return clock.Sleep(ctx, time.Second)
		}
		return nil
	}
	healthy := func(string) (service.Check, error) { return check, nil }
	checkPause, delay := quickChecks, time.Duration(0)
	if f.atRealPace {
		checkPause, delay = 0, shutdownDelay
	}
	return service.Config{Source: settings, Follows: true, CheckPause: checkPause,
		CallTimeout: startLimit, ConnectTimeout: startLimit, Say: func(string, string) {},
		Copy: localcopy.File{Path: filepath.Join(dir, "copies", fmt.Sprint(i)), Source: settings},
		Listing: &service.Listing{Name: "web", Addr: fmt.Sprintf("web-%d:80", i), TTL: fleetTTL,
			Check: healthy, ShutdownDelay: delay},
		Connect: func(ctx context.Context) (*client.Client, error) {
			return client.New(client.Config{Endpoints: []string{f.Addr}, Context: ctx,
				Log: slog.New(slog.DiscardHandler)})
		},
		Program: func(_ *rollout.Settings, stop <-chan struct{}, _ func()) service.Ending {
			checks.Store(0)
			f.starts.Add(1)
			<-stop
			return service.Ending{}
		}}
}

func (f *fleet) awaitStarts(ctx context.Context, count int) error {
	for f.starts.Load() < int64(count) {
		if err := clock.Sleep(ctx, time.Millisecond); err != nil {
			return err
		}
	}
	return nil
}

// awaitRollout returns when all instances serve with the newest settings.
func (f *fleet) awaitRollout(ctx context.Context) error {
	newest, err := source.Source{Prefixes: []string{"fleet/"}}.Read(ctx, f.admin)
	if err != nil {
		return err
	}
	goal := overview.Goal{Newest: map[string]*roster.Stamp{"fleet/": newest.Settings.Stamp},
		Instances: f.size}
	view := overview.New()
	records := f.admin.Follower(follow.Config{
		Ranges: []follow.Range{follow.Prefix(roster.Prefix("web")), follow.Prefix("web/")}})
	for update, err := range records.Updates(ctx) {
		if err != nil {
			return err
		}
		view.Apply(update)
		goal.At = records.Position()
		for _, s := range view.At(time.Now()).Services {
			if p := s.Progress(goal); p.Reached || (p.Err != nil && p.Patience == 0) {
				return p.Err
			}
		}
	}
	return ctx.Err()
}

// callsOf counts the calls that the member gets during some work. A renewal is a message of an open
// stream, and so is the event of a watch.
func (f *fleet) callsOf(ctx context.Context, work func() error) (report.Sample, error) {
	const calls = "grpc_server_started_total"
	before, err := f.metricSums(ctx)
	if err != nil || before[calls] == 0 {
		return nil, errors.Join(err, errors.New("measure: the metrics count no call"))
	}
	if err := work(); err != nil {
		return nil, err
	}
	after, err := f.metricSums(ctx)
	return report.Sample{report.Calls: after[calls] - before[calls]}, err
}

func changeFleet(ctx context.Context, f *fleet) (report.Sample, error) {
	return f.callsOf(ctx, func() error {
		if _, err := f.admin.Put(ctx, "fleet/color", "green"); err != nil {
			return err
		}
		return f.awaitRollout(ctx)
	})
}

func timeFleet(ctx context.Context, f *fleet) (report.Sample, error) {
	began := time.Now()
	_, err := changeFleet(ctx, f)
	return report.Sample{report.Time: time.Since(began).Seconds()}, err
}

func idleFleet(ctx context.Context, f *fleet) (report.Sample, error) {
	return f.callsOf(ctx, func() error { return clock.Sleep(ctx, 3*f.plan.Idle) })
}
