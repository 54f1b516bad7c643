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
	o := &oldKeys{app: a}
	var at string
	cmd := &cobra.Command{
		Use:   "dump PREFIX",
		Short: "Writes the keys of a prefix to standard output",
		Long: `Writes the keys of a prefix to standard output, all from one revision. Each line is
a JSON object with key and value in base64. "cairn load" and the console read it.
Keys of the v2 API are left out.

With --at, it reads an earlier moment, as "cairn undo" does. With --archive it needs no
cluster. The variable ETCD_ARCHIVE counts only together with --at.`,
		Example: `  cairn dump app/ > app.jsonl
  cairn dump "" --rev 88122 | gzip > all.jsonl.gz
  cairn dump app/ --at 2h --archive s3://backups/prod > old.jsonl`,
		RunE: func(cmd *cobra.Command, args []string) error {
			f := cmd.Flags()
			if err := o.take(f, args, `name one prefix, or "" for all keys`); err != nil {
				return err
			}
			switch {
			case o.at.Revision < 0:
				return etcdctl.BadArgs("--rev must not be negative")
			case f.Changed("at") && f.Changed("rev"):
				return etcdctl.BadArgs("give --at or --rev, not both")
			case f.Changed("at"):
				if err := o.parseAt(at); err != nil {
					return err
				}
			case !f.Changed("archive"):
				o.archive.URL = ""
			}
			cfg, err := a.Configure(cmd, etcdctl.TextOnly)
			if err != nil {
				return err
			}
			if o.archive.URL != "" && !namesCluster(cmd) {
				cfg = nil
			}
			return a.withClient(cmd, cfg, o.dump)
		},
	}
	cmd.Flags().Int64Var(&o.at.Revision, "rev", 0, "revision to read (default: the current one)")
	cmd.Flags().StringVar(&at, "at", "", atHelp)
	o.addFlags(cmd.Flags())
	o.archive.Add(cmd.Flags())
	return cmd
}

func (o *oldKeys) dump(ctx context.Context, c *client.Client) error {
	a := o.app
	out := &dumpWriter{out: bufio.NewWriterSize(a.Stdout, 64<<10)}
	progress, onScreen := a.newProgress("reading: %s keys"), terminal.Is(a.Stdout)
	defer progress.clear()
	var leased int64
	for kv, err := range o.stream(ctx, c) {
		if err != nil && out.keys == 0 {
			return err
		}
		if err != nil {
			out.abort()
			return fmt.Errorf("%w\nThe dump is incomplete. Run the command again", err)
		}
		if err := out.add(kv.Key, kv.Value, kv.Lease); err != nil {
			return err
		}
		if !onScreen {
			progress.set(out.keys)
		}
		if kv.Lease != 0 {
			leased++
		}
	}
	if err := out.finish(); err != nil {
		return err
	}
	progress.clear()
	a.note("Dumped %s of revision %d.", counted(out.keys, "key"), o.revision)
	if o.prefix == "" {
		a.note("A dump has no keys of the v2 API. `cairn backup` saves them, too.")
	}
	a.noteLeases(leased)
	return nil
}

func (a *app) noteLeases(keys int64) {
	if keys > 0 {
		a.note("%s had a lease. A loaded key has none, and does not expire. "+
			"`cairn load --skip-leased` leaves such keys out.", counted(keys, "key"))
	}
}

type loadOptions struct {
	overwrite  bool
	skipLeased bool
	partial    bool
	encoding   string // empty if the user has not named it
}

func (a *app) loadCommand() *cobra.Command {
	var o loadOptions
	cmd := &cobra.Command{
		Use:   "load FILE",
		Short: "Writes the keys of a file into the cluster",
		Long: `Writes the keys of a file into the cluster. The file comes from "cairn dump", from
the console's export, from "get -w json", or from "consul kv export". It may be
compressed with gzip, or joined from several files. The name - stands for
standard input.

The command checks the whole file before it writes. Keys that exist stay as they
are. A large load is not atomic, and can be run again.`,
		Example: `  cairn load app.jsonl
  cairn dump app/ --endpoints old:2379 | cairn load - --endpoints new:2379`,
		RunE: func(cmd *cobra.Command, args []string) error {
			if len(args) != 1 {
				return etcdctl.BadArgs("name one file, or - for standard input")
			}
			if o.encoding != "" && o.encoding != encodingBase64 && o.encoding != encodingText {
				return etcdctl.BadArgs("--encoding must be base64 or text")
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
					return a.load(ctx, c, name, in, o)
				})
		},
	}
	f := cmd.Flags()
	f.BoolVar(&o.overwrite, "overwrite", false, "also replace keys that exist")
	f.BoolVar(&o.skipLeased, "skip-leased", false, "leave out keys that had a lease, such as locks")
	f.BoolVar(&o.partial, "partial", false, "accept a dump without its last line")
	f.StringVar(&o.encoding, "encoding", "",
		"base64 or text, for all keys and values of a file that does not tell")
	return cmd
}

// noPassword keeps the question for a password from taking the first key of standard input.
type noPassword struct{}

func (noPassword) Read([]byte) (int, error) {
	return 0, errors.New("standard input has the keys: set ETCDCTL_PASSWORD")
}

func (a *app) load(
	ctx context.Context, c *client.Client, name string, in io.Reader, o loadOptions,
) error {
	p, err := a.newPlan(ctx, c, !o.overwrite)
	if err != nil {
		return err
	}
	defer p.close()
	progress := a.newProgress("checking: %s keys")
	file := &dumpReader{loadOptions: o, each: func(key, value []byte) error {
		progress.set(p.count)
		return cmp.Or(ctx.Err(), p.add(write{Key: string(key), Value: string(value)}))
	}}
	if o.overwrite {
		file.mayEmpty = func(key []byte) error { return checkNoValue(ctx, c, string(key)) }
	}
	err = file.read(in)
	progress.clear()
	if err != nil {
		return nothingWritten(fmt.Errorf("%s, %w", name, err))
	}
	if p.count == 0 && file.leased == 0 { // in a pipe, this is how a failed dump looks
		return fmt.Errorf("%s has no keys", name)
	}
	if o.overwrite && file.values == 0 {
		return nothingWritten(fmt.Errorf(
			`%s has no values, as after "get --keys-only": make it with "cairn dump"`, name))
	}
	done, err := p.run(ctx)
	if err != nil {
		return err
	}
	a.say("Loaded %s.", counted(done.written, "key"))
	if done.conflicts > 0 {
		a.say("Left alone: %s (--overwrite replaces them).", counted(done.conflicts, "existing key"))
	}
	a.noteLosses(file)
	return nil
}

// checkNoValue returns an error if an empty value would destroy the present value of a key.
func checkNoValue(ctx context.Context, c *client.Client, key string) error {
	resp, err := c.Do(ctx, client.OpGet(key))
	if err == nil && (len(resp.Get().Kvs) == 0 || len(resp.Get().Kvs[0].Value) == 0) {
		return nil
	}
	return errors.Join(fmt.Errorf(`the key %q has no value in the file, as after `+
		`"get --keys-only". Make the file with "cairn dump", or write "value":"" to empty the key`,
		key), err)
}

// noteLosses tells where the loaded keys may differ from those that the file was made of.
func (a *app) noteLosses(file *dumpReader) {
	if !file.skipLeased {
		a.noteLeases(file.leased)
	} else {
		a.say("Left out: %s with a lease.", counted(file.leased, "key"))
	}
	if n := file.unvalued.count; n > 0 {
		a.note(`Warning: the file has no value for %s, as after "get --keys-only".`, counted(n, "key"))
	}
	if text := file.doubts.typed; text != "" {
		a.note("Warning: %.40q looks like plain text. It was read as base64, like the rest.", text)
	}
	if file.flagged > 0 {
		a.note("%s had flags in Consul. A loaded key has none.", counted(file.flagged, "key"))
	}
	if file.unended < 0 {
		a.note("The file is only a part of a dump: its first line is missing.")
	}
	if file.more {
		a.note("The get that wrote this file had a --limit, and left keys out.")
	}
}
