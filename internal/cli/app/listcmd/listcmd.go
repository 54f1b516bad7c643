// Package listcmd has the commands that list keys, locks and services.
package listcmd

import (
	"github.com/spf13/cobra"

	"github.com/cairn-kv/cairn/internal/cli/frame"
)

// Commands returns locks, services and ls.
func Commands(s *frame.Session) []*cobra.Command {
	locks := groupCommand(s, "locks",
		"Lists locks and elections, with their holders and waiters in order", listLocks)
	services := groupCommand(s, "services", "Lists services and their instances", listServices)
	return []*cobra.Command{locks, withRollout(s, services), listCommand(s)}
}
