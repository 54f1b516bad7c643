package layout

import (
	"github.com/spf13/cobra"
	"github.com/spf13/pflag"
)

// plainSwitch hides the method by which pflag decides to print "[=true|false]" behind a name.
type plainSwitch struct{ pflag.Value }

// PlainSwitches makes the help of some flags show a switch by its name alone. It still takes a
// value.
func PlainSwitches(flags *pflag.FlagSet) {
	flags.VisitAll(func(f *pflag.Flag) {
		if f.Value.Type() == "bool" {
			f.Value = plainSwitch{f.Value}
		}
	})
}

// UsePlainSwitches is PlainSwitches for the help of a command, and of all commands below it.
func UsePlainSwitches(root *cobra.Command) {
	usual := root.UsageFunc()
	root.SetUsageFunc(func(c *cobra.Command) error {
		PlainSwitches(c.LocalFlags())
		PlainSwitches(c.InheritedFlags())
		return usual(c)
	})
}
