package main

import (
	"errors"
	"fmt"
	"io"

	"github.com/spf13/cobra"
	"github.com/spf13/pflag"
)

// suggestCorrection follows the error of a command, if a flag or a subcommand is misspelled.
func suggestCorrection(args []string, out io.Writer) {
	t := newCommandTree()
	c, rest, _ := t.root.Find(args)
	c.FParseErrWhitelist.UnknownFlags = false
	err := c.ParseFlags(rest)
	if err != nil {
		err = c.FlagErrorFunc()(c, err) // the command may have better advice
	}
	if unknown, ok := errors.AsType[*pflag.NotExistError](err); ok {
		var names []string
		c.Flags().VisitAll(func(f *pflag.Flag) {
			if !f.Hidden {
				names = append(names, f.Name)
			}
		})
		if name := closest(unknown.GetSpecifiedName(), names); name != "" {
			_, _ = fmt.Fprintf(out, "Did you mean --%s?\n", name)
		}
	} else if c.HasParent() && t.runners[t.find(args[0])] == nil { // a runner names its commands
		if name := closest(c.Flags().Arg(0), commandNames(c)); name != "" {
			_, _ = fmt.Fprintf(out, "Did you mean \"%s %s\"?\n", c.CommandPath(), name)
		}
	}
}

func commandNames(parent *cobra.Command) (names []string) {
	for _, c := range parent.Commands() {
		if !c.Hidden {
			names = append(names, c.Name())
		}
	}
	return names
}

// closest returns the name that a word begins or nearly spells, or "". A short word may have fewer
// mistakes: with two, it would be close to anything.
func closest(word string, names []string) string {
	all := &cobra.Command{}
	for _, name := range names {
		all.AddCommand(describe(name, "", ""))
	}
	for mistakes := 1; mistakes <= min(2, (len(word)-1)/2); mistakes++ {
		all.SuggestionsMinimumDistance = mistakes
		if similar := all.SuggestionsFor(word); len(similar) > 0 {
			return similar[0]
		}
	}
	return ""
}
