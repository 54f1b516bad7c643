// Package runcmd is "cairn run": it starts a program with the keys below some prefixes as its
// variables. It uses only the public API.
package runcmd

import (
	"context"
	"fmt"
	"os"
	"os/exec"
	"slices"

	"github.com/spf13/cobra"

	"github.com/cairn-kv/cairn/client"
	"github.com/cairn-kv/cairn/internal/cli/command"
	"github.com/cairn-kv/cairn/internal/cli/etcdctl"
)

// Command returns the command.
func Command(a *command.App) *cobra.Command {
	var prefixes []string
	cmd := &cobra.Command{
		Use:   "run --env PREFIX -- PROGRAM [ARGUMENT...]",
		Short: "Starts a program with keys as its variables",
		Long: `Starts a program with the keys below a prefix as its variables. Below app/, the key
app/db/host becomes DB_HOST. The program gets the signals and the input, and its exit
code is that of this command. It also works with etcd.`,
		Example: `  cairn run --env shop/common --env shop/prod -- python3 server.py`,
		RunE: func(cmd *cobra.Command, args []string) error {
			switch {
			case len(args) == 0 || cmd.ArgsLenAtDash() != 0:
				return etcdctl.BadArgs("name the program behind --, as in: cairn run --env app -- env")
			case len(prefixes) == 0 || slices.Contains(prefixes, ""):
				return etcdctl.BadArgs("give a prefix to --env")
			}
			return run(a, cmd, prefixes, args)
		},
	}
	cmd.Flags().StringArrayVar(&prefixes, "env", nil, "make variables of the keys below this "+
		"`prefix`. Repeat it: a later prefix overrides an earlier one")
	return cmd
}

func run(a *command.App, cmd *cobra.Command, prefixes, args []string) error {
	program := exec.Command(args[0], args[1:]...)
	if program.Err != nil {
		return program.Err
	}

	var layers []layer
	err := a.WithCluster(cmd, etcdctl.TextOnly, func(ctx context.Context, c *client.Client) error {
		var err error
		layers, err = readLayers(ctx, c, prefixes)
		return err
	})
	if err != nil {
		return fmt.Errorf("%s was not started: %w", args[0], err)
	}
	variables, err := variablesOf(layers)
	if err != nil {
		return fmt.Errorf("%s was not started: %w", args[0], err)
	}

	program.Env = append(os.Environ(), variables...)
	return become(program)
}
