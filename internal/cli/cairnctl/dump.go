package cairnctl

import (
	"bufio"
	"cmp"
	"context"
	"errors"
	"fmt"
	"io"
	"os"

	"github.com/spf13/cobra"

	"github.com/cairn-kv/cairn/client"
	"github.com/cairn-kv/cairn/internal/base/terminal"
	"github.com/cairn-kv/cairn/internal/cli/etcdctl"
)

func (a *app) dumpCommand() *cobra.Command {
	var rev int64
	cmd := &cobra.Command{
		Use:   "dump PREFIX",
		Short: "Writes the keys of a prefix to standard output",
		Long: `Writes the keys of a prefix to standard output, all from one revision. Each line is
a JSON object with key and value in base64. "cairn load" and the console read it.`,
		Example: `  cairn dump app/ > app.jsonl
  cairn dump "" --rev 88122 | gzip > all.jsonl.gz`,
		RunE: func(cmd *cobra.Command, args []string) error {
			if len(args) != 1 {
				return etcdctl.BadArgs(`name one prefix, or "" for all keys`)
			}
			if rev < 0 {
				return etcdctl.BadArgs("--rev must not be negative")
			}
			return a.withCluster(cmd, etcdctl.TextOnly,
				func(ctx context.Context, c *client.Client) error {
					return a.dump(ctx, c, args[0], rev)
				})
		},
	}
	cmd.Flags().Int64Var(&rev, "rev", 0, "revision to read (default: the current one)")
	return cmd
}

func (a *app) dump(ctx context.Context, c *client.Client, prefix string, rev int64) error {
	now, err := checkRead(ctx, c, prefix, rev, client.WithPrefix())
	if err != nil {
		return err
	}
	rev = cmp.Or(rev, now)
	out := bufio.NewWriterSize(a.Stdout, 64<<10)
	progress, onScreen := a.newProgress("reading: %s keys"), terminal.Is(a.Stdout)
	defer progress.clear()
	var keys, leased int64
	for kv, err := range c.Prefix(ctx, prefix, client.WithRev(rev)) {
		if err != nil {
			_, _ = out.WriteString(incompleteDump)
			_ = out.Flush()
			return fmt.Errorf("%w\nThe dump is incomplete. Run the command again", err)
		}
		if _, err := out.Write(appendRecord(out.AvailableBuffer(), kv.Key, kv.Value)); err != nil {
			return err
		}
		if keys++; !onScreen {
			progress.set(keys)
		}
		if kv.Lease != 0 {
			leased++
		}
	}
	if err := out.Flush(); err != nil {
		return err
	}
	progress.clear()
	a.note("Dumped %s of revision %d.", counted(keys, "key"), rev)
	a.noteLeases(leased)
	return nil
}

func (a *app) noteLeases(keys int64) {
	if keys > 0 {
		a.note("%s had a lease. A loaded key has none, and does not expire.", counted(keys, "key"))
	}
}

func (a *app) loadCommand() *cobra.Command {
	var overwrite bool
	cmd := &cobra.Command{
		Use:   "load FILE",
		Short: "Writes the keys of a file into the cluster",
		Long: `Writes the keys of a file into the cluster. The file comes from "cairn dump", from
the console's export, or from "get -w json". The name - stands for standard input.

The command checks the whole file before it writes. Keys that exist stay as they
are. A large load is not atomic, and can be run again.`,
		Example: `  cairn load app.jsonl
  cairn dump app/ --endpoints old:2379 | cairn load - --endpoints new:2379`,
		RunE: func(cmd *cobra.Command, args []string) error {
			if len(args) != 1 {
				return etcdctl.BadArgs("name one file, or - for standard input")
			}
			name, in := "standard input", a.Stdin
			if args[0] != "-" {
				f, err := os.Open(args[0])
				if err != nil {
					return err
				}
				defer func() { _ = f.Close() }()
				name, in = args[0], f
			} else {
				a.Stdin = noPassword{}
			}
			return a.withCluster(cmd, etcdctl.TextOnly,
				func(ctx context.Context, c *client.Client) error {
					return a.load(ctx, c, name, in, overwrite)
				})
		},
	}
	cmd.Flags().BoolVar(&overwrite, "overwrite", false, "also replace keys that exist")
	return cmd
}

// noPassword keeps the question for a password from taking the first key of standard input.
type noPassword struct{}

func (noPassword) Read([]byte) (int, error) {
	return 0, errors.New("standard input has the keys: set ETCDCTL_PASSWORD")
}

func (a *app) load(
	ctx context.Context, c *client.Client, name string, in io.Reader, overwrite bool,
) error {
	p, err := a.newPlan(ctx, c, !overwrite)
	if err != nil {
		return err
	}
	defer p.close()
	progress := a.newProgress("checking: %s keys")
	file, err := readDump(in, func(key, value []byte) error {
		progress.set(p.count)
		return cmp.Or(ctx.Err(), p.add(write{Key: string(key), Value: string(value)}))
	})
	progress.clear()
	if err != nil {
		return nothingWritten(fmt.Errorf("%s, %w", name, err))
	}
	if p.count == 0 { // in a pipe, this is how a failed dump looks
		return fmt.Errorf("%s has no keys", name)
	}
	if !file.values {
		const noValues = "%s has no values, as after \"get --keys-only\""
		if overwrite {
			return nothingWritten(fmt.Errorf(noValues+": make it with \"cairn dump\"", name))
		}
		a.note("Warning: "+noValues+".", name)
	}
	done, err := p.run(ctx)
	if err != nil {
		return err
	}
	a.say("Loaded %s.", counted(done.written, "key"))
	if done.conflicts > 0 {
		a.say("Left alone: %s (--overwrite replaces them).", counted(done.conflicts, "existing key"))
	}
	a.noteLeases(file.leased)
	if file.more {
		a.note("The get that wrote this file had a --limit, and left keys out.")
	}
	return nil
}
