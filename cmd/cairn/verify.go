package main

import (
	"github.com/spf13/cobra"

	"github.com/cairn-kv/cairn/internal/datadir"
)

func verifyCommand() *cobra.Command {
	var dir datadir.Dir
	c := &cobra.Command{
		Use:   "verify",
		Short: "Check the data directory of a stopped member",
		RunE: func(c *cobra.Command, _ []string) error {
			return datadir.Verify(c.OutOrStdout(), dir)
		},
	}
	c.Flags().StringVar(&dir.Path, "data-dir", "default.etcd", "data directory of the member")
	c.Flags().StringVar(&dir.WALPath, "wal-dir", "",
		"directory of the write-ahead log. If not set: inside the data directory")
	return withFlagsOnly(c)
}
