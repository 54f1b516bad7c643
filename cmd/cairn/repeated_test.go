package main

import (
	"slices"
	"strings"
	"testing"

	"github.com/spf13/cobra"
	"github.com/spf13/pflag"
	"github.com/stretchr/testify/require"
)

func TestNoRepeatedFlagIsDroppedSilently(t *testing.T) {
	warning := func(args ...string) string {
		var out strings.Builder
		treeWith(args[0]).warnOfRepeatedFlags(args, &out)
		return out.String()
	}
	var visit func(c *cobra.Command, path []string)
	visit = func(c *cobra.Command, path []string) {
		c.LocalNonPersistentFlags().VisitAll(func(f *pflag.Flag) {
			_, isList := f.Value.(pflag.SliceValue)
			text := warning(append(slices.Clone(path), "--"+f.Name+"=1", "--"+f.Name+"=2")...)
			warns := strings.Contains(text, "--"+f.Name+" ")
			require.Equal(t, !isList, warns, "%v %s", path, f.Name)
		})
		for _, sub := range c.Commands() {
			visit(sub, append(slices.Clone(path), sub.Name()))
		}
	}
	for _, name := range []string{"undo", "history", "restore", "archive", "cluster", "export"} {
		visit(newCommandTree().find(name), []string{name})
	}
	require.Contains(t, warning("verify", "--data-dir", "a", "--data-dir=b"), "--data-dir")
	require.Contains(t, warning("status", "-w", "json", "--write-out", "simple"), "--write-out")
	require.NotContains(t, warning("dump", "--password=secret", "--password=b"), "secret")
	require.Empty(t, warning("dump", "--rev=1", "--rev=1", "--", "--rev=2"))
	require.Empty(t, warning("etcdctl", "get", "--rev=1", "--rev=2"))
	require.Empty(t, warning("migrate-v2", "--dir=a", "--dir=b"))
}
