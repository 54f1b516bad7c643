// Package runcmd is "cairn run": it starts a program with the keys below some prefixes as its
// variables, and lists it as an instance of a service. It uses only the public API.
package runcmd

import (
	"context"
	"errors"
	"fmt"
	"slices"

	"github.com/spf13/cobra"

	"github.com/cairn-kv/cairn/client"
	"github.com/cairn-kv/cairn/internal/cli/app/supervise"
	"github.com/cairn-kv/cairn/internal/cli/frame"
	"github.com/cairn-kv/cairn/internal/programs/rollout"
)

// Command returns the command.
func Command(a *frame.Session) *cobra.Command {
	var o options
	cmd := &cobra.Command{
		Use: "run [--env PREFIX] [--files PREFIX=DIR] [--service NAME --addr ADDRESS] " +
			"[-- PROGRAM [ARGUMENT...]]",
		Short: "Starts a program with keys as its variables, and lists it as a service",
		Long: `Starts a program that knows nothing of cairn. It also works with etcd.

With --env, the keys below a prefix are its variables. Below app/, the key app/db/host
becomes DB_HOST. The program gets the input, and its exit code is that of this command.

With --files, the keys below a prefix are files in a folder, as with "cairn render".
With --identity, each value that is a file of age arrives decrypted.

With --service, callers find the program while it is healthy. At SIGTERM, it leaves the
list before it is stopped. Without a program, the command checks one that runs by itself.
SIGHUP, SIGUSR1 and SIGUSR2 reach the program.

With --watch, a change of the keys restarts the program. The instances of a service
restart in turns. If one fails before the change is stable, it goes back, and the rollout
halts. While the cluster is down, the program starts with the last stable settings.`,
		Example: `  cairn run --env shop/common --env shop/prod -- python3 server.py
  cairn run --service web --addr :8080 --health /healthz -- python3 server.py
  cairn run --service web --addr :8080 --env shop/prod --watch -- python3 server.py`,
		RunE: func(cmd *cobra.Command, args []string) error {
			o.program = args
			if err := o.check(cmd); err != nil {
				return frame.BadArgs("%w", err)
			}
			if len(args) > 0 {
				if _, err := supervise.Find(args[0]); err != nil {
					o.recordFailedStart(a, cmd, err)
					return frame.WithCode(supervise.NotStarted(err).Code, err)
				}
			}
			if err := o.identity.Load(); err != nil {
				o.recordFailedStart(a, cmd, err)
				return o.notStarted(err)
			}
			o.environ = supervise.HideCredentials(a.Environ)
			if o.service != "" || o.watch {
				return o.supervise(a, cmd)
			}
			return o.replaceProcess(a, cmd)
		},
	}
	o.addFlags(cmd.Flags())
	return cmd
}

// replaceProcess is for a program that needs nothing of cairn after its start.
func (o *options) replaceProcess(a *frame.Session, cmd *cobra.Command) error {
	cluster, err := a.Configure(cmd, frame.TextOnly)
	if err != nil {
		return o.notStarted(err)
	}
	var settings *rollout.Settings
	err = a.WithClient(cmd, cluster, func(ctx context.Context, c *client.Client) error {
		newest, err := o.readOnce(ctx, a, c)
		if err != nil {
			return err
		}
		settings = newest.Settings
		return settings.Refusal
	})
	if err == nil {
		err = o.writeFiles(a, settings)
	}
	if err != nil {
		return o.notStarted(withV2Hint(a, err, *cluster))
	}
	r := supervise.Replace(o.program, o.environOf(settings))
	return frame.WithCode(r.Code, errors.New(r.Failure))
}

// environWith returns all variables of the program.
func (o *options) environWith(settings []string) []string {
	return append(slices.Clone(o.environ), settings...)
}

func (o *options) notStarted(cause error) error {
	if len(o.program) == 0 {
		return fmt.Errorf("%s was not listed: %w", o.addr, cause)
	}
	return fmt.Errorf("%s was not started: %w", o.program[0], cause)
}
