// Package service runs one instance of "cairn run": its program, its health checks, and its calls
// to the cluster. It decides nothing: it tells a rollout.Instance what happens, and carries out the
// actions that it gets back.
package service

import (
	"context"
	"time"

	"github.com/cairn-kv/cairn/client"
	"github.com/cairn-kv/cairn/internal/programs/localcopy"
	"github.com/cairn-kv/cairn/internal/programs/rollout"
	"github.com/cairn-kv/cairn/internal/programs/source"
)

// Config describes an instance.
type Config struct {
	Program Program  // nil if it runs by itself
	Listing *Listing // nil if it belongs to no service

	Source  source.Source // without prefixes if it has no settings
	Follows bool          // it takes each change of them
	Copy    localcopy.File
	// ReadOnce reads the settings of an instance that takes no changes.
	ReadOnce func(context.Context, *client.Client) (source.Reading, error)

	// Refusal, if set, says why the program cannot start. Run only leaves a record of that.
	Refusal error

	// CheckPause is the time between two health checks: a second, unless a benchmark shortens it.
	CheckPause time.Duration

	// Connect makes a client that ends with ctx. It is called again after an outage.
	Connect func(ctx context.Context) (*client.Client, error)
	// Rejection, if set, tells after a failed contact whether the members refuse the connection.
	Rejection func(ctx context.Context) error
	// CallTimeout limits each call. ConnectTimeout is how long a program that can start without the
	// cluster waits for it.
	CallTimeout    time.Duration
	ConnectTimeout time.Duration

	// Say tells the user what happens. address is that of the Listing, as far as it is known.
	Say func(address, text string)
}

// Program runs until it ends, or until stop is closed. It may call ended before it returns, when it
// cannot serve any more. settings is nil if it has none.
type Program func(settings *rollout.Settings, stop <-chan struct{}, ended func()) Ending

// Ending says how a Program has ended.
type Ending struct {
	Failure string // such as "exit status 7"; empty for the exit code 0
	Killed  bool   // it has outlasted its time to stop
	// Crashed says that it has failed by itself, whatever stop came with it. A process manager
	// stops this process because the kernel has killed the program, or because it hangs.
	Crashed    bool
	NotStarted bool
}

// Listing describes an instance of a service. See registry.Entry.
type Listing struct {
	Name   string
	Layout string
	Addr   string
	Meta   []string // KEY=VALUE
	TTL    time.Duration
	// ShutdownDelay is the time that callers get to notice that the instance has left.
	ShutdownDelay time.Duration
	// Check returns the health check of the program at a HOST:PORT.
	Check func(address string) (Check, error)
}

// Run returns when the program has ended for good, or after the end of ctx and an orderly stop. An
// error says why no program has started.
func Run(ctx context.Context, cfg Config) error {
	d := newDriver(ctx, cfg)
	defer d.close()
	if err := d.open(ctx); err != nil {
		return err
	}

	touches := time.NewTicker(localcopy.TouchInterval)
	defer touches.Stop()
	wake := time.NewTimer(0)
	defer wake.Stop()
	for d.exit == nil {
		select {
		case <-d.stopAsked:
			d.step(rollout.Tick{})
		case <-wake.C:
			d.step(rollout.Tick{})
		case err := <-d.checks:
			d.step(rollout.Checked{Err: err})
		case do := <-d.inbox:
			do()
		case <-touches.C:
			d.copy.touch()
		}
		wake.Stop()
		if at := d.instance.WakeAt(); !at.IsZero() {
			wake.Reset(time.Until(at))
		}
	}

	if d.exit.Record != nil {
		d.records.end(*d.exit.Record)
	}
	return d.exit.Refusal
}
