package past

import (
	"fmt"

	"github.com/spf13/cobra"
	"github.com/spf13/pflag"

	"github.com/cairn-kv/cairn/internal/cli/frame/layout"
)

// SetKubeFlagsApart lists some flags at the end of the help, because most users have no Kubernetes.
// Completions and man pages still have them.
func SetKubeFlagsApart(cmd *cobra.Command, names ...string) {
	layout.UsePlainSwitches(cmd) // it does not inherit that, because it has a function of its own
	usual := cmd.UsageFunc()
	cmd.SetUsageFunc(func(c *cobra.Command) error {
		var apart pflag.FlagSet
		for _, name := range names {
			flag := c.Flags().Lookup(name)
			apart.AddFlag(new(*flag))
			flag.Hidden = true
			defer func() { flag.Hidden = false }()
		}
		if err := usual(c); err != nil {
			return err
		}
		layout.PlainSwitches(&apart)
		_, err := fmt.Fprint(c.OutOrStderr(), "\nFlags for Kubernetes:\n", apart.FlagUsages())
		return err
	})
}
