// Package etcdutl implements etcd's tool for the files of stopped members, with the same commands,
// flags, output formats and exit codes. What it does to files is in package datadir. Only
// "cairn restore" of an archive uses the network, through package archivecmd. No command asks a
// cluster.
package etcdutl

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"time"

	"github.com/spf13/cobra"

	"github.com/cairn-kv/cairn/internal/cli/admin/archivecmd"
	"github.com/cairn-kv/cairn/internal/cli/etcd/etcdctl"
	"github.com/cairn-kv/cairn/internal/cli/frame/layout"
	"github.com/cairn-kv/cairn/internal/cli/frame/unused"
	"github.com/cairn-kv/cairn/internal/storage/engine/pebble"
	"github.com/cairn-kv/cairn/internal/storage/snapshot"
)

// Exit codes. An error without one exits with 1.
const (
	exitBadFormat = 4
	exitBadArgs   = 128
)

// exitError is an error with an exit code.
type exitError struct {
	code int
	error
}

func (e *exitError) Unwrap() error { return e.error }

// Program is one run of etcdutl.
type Program struct {
	// Name of the command in help texts; "etcdutl" if empty.
	Name string
	// Server is what a person types to start a server; "cairn" if empty.
	Server string
	Args   []string // without the program's name
	Stdout io.Writer
	Stderr io.Writer
}

// app is the state of one run.
type app struct {
	Program
	writeOut string
	timeout  time.Duration
	begun    bool // cobra has found nothing wrong with the command line
}

// Run executes the program and returns its exit code.
func (p Program) Run() int { return p.run((*app).rootCommand) }

// RunRestore executes "cairn restore", which is "snapshot restore" for people: it shows its
// progress, and prints the command that starts the member.
func (p Program) RunRestore() int {
	return p.run(func(a *app) *cobra.Command { return a.restoreCommand(true) })
}

func (p Program) run(command func(*app) *cobra.Command) int {
	a := &app{Program: p}
	c := command(a)
	unused.RefuseUnknownCommands(c)
	layout.UsePlainSwitches(c)
	c.SilenceErrors, c.SilenceUsage = true, true
	if a.Name != "" {
		c.Annotations = map[string]string{cobra.CommandDisplayNameAnnotation: a.Name}
	}
	c.SetArgs(a.Args)
	c.SetOut(a.Stdout)
	c.SetErr(a.Stderr)
	c, err := c.ExecuteC()
	if err == nil {
		return 0
	}
	fmt.Fprintln(a.Stderr, "Error:", err)
	if !a.begun {
		fmt.Fprint(a.Stderr, c.UsageString())
	}
	if exit, ok := errors.AsType[*exitError](err); ok {
		return exit.code
	}
	return 1
}

func (a *app) rootCommand() *cobra.Command {
	root := &cobra.Command{
		Use:   "etcdutl",
		Short: "Works on the files of stopped members",
	}
	f := root.PersistentFlags()
	f.StringVarP(&a.writeOut, "write-out", "w", "simple",
		"set the output format (fields, json, protobuf, simple, table)")
	f.DurationVar(&a.timeout, "timeout", 10*time.Second,
		"time to wait for a file that another process has locked; 0 waits without a limit")
	_ = root.RegisterFlagCompletionFunc("write-out",
		cobra.FixedCompletions(formats, cobra.ShellCompDirectiveNoFileComp))
	group := &cobra.Command{
		Use:   "snapshot <subcommand>",
		Short: "Checks and restores snapshots",
	}
	group.AddCommand(a.restoreCommand(false), a.statusCommand())
	root.AddCommand(a.defragCommand(), group, a.hashCommand(), a.migrateCommand(),
		&cobra.Command{
			Use:   "version",
			Short: "Prints the version of etcdutl",
			Args:  unused.Args,
			Run: func(*cobra.Command, []string) {
				fmt.Fprintf(a.Stdout, "etcdutl version: %s\nAPI version: %s\n", etcdctl.Version,
					etcdctl.APIVersion)
			},
		})
	return root
}

// do makes a function for cobra. The usage text follows only errors that cobra finds itself.
func (a *app) do(f func(*cobra.Command, []string) error) func(*cobra.Command, []string) error {
	return func(cmd *cobra.Command, args []string) error {
		a.begun = true
		return f(cmd, args)
	}
}

// logLine writes a line to stderr, as etcdutl does: time, level, message and fields.
func (a *app) logLine(message string, fields map[string]any) {
	b, err := json.Marshal(fields)
	if err != nil {
		panic(err) // they are texts and numbers
	}
	fmt.Fprintf(a.Stderr, "%s\tinfo\t%s\t%s\n", time.Now().UTC().Format(time.RFC3339), message, b)
}

// interruptible returns a context that ends with the first SIGINT or SIGTERM, for commands that
// then have something to clean up. The second signal ends the process, as it always does.
func interruptible(ctx context.Context) (context.Context, context.CancelFunc) {
	return archivecmd.Interruptible(ctx)
}

// retryAfter is the time between two attempts to lock a file.
const retryAfter = 100 * time.Millisecond

// locked calls f again while another process has locked the files, until the time is over.
func (a *app) locked(ctx context.Context, f func() error) error {
	if a.timeout > 0 {
		var cancel context.CancelFunc
		ctx, cancel = context.WithTimeout(ctx, a.timeout)
		defer cancel()
	}
	for {
		err := f()
		if !errors.Is(err, snapshot.ErrInUse) && !errors.Is(err, pebble.ErrLocked) {
			return err
		}
		select {
		case <-time.After(retryAfter):
		case <-ctx.Done():
			return fmt.Errorf("%w: stop the server first", err)
		}
	}
}
