package runcmd

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"math"
	"time"

	"github.com/spf13/cobra"

	"github.com/cairn-kv/cairn/client"
	"github.com/cairn-kv/cairn/internal/base/connstate"
	"github.com/cairn-kv/cairn/internal/base/tlsfiles"
	"github.com/cairn-kv/cairn/internal/cli/app/supervise"
	"github.com/cairn-kv/cairn/internal/cli/frame"
	"github.com/cairn-kv/cairn/internal/programs/localcopy"
	"github.com/cairn-kv/cairn/internal/programs/rollout"
	"github.com/cairn-kv/cairn/internal/programs/service"
	"github.com/cairn-kv/cairn/internal/programs/source"
	"github.com/cairn-kv/cairn/internal/wire/retry"
)

// supervise stays beside the program, to list it or to restart it.
func (o *options) supervise(a *frame.Session, cmd *cobra.Command) error {
	signals := supervise.TakeSignals(a, a.Signals)
	defer signals.Release()
	cluster, err := a.Configure(cmd, frame.TextOnly)
	if err != nil {
		return o.notStarted(err)
	}
	if o.watch {
		defer o.releaseFolders()
		if err := o.claimFolders(); err != nil {
			o.recordFailedStart(a, cmd, err)
			return o.notStarted(err)
		}
	}
	cfg := o.instance(a, *cluster)
	var result supervise.Result // of the last program
	if len(o.program) > 0 {
		program := o.programOf(a, signals)
		cfg.Program = func(s *rollout.Settings, stop <-chan struct{}, ended func()) service.Ending {
			result = program(s, stop, ended)
			return service.Ending{Failure: result.Failure, Killed: result.Killed,
				Crashed: result.Crashed, NotStarted: result.NotStarted}
		}
	} else {
		signals.TellReady("") // no program would tell systemd
	}

	err = a.WithClient(cmd, nil, func(ctx context.Context, _ *client.Client) error {
		return service.Run(ctx, cfg)
	})
	switch {
	case err != nil:
		return o.notStarted(withV2Hint(a, err, *cluster))
	case result.NotStarted:
		return frame.WithCode(result.Code, errors.New(result.Failure))
	case result.Code != 0:
		a.Note("%s run: %s has ended: %s", a.ProgramName(), o.program[0], result.Failure)
		return frame.ExitSilently(result.Code)
	}
	return nil
}

// recordFailedStart lets the report of a service show why an instance is missing.
func (o *options) recordFailedStart(a *frame.Session, cmd *cobra.Command, cause error) {
	if o.service == "" {
		return
	}
	cluster, err := a.Configure(cmd, frame.TextOnly)
	if err != nil {
		return // the user learns the first cause
	}
	cfg := o.instance(a, *cluster)
	cfg.Source, cfg.Follows, cfg.Refusal = source.Source{}, false, cause
	cfg.Say = func(string, string) {}
	_ = service.Run(cmd.Context(), cfg) // it returns the cause
}

func (o *options) instance(a *frame.Session, cluster client.Config) service.Config {
	cfg := service.Config{Source: o.sourceFor(a), Follows: o.watch, CallTimeout: a.Timeout(),
		ConnectTimeout: a.DialTimeout()}
	cfg.Connect = func(ctx context.Context) (*client.Client, error) {
		cluster.Context = ctx
		cluster.MaxCallSendMsgSize = cmp.Or(cluster.MaxCallSendMsgSize, math.MaxInt32)
		c, err := a.Connect(cluster)
		if err == nil {
			c.KV = a.Paced(c.KV)
		}
		return c, err
	}
	cfg.Rejection = func(ctx context.Context) error {
		return connstate.Rejection(ctx, cluster.Endpoints, cluster.TLS)
	}
	cfg.Say = func(_, text string) { a.Note("%s run: %s", a.ProgramName(), text) }
	if o.watch {
		owner := localcopy.Owner{Endpoints: cluster.Endpoints, User: userOf(cluster),
			Service: o.service}
		cfg.Copy = localcopy.Of(a.Env, owner, cfg.Source)
	} else {
		cfg.ReadOnce = func(ctx context.Context, c *client.Client) (source.Reading, error) {
			r, err := o.readOnce(ctx, a, c)
			if err != nil && r.Settings != nil && !retry.IsTransient(err) {
				r.Settings.Refusal, err = err, nil // so that the record has the loss
			}
			return r, err
		}
	}
	if o.service != "" {
		cfg.Listing = &service.Listing{Name: o.service, Layout: o.layout, Addr: o.addr,
			TTL: time.Duration(o.ttl) * time.Second, ShutdownDelay: o.shutdownDelay,
			Meta: o.meta, Check: o.healthCheck}
		cfg.Say = func(address, text string) {
			a.Note("%s run: %s at %s: %s", a.ProgramName(), o.service, address, text)
		}
	}
	return cfg
}

// userOf returns all that may name the user to the cluster. A renewed certificate keeps its name.
func userOf(cluster client.Config) string {
	name, _ := tlsfiles.ClientName(cluster.TLS) // Configure has read the certificate
	return fmt.Sprintf("%q %q %q", cluster.Username, name, cluster.Token)
}
