// Package etcdctl implements etcd's command line client for the v3 API, with the same commands,
// flags, output formats and exit codes. It uses only package client to talk to servers, and stores
// nothing. Package frame has what its commands share with all others.
package etcdctl

import (
	"fmt"
	"strings"

	"github.com/spf13/cobra"

	"github.com/cairn-kv/cairn/internal/cli/frame"
)

// The versions that the tool prints.
const (
	Version    = "3.7.5"
	APIVersion = "3.7"
)

// Program is one run of etcdctl.
type Program struct {
	frame.Program

	// V2 handles ETCDCTL_API=2. Without it, that value is an error.
	V2 frame.Tool
	// Extend adds commands that etcd does not have.
	Extend func(*frame.Session)
}

// Run executes the program and returns its exit code.
func (p *Program) Run() int {
	s := p.newSession()
	switch api := s.Env("ETCDCTL_API"); {
	case len(p.Short) > 0: // these commands are for v3 alone
	case api == "2" && p.V2 != nil:
		return p.V2(p.Args, p.Stdin, p.Stdout, p.Stderr)
	case api != "" && api != "3":
		_, _ = fmt.Fprintf(p.Stderr, "unsupported API version %s\n", api)
		return frame.ExitFailure
	}
	if len(p.Args) > 0 && strings.HasPrefix(p.Args[0], cobra.ShellCompRequestCmd) {
		showGlobalFlags(s.Root())
	}
	return s.Execute()
}
