package main

import (
	"fmt"
	"io"
	"slices"

	"github.com/cairn-kv/cairn/internal/base/durable"
	"github.com/cairn-kv/cairn/internal/base/localpath"
	"github.com/cairn-kv/cairn/internal/peer/clustersecret"
)

const secretUsage = `usage: cairn secret new [FILE]

Creates a secret for the members of a cluster. It is written to FILE, which must not exist yet, or
printed if there is no FILE. Copy the file to all members, and start each of them with
--cluster-secret-file FILE. Then nobody without the secret can act as a member.
`

// secret runs the command secret.
func secret(args []string, stdout, stderr io.Writer) int {
	if slices.Contains(args, "--help") || slices.Contains(args, "-h") {
		fmt.Fprint(stdout, secretUsage)
		return 0
	}
	if len(args) == 0 || len(args) > 2 || args[0] != "new" {
		fmt.Fprint(stderr, secretUsage)
		return 2
	}
	if len(args) == 1 {
		fmt.Fprintln(stdout, clustersecret.New())
		return 0
	}
	err := localpath.Check("cairn secret new", args[1], localpath.CopyLater)
	if err == nil {
		err = durable.Create(args[1], fmt.Appendln(nil, clustersecret.New()))
	}
	if err != nil {
		fmt.Fprintln(stderr, "cairn:", err)
		return 1
	}
	return 0
}
