package main

import (
	"bufio"
	"encoding/json"
	"errors"
	"fmt"
	"io"

	"github.com/spf13/cobra"

	"github.com/cairn-kv/cairn/internal/datadir"
)

// inspector writes records, one per line.
type inspector struct {
	filter datadir.Filter
	format string
	out    *bufio.Writer
	header bool // was written
}

func inspectCommand() *cobra.Command {
	in := &inspector{}
	c := &cobra.Command{
		Use:   "inspect",
		Short: "Print the log, the database or a snapshot of a stopped member",
		Long: `Prints the records in the files of a member, one per line. It changes nothing.

  cairn inspect wal default.etcd --from 1000 --limit 20
  cairn inspect db default.etcd --prefix /app/
  cairn inspect snapshot backup.db -w json

Sizes are in bytes. Keys are quoted; in JSON they are base64, as etcdctl prints them.`,
	}
	f := c.PersistentFlags()
	f.Uint64Var(&in.filter.From, "from", 0, "first log index (wal) or revision (db, snapshot)")
	f.IntVar(&in.filter.Limit, "limit", 0, "largest number of records; 0 means no limit")
	f.StringVar(&in.filter.Prefix, "prefix", "", "only keys that begin with this text")
	f.StringVarP(&in.format, "write-out", "w", "simple", "simple or json (one object per line)")
	_ = c.RegisterFlagCompletionFunc("write-out",
		cobra.FixedCompletions([]string{"simple", "json"}, cobra.ShellCompDirectiveNoFileComp))
	c.AddCommand(
		in.command("wal PATH", "Print the write-ahead log",
			`Prints the records of the write-ahead log in the order in which they were written.

PATH is a data directory, or the directory of the log if it was given with --wal-dir.

TYPE      INDEX and TERM are those of
command   an entry: a request that changes something
member    an entry: a change of the members
state     the last committed entry, and the present term of the member
mark      an entry that the database contains: a start reads the log from here

An entry may come again with the same index and a higher term. It replaces the first
one and all entries behind it.`,
			func(path string) error { return datadir.InspectLog(path, in.filter, in.log) }),
		in.command("db PATH", "Print the keys in the database",
			`Prints the history of all keys in the database, ordered by revision.

PATH is the data directory of a stopped member, or a directory of a database in it.
The newest writes may be missing: a member writes them to the log first, and reads them
from there when it starts.`,
			func(path string) error { return datadir.InspectDatabase(path, in.filter, in.key) }),
		in.command("snapshot FILE", "Print the keys in a snapshot",
			`Prints the history of all keys in a database file, ordered by revision.

FILE was made with "cairn ctl snapshot save", or is the file member/snap/db of an etcd.`,
			func(path string) error { return datadir.InspectSnapshot(path, in.filter, in.key) }),
	)
	return c
}

// command makes a command with one argument, the path that read reads.
func (in *inspector) command(use, short, long string, read func(path string) error) *cobra.Command {
	return &cobra.Command{
		Use:   use,
		Short: short,
		Long:  long,
		Args:  cobra.ExactArgs(1),
		RunE: func(c *cobra.Command, args []string) error {
			return in.run(c.OutOrStdout(), args[0], read)
		},
	}
}

func (in *inspector) run(out io.Writer, path string, read func(path string) error) error {
	if in.format != "simple" && in.format != "json" {
		return fmt.Errorf("--write-out is simple or json, not %q", in.format)
	}
	if in.filter.Limit < 0 {
		return errors.New("--limit must not be negative")
	}
	in.out = bufio.NewWriter(out)
	err := read(path)
	if e := in.out.Flush(); err == nil {
		err = e
	}
	return err
}

// line writes one record.
func (in *inspector) line(record any, header, simple string) error {
	if in.format == "json" {
		return json.NewEncoder(in.out).Encode(record)
	}
	if !in.header {
		in.header = true
		fmt.Fprintln(in.out, header)
	}
	_, err := fmt.Fprintln(in.out, simple)
	return err
}

func (in *inspector) log(r *datadir.LogRecord) error {
	text := r.Detail
	if r.Command != "" {
		text = r.Command
		if len(r.Key) > 0 {
			text += fmt.Sprintf(" %q", r.Key)
		}
		if r.Detail != "" {
			text += ", " + r.Detail
		}
		if r.User != "" {
			text += fmt.Sprintf(", user %q", r.User)
		}
	}
	header := fmt.Sprintf("%10s %6s %8s  %-8s  %s", "INDEX", "TERM", "SIZE", "TYPE", "CONTENT")
	return in.line(r, header,
		fmt.Sprintf("%10d %6d %8d  %-8s  %s", r.Index, r.Term, r.Size, r.Type, text))
}

func (in *inspector) key(r *datadir.KeyRecord) error {
	lease := "-"
	if r.Lease != 0 {
		lease = fmt.Sprintf("%x", r.Lease)
	}
	size := fmt.Sprint(r.Size)
	if r.Deleted {
		size = "deleted"
	}
	revision := fmt.Sprintf("%d.%d", r.Revision, r.Sub)
	return in.line(r, fmt.Sprintf("%12s %16s %9s  %s", "REVISION", "LEASE", "SIZE", "KEY"),
		fmt.Sprintf("%12s %16s %9s  %q", revision, lease, size, r.Key))
}
