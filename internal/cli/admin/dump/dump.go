// Package dump has the commands dump and load, and their files.
package dump

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"io"
	"os"

	"github.com/spf13/cobra"

	"github.com/cairn-kv/cairn/client"
	"github.com/cairn-kv/cairn/internal/base/terminal"
	"github.com/cairn-kv/cairn/internal/base/words"
	"github.com/cairn-kv/cairn/internal/bulk"
	"github.com/cairn-kv/cairn/internal/cli/admin/past"
	"github.com/cairn-kv/cairn/internal/cli/frame"
	"github.com/cairn-kv/cairn/internal/wire/changemark"
)

func Command(a *frame.Session) *cobra.Command {
	o := &past.OldKeys{Session: a}
	var at string
	cmd := &cobra.Command{
		Use:   "dump PREFIX",
		Short: "Writes the keys of a prefix to standard output",
		Long: `Writes the keys of a prefix to standard output, all from one revision. Each line is
a JSON object with key and value in base64. "cairn load" and the console read it.
Keys of the v2 API are left out.

With --at, it reads an earlier moment, as "cairn undo" does. With --archive or --backup
it needs no cluster. The variable ETCD_ARCHIVE counts only together with --at.`,
		Example: `  cairn dump app/ > app.jsonl
  cairn dump "" --rev 88122 | gzip > all.jsonl.gz
  cairn dump app/ --at 2h --archive s3://backups/prod > old.jsonl
  cairn dump app/ --backup snapshot.db > old.jsonl`,
		RunE: func(cmd *cobra.Command, args []string) (err error) {
			f := cmd.Flags()
			if err := o.Take(args, past.PrefixUsage()); err != nil {
				return err
			}
			o.BackupLine = o.LineWithBackup("dump", "")
			if o.Backup, err = past.BackupOf(f, &o.Archive); err != nil {
				return err
			}
			switch {
			case o.At.Revision < 0:
				return frame.BadArgs("--rev must not be negative")
			case f.Changed("at") && f.Changed("rev"):
				return frame.BadArgs("give --at or --rev, not both")
			case f.Changed("at"):
				if err := o.ParseAt(at); err != nil {
					return err
				}
			case !f.Changed("archive"):
				o.Archive.URL = ""
			}
			cfg, err := a.Configure(cmd, frame.TextOnly)
			if err != nil {
				return err
			}
			if o.Backup != nil || (o.Archive.URL != "" && !frame.NamesCluster(cmd)) {
				cfg = nil
			}
			return a.WithClient(cmd, cfg, func(ctx context.Context, c *client.Client) error {
				return dump(ctx, c, o)
			})
		},
	}
	cmd.Flags().Int64Var(&o.At.Revision, "rev", 0, "revision to read (default: the current one)")
	cmd.Flags().StringVar(&at, "at", "", past.AtHelp)
	o.AddFlags(cmd.Flags())
	o.Archive.Add(cmd.Flags())
	past.AddBackupFlag(cmd.Flags())
	past.SetKubeFlagsApart(cmd, "namespace")
	return cmd
}

func dump(ctx context.Context, c *client.Client, o *past.OldKeys) error {
	if o.Backup != nil {
		defer o.Backup.Close()
		if _, err := o.OpenBackup(ctx, nil); err != nil {
			return err
		}
	}
	a := o.Session
	out := &dumpWriter{out: a.Stdout}
	progress, onScreen := a.NewProgress("reading: %s keys"), terminal.Is(a.Stdout)
	defer progress.Clear()
	var leased int64
	for kv, err := range o.Stream(ctx, c) {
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
			progress.Set(out.keys)
		}
		if kv.Lease != 0 {
			leased++
		}
	}
	if err := out.finish(); err != nil {
		return err
	}
	progress.Clear()
	a.Note("Dumped %s of revision %d.", words.Counted(out.keys, "key"), o.Revision)
	if out.keys == 0 && o.Backup != nil {
		o.NoteNearest(ctx)
	}
	o.WarnOfOtherPrefixes(a, out.keys > 0)
	if o.Prefix == "" {
		a.Note("A dump has no keys of the v2 API. `cairn backup` saves them, too.")
	}
	if leased > 0 {
		a.Note("%s had a lease. `cairn load` leaves such keys out.", words.Counted(leased, "key"))
	}
	return nil
}

type loadOptions struct {
	overwrite  bool
	skipLeased bool
	partial    bool
	encoding   encodings
	// needsLeases is set if the user relies on --skip-leased, so the file must tell the leases.
	needsLeases bool
}

func LoadCommand(a *frame.Session) *cobra.Command {
	var o loadOptions
	var encodingFlag string
	cmd := &cobra.Command{
		Use:   "load FILE",
		Short: "Writes the keys of a file into the cluster",
		Long: `Writes the keys of a file into the cluster. The file comes from "cairn dump", from
the console's export, from "get -w json", or from "consul kv export". Or it is
flat, in plain text: {"KEY": "VALUE", ...}. It may be compressed with gzip, or
joined from several files. The name - stands for standard input. Any other list
of keys and values needs --encoding.

The command checks the whole file before it writes. Keys that exist stay as they
are, and keys that had a lease are left out. A large load is not atomic, and can
be run again.`,
		Example: `  cairn load app.jsonl
  cairn dump app/ --endpoints old:2379 | cairn load - --endpoints new:2379`,
		RunE: func(cmd *cobra.Command, args []string) (err error) {
			if len(args) != 1 {
				return frame.BadArgs("name one file, or - for standard input")
			}
			if o.encoding, err = parseEncodings(encodingFlag); err != nil {
				return frame.BadArgs("--encoding: %w", err)
			}
			o.needsLeases = o.skipLeased && cmd.Flags().Changed("skip-leased")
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
			return a.WithCluster(cmd, frame.TextOnly,
				func(ctx context.Context, c *client.Client) error {
					return load(ctx, a, c, name, in, o)
				})
		},
	}
	f := cmd.Flags()
	f.BoolVar(&o.overwrite, "overwrite", false,
		"also replace keys that exist; they keep their leases")
	f.BoolVar(&o.skipLeased, "skip-leased", true,
		"leave out keys that had a lease, such as locks; with =false they never expire")
	f.BoolVar(&o.partial, "partial", false,
		"the file is a part of a dump: accept it without its first and last line")
	f.StringVar(&encodingFlag, "encoding", "",
		"text or base64, for a file that does not tell; text,base64 names it for keys, then for "+
			"values. In a flat file, one word is for the values")
	return cmd
}

// noPassword keeps the question for a password from taking the first key of standard input.
type noPassword struct{}

func (noPassword) Read([]byte) (int, error) {
	return 0, errors.New("standard input has the keys: set ETCDCTL_PASSWORD")
}

func load(
	ctx context.Context, a *frame.Session, c *client.Client, name string, in io.Reader,
	o loadOptions,
) error {
	access, err := a.Access(ctx, c)
	if err != nil {
		return err
	}
	p := bulk.NewPlan(c, access, !o.overwrite)
	defer p.Close()
	a.ShowProgressOf(p)
	progress := a.NewProgress("checking: %s keys")
	file := &dumpReader{loadOptions: o, each: func(key, value []byte) error {
		progress.Set(p.Count)
		return cmp.Or(ctx.Err(), p.Add(bulk.Write{Key: string(key), Value: string(value)}))
	}}
	if o.overwrite {
		file.mayEmpty = func(key []byte) error { return checkNoValue(ctx, c, string(key)) }
	}
	err = file.read(in)
	progress.Clear()
	if err != nil {
		return bulk.NothingWritten(fmt.Errorf("%s, %w", name, err))
	}
	if p.Count == 0 && file.leased == 0 { // in a pipe, this is how a failed dump looks
		return fmt.Errorf("%s has no keys", name)
	}
	if o.overwrite && file.values == 0 {
		return bulk.NothingWritten(fmt.Errorf(
			`%s has no values, as after "get --keys-only": make it with "cairn dump"`, name))
	}
	done, err := p.Run(changemark.Begin(ctx, changemark.Load))
	if err != nil {
		return err
	}
	a.Say("Loaded %s.", words.Counted(done.Written, "key"))
	if done.Conflicts > 0 {
		a.Say("Left alone: %s (--overwrite replaces them).", words.Counted(done.Conflicts, "existing key"))
	}
	if done.KeptLeases > 0 {
		a.Note("%s had a lease in the cluster, and will still expire with it.",
			words.Counted(done.KeptLeases, "key"))
	}
	noteLosses(a, file)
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
func noteLosses(a *frame.Session, file *dumpReader) {
	if file.leased > 0 && file.skipLeased {
		a.Say("Left out: %s with a lease (--skip-leased=false loads them, and they never expire).",
			words.Counted(file.leased, "key"))
	} else if file.leased > 0 {
		a.Note("%s had a lease. A load copies no lease, so a new key does not expire.",
			words.Counted(file.leased, "key"))
	}
	if n := file.unvalued.count; n > 0 {
		a.Note(`Warning: the file has no value for %s, as after "get --keys-only".`, words.Counted(n, "key"))
	}
	if file.flagged > 0 {
		a.Note("%s had flags in Consul. A loaded key has none.", words.Counted(file.flagged, "key"))
	}
	if file.lacksEnd() {
		a.Note("Warning: the last line of the dump is missing. If no filter has removed it, the " +
			"file is cut short, and keys are missing. --partial turns this warning off.")
	}
	if file.unended < 0 {
		a.Note("The file is only a part of a dump: its first line is missing.")
	}
	if file.more {
		a.Note("The get that wrote this file had a --limit, and left keys out.")
	}
}
