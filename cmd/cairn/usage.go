package main

import (
	"errors"
	"fmt"

	"github.com/spf13/cobra"
)

// usageError is a mistake in the command line. It has the exit code 2, so that a script can tell it
// from a failure.
type usageError struct{ error }

func newUsageError(c *cobra.Command, err error) error {
	return usageError{fmt.Errorf("%w\nRun '%s --help' for the flags", err, c.CommandPath())}
}

// withFlagsOnly makes each wrong flag of c, and each argument, a usageError.
func withFlagsOnly(c *cobra.Command) *cobra.Command {
	c.SetFlagErrorFunc(newUsageError)
	c.Args = func(c *cobra.Command, args []string) error {
		if len(args) > 0 {
			return newUsageError(c, fmt.Errorf("%q is no flag", args[0]))
		}
		return nil
	}
	return c
}

func exitCodeOf(err error) int {
	switch _, isUsage := errors.AsType[usageError](err); {
	case err == nil:
		return 0
	case isUsage:
		return 2
	default:
		return 1
	}
}

func (e usageError) Unwrap() error { return e.error }
