package etcdctl

import (
	"regexp"
	"slices"
	"strings"
	"testing"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"
)

var (
	commandLine = regexp.MustCompile(`(?m)^  ([a-z-]+) +\S`)
	commandList = regexp.MustCompile(`(?m)[cC]ommands:?\n(  .*\n)+`)
	usageLine   = regexp.MustCompile(`Usage:\n +etcd.tl( [a-z-]+)*`)
	flagLine    = regexp.MustCompile(`(?m)^ +((?:-\w, )?--[\w-]+).*?( \(default [^()]*\))?$`)
)

// The help of etcd's tools says which commands exist. Each needs a row for all formats. cairn has
// its flags with their defaults, and takes its shortest abbreviation.
func TestEachCommandHasARow(t *testing.T) {
	t.Parallel()
	rows, dir, commands := readScript(t), t.TempDir(), 0
	help := func(bin, tool string, args ...string) string {
		return run(t, bin, dir, row{tool: tool, args: args})["stdout"]
	}
	var visit func(tool string, path, short []string)
	visit = func(tool string, path, short []string) {
		args := append(slices.Clone(short), "--help")
		want, got := help(theirs, tool, args...), help(ours, tool, args...)
		assert.Equal(t, usageLine.FindString(want), usageLine.FindString(got), "%s %s", tool, short)
		assert.Subset(t, flagsIn(got), flagsIn(want), "%s %s", tool, path)
		var names []string
		lists := strings.Join(commandList.FindAllString(want, -1), "")
		for _, m := range commandLine.FindAllStringSubmatch(lists, -1) {
			names = append(names, m[1])
		}
		for _, name := range names {
			visit(tool, append(path, name), append(short, abbreviate(name, names)))
		}
		if len(names) == 0 {
			commands++
			assert.True(t, slices.ContainsFunc(rows, func(r row) bool {
				return r.tool == tool && r.is("all") && !r.is("long") &&
					slices.Equal(path, r.args[:min(len(path), len(r.args))])
			}), "script.txt has no row: all %s %s", tool, strings.Join(path, " "))
		}
	}
	visit("ctl", nil, nil)
	visit("utl", nil, nil)
	require.Greater(t, commands, 55, "the form of the help has changed")

	options := help(theirs, "ctl", "options")
	require.Contains(t, options, "("+strings.Join(formats, ", ")+")")
	require.Contains(t, flagsIn(options), `-w, --write-out (default "simple")`)
	require.Subset(t, flagsIn(help(ours, "ctl", "options")), flagsIn(options))
}

func flagsIn(help string) []string {
	flags := []string{}
	for _, m := range flagLine.FindAllStringSubmatch(help, -1) {
		flags = append(flags, m[1]+m[2])
	}
	return flags
}

func abbreviate(name string, names []string) string {
	for n := 1; n < len(name); n++ {
		rival := func(s string) bool { return s != name && strings.HasPrefix(s, name[:n]) }
		if !slices.ContainsFunc(names, rival) {
			return name[:n]
		}
	}
	return name
}
