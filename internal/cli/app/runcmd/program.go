package runcmd

import (
	"sync"
	"time"

	"github.com/cairn-kv/cairn/internal/cli/app/supervise"
	"github.com/cairn-kv/cairn/internal/cli/frame"
	"github.com/cairn-kv/cairn/internal/programs/rollout"
)

func (o *options) programOf(
	a *frame.Session, signals *supervise.Signals,
) func(*rollout.Settings, <-chan struct{}, func()) supervise.Result {
	var first sync.Once
	return func(s *rollout.Settings, stop <-chan struct{}, ended func()) supervise.Result {
		if s != nil {
			first.Do(func() { o.noteEmptyPrefixes(a, s) })
			if err := o.writeFiles(a, s); err != nil {
				return supervise.Result{Code: 1, Failure: o.notStarted(err).Error(),
					NotStarted: true}
			}
		}
		c := supervise.Command{Kind: supervise.Server, Args: o.program, Env: o.environOf(s),
			Stdin: a.Stdin, PassesInput: true, Stdout: a.Stdout, Stderr: a.Stderr, Signals: signals,
			Stop: stop, StopTimeout: o.stopTimeout, Ended: ended,
			// A service has to serve until it has left the list. And a script that ends its
			// children with "kill 0" must not turn a restart into a stop.
			Shielded: true}
		started := time.Now()
		result := c.Run()
		if o.watch { // a signal to all processes of a unit is no failure of the settings
			result = signals.Settle(result, started)
		}
		return result
	}
}
