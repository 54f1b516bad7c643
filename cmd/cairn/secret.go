package main

import (
	"errors"
	"fmt"
	"io"
	"os"
	"slices"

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
	f, err := os.OpenFile(args[1], os.O_CREATE|os.O_EXCL|os.O_WRONLY, 0o600)
	if err == nil {
		_, err = fmt.Fprintln(f, clustersecret.New())
		err = errors.Join(err, f.Close())
	}
	if err != nil {
		fmt.Fprintln(stderr, "cairn:", err)
		return 1
	}
	return 0
}
