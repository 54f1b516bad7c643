package flags

import (
	"fmt"
	"io"
	"slices"
	"strings"

	"github.com/cairn-kv/cairn/internal/config"
)

const helpHead = `Usage: cairn [flags]

Starts a server: the only one, or a member of a cluster. Other common commands:

  cairn put KEY VALUE    write a key
  cairn get KEY          read a key
  cairn status           show the members of a cluster
  cairn help             list all commands

Each flag is also an environment variable: --data-dir is ETCD_DATA_DIR. Set only one of the two.

  --config-file
        Read all options from this YAML file. Other flags and variables are then ignored.
`

// printHelp prints the options with an effect, and all others too if that is asked for.
func printHelp(out io.Writer, all bool) {
	c := config.Default()
	options := newTable(&c)
	fmt.Fprint(out, helpHead)
	group := ""
	for _, o := range withEffect(options, works) {
		if o.group != group {
			group = o.group
			fmt.Fprintf(out, "\n%s:\n", group)
		}
		def := ""
		if o.def != "" {
			def = fmt.Sprintf(" (default %q)", o.def)
		}
		fmt.Fprintf(out, "  --%s%s\n%s", o.name, def, wrap(strings.Fields(o.help), "        "))
	}
	if !all {
		fmt.Fprintln(out, "\n\"cairn help all\" also lists etcd's flags that have no effect here.")
		return
	}
	fmt.Fprintln(out, "\nFlags of etcd that are accepted and have no effect:")
	fmt.Fprint(out, wrap(names(withEffect(options, ignored)), "  "))
	fmt.Fprintln(out, "\nFormer names of flags, accepted with a warning:")
	for _, o := range withEffect(options, renamed) {
		fmt.Fprintf(out, "  --%s\n        Now --%s.\n", o.name, o.successor)
	}
	fmt.Fprintln(out, "\nFlags of the first versions of etcd, ignored with a warning:")
	fmt.Fprint(out, wrap(names(withEffect(options, historic)), "  "))
}

func withEffect(options []*option, e effect) []*option {
	return slices.DeleteFunc(slices.Clone(options), func(o *option) bool { return o.effect != e })
}

func names(options []*option) (out []string) {
	for _, o := range options {
		out = append(out, "--"+o.name)
	}
	return out
}

// wrap puts words into indented lines of at most 100 characters.
func wrap(words []string, indent string) string {
	var b strings.Builder
	line := indent
	for _, w := range words {
		if len(line)+len(w) > 100 && line != indent {
			b.WriteString(strings.TrimRight(line, " ") + "\n")
			line = indent
		}
		line += w + " "
	}
	return b.String() + strings.TrimRight(line, " ") + "\n"
}
