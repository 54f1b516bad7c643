package main

import (
	"fmt"
	"io"
	"slices"

	"github.com/spf13/cobra"

	"github.com/cairn-kv/cairn/internal/cli/etcdctl"
)

// commands are the first words that cairn knows.
var commands = []string{
	"dev", "status", "top", "browse", "start", "ctl", "ctl2", "utl", "doctor", "backup", "restore",
	"export", "verify", "inspect", "secret", "gateway", "grpc-proxy", "migrate", "migrate-v2",
	"archive", "config", "completion", "version", "help",
	"undo", "history", "dump", "load", "cluster", "locks", "services",
}

// explainUnknown helps a person whose first word is neither a command nor a flag.
func explainUnknown(word string, out io.Writer) {
	fmt.Fprintf(out, "cairn: unknown command %q\n", word)
	names := &cobra.Command{SuggestionsMinimumDistance: 2}
	for _, n := range slices.Concat(ctlCommands(), commands) {
		names.AddCommand(&cobra.Command{Use: n, Run: func(*cobra.Command, []string) {}})
	}
	switch similar := names.SuggestionsFor(word); {
	case etcdctl.SuccessorOf(word) != "":
		fmt.Fprintf(out, "%q is a command of the v2 API: 'cairn ctl2 %[1]s'. "+
			"In v3 it is: cairn %s\n", word, etcdctl.SuccessorOf(word))
	case word == "run" || word == "server" || word == "serve":
		fmt.Fprintln(out, `"cairn" without a command starts a server.`)
	case len(similar) > 0:
		fmt.Fprintf(out, "Did you mean \"cairn %s\"?\n", similar[0])
	}
	fmt.Fprintln(out, `Run "cairn help" for all commands.`)
}
