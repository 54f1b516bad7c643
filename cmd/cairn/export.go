package main

import (
	"errors"
	"fmt"
	"os/signal"
	"syscall"

	"github.com/spf13/cobra"

	"github.com/cairn-kv/cairn"
	"github.com/cairn-kv/cairn/internal/base/words"
)

const exportHelp = `Writes the data of a stopped member as the data directory of an etcd: the way back
from cairn to etcd. The etcd is then the same member of the same cluster. Stop all members, export
each of them, and start the etcds with the flags of the members. The member that was exported does
not start again.`

func exportCommand() *cobra.Command {
	cfg := cairn.DefaultConfig()
	var e cairn.Export
	c := &cobra.Command{
		Use:   "export --etcd-dir DIR",
		Short: "Write the data of a stopped member for an etcd",
		Long:  exportHelp,
		RunE:  func(c *cobra.Command, _ []string) error { return export(c, cfg, e) },
	}
	f := c.Flags()
	f.StringVar(&cfg.DataDir, "data-dir", "default.etcd", "data `directory` of the stopped member")
	f.StringVar(&cfg.WALDir, "wal-dir", "",
		"`directory` of its write-ahead log, if it is not inside the data directory")
	f.StringVar(&e.EtcdDir, "etcd-dir", "", "`directory` to write. It must be empty or missing")
	f.StringVar(&e.EtcdWALDir, "etcd-wal-dir", "",
		"`directory` for the etcd's log, if the member has a --wal-dir. It must be missing")
	f.StringVar(&e.Version, "for", "",
		"`version` of the etcd: 3.5, 3.6 or 3.7. Use the same for all members")
	f.BoolVar(&e.WithoutV2, "without-v2", false,
		"leave the keys of the v2 API behind. etcd 3.6 and later cannot have them")
	return withFlagsOnly(c)
}

func export(c *cobra.Command, cfg cairn.Config, e cairn.Export) error {
	if e.EtcdDir == "" {
		return newUsageError(c, errors.New("name the directory to write: --etcd-dir DIR"))
	}
	ctx, stop := signal.NotifyContext(c.Context(), syscall.SIGINT, syscall.SIGTERM)
	defer stop()
	done, err := cfg.ExportTo(ctx, e)
	if err != nil {
		return err
	}
	for _, note := range done.Notes {
		c.PrintErrln(note)
	}
	flags := "--data-dir " + words.LocalShell.Path(e.EtcdDir)
	if e.EtcdWALDir != "" {
		flags += " --wal-dir " + words.LocalShell.Path(e.EtcdWALDir)
	}
	_, err = fmt.Fprintf(c.OutOrStdout(), "Exported revision %d, number of keys: %d. "+
		"Start etcd %s with %s and the other flags of this member.\n"+
		"etcd does not compress, so its database has %s. Give it --quota-backend-bytes %d, "+
		"unless its quota is higher (2 GiB by default).\n",
		done.Revision, done.Keys, done.Version, flags, words.Size(done.Size), done.QuotaBytes)
	return err
}
