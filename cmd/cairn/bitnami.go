package main

import (
	"os"
	"path/filepath"

	"github.com/spf13/cobra"
)

// keepBitnamiMemberCommand is for a job of the Helm chart, whose image has no shell.
//
// The pods of Bitnami's chart up to version 10 remove their member when they end, and the hook of
// a running pod cannot be changed. But that hook redirects the output of the removal to a file of
// the volume. With a directory in the place of that file, its shell does not run the removal.
func keepBitnamiMemberCommand() *cobra.Command {
	return &cobra.Command{
		Use:    "keep-bitnami-member VOLUME",
		Short:  "Keep a pod of Bitnami's chart from removing its member when it ends",
		Hidden: true,
		Args:   cobra.ExactArgs(1),
		RunE: func(_ *cobra.Command, args []string) error {
			log := filepath.Join(args[0], "member_removal.log")
			info, err := os.Lstat(log)
			if err == nil && info.IsDir() {
				return nil
			}
			err = os.Remove(log) // an earlier end of the pod may have left it
			if err != nil && !os.IsNotExist(err) {
				return err
			}
			return os.Mkdir(log, 0o750)
		},
	}
}
