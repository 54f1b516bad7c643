package main

import (
	"context"
	"errors"
	"flag"
	"fmt"
	"io"
	"os/signal"
	"syscall"

	"github.com/cairn-kv/cairn"
	forpeople "github.com/cairn-kv/cairn/internal/base/words" // this package has a type words
)

const exportUsage = `usage: cairn export --etcd-dir DIR [flags]

Writes the data of a stopped member as the data directory of an etcd: the way back from cairn to etcd.
The etcd is then the same member of the same cluster. Stop all members, export each of them, and start
the etcds with the flags of the members. The member that was exported does not start again.

`

func exportFlags(cfg *cairn.Config, e *cairn.Export) *flag.FlagSet {
	fs := flag.NewFlagSet("cairn export", flag.ContinueOnError)
	fs.SetOutput(io.Discard)
	fs.StringVar(&cfg.DataDir, "data-dir", "default.etcd", "data `directory` of the stopped member")
	fs.StringVar(&cfg.WALDir, "wal-dir", "", "`directory` of its write-ahead log, if it is not inside the data directory")
	fs.StringVar(&e.EtcdDir, "etcd-dir", "", "`directory` to write. It must be empty or missing")
	fs.StringVar(&e.EtcdWALDir, "etcd-wal-dir", "", "`directory` for the etcd's log, if the member has a --wal-dir. It must be missing")
	fs.StringVar(&e.Version, "for", "", "`version` of the etcd: 3.5, 3.6 or 3.7. Use the same for all members")
	fs.BoolVar(&e.WithoutV2, "without-v2", false, "leave the keys of the v2 API behind. etcd 3.6 and later cannot have them")
	return fs
}

// export runs the command export. Exit codes: 0 if the directory is complete, 1 after an error, 2
// for wrong flags.
func export(args []string, stdout, stderr io.Writer) int {
	cfg := cairn.DefaultConfig()
	var e cairn.Export
	fs := exportFlags(&cfg, &e)
	err := fs.Parse(args)
	if errors.Is(err, flag.ErrHelp) {
		fmt.Fprint(stdout, exportUsage)
		fs.SetOutput(stdout)
		fs.PrintDefaults()
		return 0
	}
	if err == nil && fs.NArg() > 0 {
		err = fmt.Errorf("unexpected argument %q", fs.Arg(0))
	}
	if err == nil && e.EtcdDir == "" {
		err = errors.New("name the directory to write: --etcd-dir DIR")
	}
	if err != nil {
		fmt.Fprintf(stderr, "cairn export: %v\nRun 'cairn export --help' for the flags.\n", err)
		return 2
	}
	ctx, stop := signal.NotifyContext(context.Background(), syscall.SIGINT, syscall.SIGTERM)
	defer stop()
	done, err := cfg.ExportTo(ctx, e)
	if err != nil {
		fmt.Fprintln(stderr, err)
		return 1
	}
	for _, n := range done.Notes {
		fmt.Fprintln(stderr, n)
	}
	flags := "--data-dir " + forpeople.LocalShell.Path(e.EtcdDir)
	if e.EtcdWALDir != "" {
		flags += " --wal-dir " + forpeople.LocalShell.Path(e.EtcdWALDir)
	}
	fmt.Fprintf(stdout, "Exported revision %d, number of keys: %d. Start etcd %s with %s and the other "+
		"flags of this member.\n", done.Revision, done.Keys, done.Version, flags)
	fmt.Fprintf(stdout, "etcd does not compress, so its database has %s. Give it "+
		"--quota-backend-bytes %d, unless its quota is higher (2 GiB by default).\n",
		forpeople.Size(done.Size), done.QuotaBytes)
	return 0
}
