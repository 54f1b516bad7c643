package main

import (
	"context"
	"fmt"
	"io"
	"os"
	"slices"

	"github.com/spf13/cobra"

	"github.com/cairn-kv/cairn"
	"github.com/cairn-kv/cairn/internal/config"
	"github.com/cairn-kv/cairn/internal/config/flags"
	"github.com/cairn-kv/cairn/internal/lifecycle"
	core "github.com/cairn-kv/cairn/internal/server"
)

const recoverUsage = `usage: cairn recover [--yes] [--overrule] [--config-file FILE | the flags of the member]

Recovers from the loss of a quorum. Run it on the machine of a surviving member, while that member runs.
The member removes all others, and serves again with its own data. Writes that it lacks are lost.
The command reads the member's file, flags or variables. Without --yes, it only says what it would do.
It refuses if another member or the archive has better data, or if a member runs and refuses the connection.
With --overrule, these reasons are only warnings.
`

// describeRecover is for completions and manuals. The command takes all flags of a member, in the
// syntax of etcd, so cobra does not parse them.
func describeRecover() *cobra.Command {
	c := describe("recover", "Recover from the loss of a quorum", recoverUsage)
	f := c.Flags()
	f.Bool("yes", false, "confirm that the data of the silent members are gone for good")
	f.Bool("overrule", false, "recover in spite of better data elsewhere, or members that may serve")
	f.String("config-file", "", "configuration file of the member")
	return c
}

// recoverQuorum runs the command recover.
func recoverQuorum(args []string, stdout, stderr io.Writer) int {
	if slices.Contains(args, "--help") || slices.Contains(args, "-h") {
		_, _ = fmt.Fprint(stdout, recoverUsage)
		return 0
	}
	consent := lifecycle.Consent{Yes: slices.Contains(args, "--yes"),
		Overrule: slices.Contains(args, "--overrule")}
	rest := slices.DeleteFunc(slices.Clone(args),
		func(a string) bool { return a == "--yes" || a == "--overrule" })
	opts, err := flags.Parse(rest, os.Environ(), stdout)
	if err != nil {
		_, _ = fmt.Fprintf(stderr, "cairn: %v\n%s", err, recoverUsage)
		return 2
	}
	err = core.Recover(context.Background(), &opts.Config, consent, stdout)
	if err != nil {
		_, _ = fmt.Fprintln(stderr, "cairn:", err)
		return 1
	}
	return 0
}

// withRecovery calls run, and again after each "cairn recover". The request is only in memory, so
// nothing stays armed for a later start.
func withRecovery(
	ctx context.Context, cfg cairn.Config, run func(context.Context, cairn.Config) int,
) int {
	for recovering := false; ; recovering = true {
		life, restart := context.WithCancel(ctx)
		(*config.Config)(&cfg).SetEnv(config.Env{Recover: restart, Recovering: recovering})
		code := run(life, cfg)
		requested := life.Err() != nil && ctx.Err() == nil
		restart()
		if !requested {
			return code
		}
	}
}
