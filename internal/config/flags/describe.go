package flags

import "github.com/spf13/pflag"

// Describe returns the flags that Parse reads, for completion and man pages. Those without an
// effect, and former names, are hidden.
func Describe() *pflag.FlagSet {
	set := pflag.NewFlagSet("cairn", pflag.ContinueOnError)
	set.String("config-file", "", "Read all options from this `file`, and ignore flags and variables.")
	set.Bool("version", false, "Print the version.")
	for _, o := range newParser().options {
		if o.kind == kindBoolean {
			set.Bool(o.name, o.def == "true", o.help)
		} else {
			set.String(o.name, o.def, o.help)
		}
		set.Lookup(o.name).Hidden = o.effect != works
	}
	return set
}
