package main

import (
	"bytes"
	"io"
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"testing"

	"github.com/spf13/cobra"
	"github.com/spf13/pflag"
	"github.com/stretchr/testify/require"

	"github.com/cairn-kv/cairn/internal/cli/frame/launch"
)

func TestEachCommandAndFlagIsCompletedAndInTheManual(t *testing.T) {
	dir := t.TempDir()
	require.Zero(t, runCommand([]string{"man", dir}, io.Discard, t.Output()))
	var check func(c *cobra.Command, page []byte)
	check = func(c *cobra.Command, page []byte) {
		if own, err := os.ReadFile(filepath.Join(dir, manName(c)+".1")); err == nil {
			page = own
		}
		require.Contains(t, string(page), roff(c.CommandPath()))
		line := "__completeNoDesc" + strings.TrimPrefix(c.CommandPath(), "cairn")
		_, offered, _ := tool(line + " --")
		c.LocalFlags().VisitAll(func(f *pflag.Flag) {
			if !f.Hidden {
				if !strings.Contains(offered, "--"+f.Name+"\n") { // required flags come first
					_, offered, _ = tool(line + " --" + f.Name[:1])
				}
				require.Contains(t, string(page), roff("--" + f.Name)[2:], line)
				require.Contains(t, offered, "--"+f.Name+"\n", line)
			}
		})
		for _, sub := range visibleCommands(c) {
			_, offered, _ := tool(line + " " + sub.Name()[:1])
			require.Contains(t, strings.Fields(offered), sub.Name(), line)
			check(sub, page)
		}
	}
	check(newCommandTree().root, nil)

	for line, want := range map[string]string{
		"pu": "put", "--endpoints x ge": "get", "--endpoints x get --pre": "--prefix",
		"member list --endp": "--endpoints", "get -w ta": "table", "--data-d": "--data-dir",
		"migrate c": "cluster", "restore --a": "--at", "ctl2 ls --rec": "--recursive",
		"help und": "undo",
	} {
		_, offered, _ := tool("__completeNoDesc " + line)
		require.Contains(t, strings.Fields(offered), want, line)
	}
}

func TestTheHelpNamesOnlyRealCommands(t *testing.T) {
	tree, texts := newCommandTree(), overviewText+helpText
	for _, m := range regexp.MustCompile(`(?m)^  cairn (\S+)`).FindAllStringSubmatch(texts, -1) {
		require.NotNil(t, tree.find(m[1]), m[1])
	}
	for _, line := range synonyms {
		c, rest, err := tree.root.Find(strings.Fields(line))
		require.NoError(t, err)
		require.NoError(t, c.ParseFlags(rest))
		require.False(t, c.HasSubCommands(), line)
	}
}

func TestFlagsBeforeTheCommand(t *testing.T) {
	for line, want := range map[string]string{
		"--endpoints x get k":        "get --endpoints x k",
		"--user get --hex put k v":   "put --user get --hex k v",
		"-w json member list":        "member -w json list",
		"--data-dir=d verify":        "verify --data-dir=d",
		"--no-sync ctl2 ls":          "ctl2 --no-sync ls",
		"--data-dir backup --nme m1": "",
		"--name m1 status":           "",
		"--name m1 start":            "",
	} {
		require.Equal(t, want, strings.Join(commandFirst(strings.Fields(line)), " "), line)
	}
}

func TestMistakesGetASuggestion(t *testing.T) {
	for line, want := range map[string]string{
		"cluster renw d":          `"cairn cluster renew"`,
		"archive stauts":          `"cairn archive status"`,
		"get k --prefx":           "--prefix",
		"status --endpoint x":     "--endpoints",
		"--data-dri d":            "--data-dir",
		"restore f --data-dri d":  "--data-dir",
		"verify --data-dri d":     "--data-dir",
		"lock l -- prog --prefx":  "",
		"get k --prefix --colour": "",
		"kube undo cm --all":      "",
	} {
		var out bytes.Buffer
		suggestCorrection(strings.Fields(line), &out)
		if want != "" {
			want = "Did you mean " + want + "?\n"
		}
		require.Equal(t, want, out.String(), line)
	}
	for _, word := range []string{"kv", "unit"} {
		require.Empty(t, launch.ClosestCommand(newCommandTree().root, word))
	}
}

// A command that commandGroups does not name would still run, but only after all others are built.
func TestACommandBuildsOnlyItsPartOfTheTree(t *testing.T) {
	all := newCommandTree()
	for _, c := range all.root.Commands() {
		part := treeWith(c.Name())
		own := part.find(c.Name())
		require.Equal(t, c.UsageString(), own.UsageString())
		require.Equal(t, all.runners[c] == nil, part.runners[own] == nil, c.Name())
		describesAll := c.Name() == "help" || c.Name() == "man"
		require.Equal(t, describesAll, part.find("man") != nil, c.Name())
	}
	for _, group := range commandGroups() {
		for _, name := range group.names {
			require.NotNil(t, all.find(name), name)
		}
	}
}

func TestHelpShowsASwitchByItsNameAlone(t *testing.T) {
	var check func(c *cobra.Command, path []string)
	check = func(c *cobra.Command, path []string) {
		var out bytes.Buffer
		args := append(slices.Clone(path[1:]), "--help")
		ctl := etcdctlProgram("cairn", args, nil)
		ctl.Stdout, ctl.Stderr = &out, &out
		switch tree := treeWith(path[0]); {
		case tree.runners[tree.find(path[0])] == nil:
			runCommand(append(path, "--help"), &out, &out)
		case path[0] == "utl":
			p := utl("cairn utl", args)
			p.Stdout = &out
			p.Run()
		case path[0] == "ctl" && c.Name() == "options":
			ctl.Args = path[1:]
			ctl.Run()
		case path[0] == "ctl":
			ctl.Run()
		default:
			return // the help of a short form is that of ctl. The others do not use pflag
		}
		require.NotEmpty(t, out.String(), path)
		require.NotRegexp(t, `\[=true|default false`, out.String(), path)
		for _, sub := range c.Commands() {
			check(sub, append(slices.Clone(path), sub.Name()))
		}
	}
	for _, c := range newCommandTree().root.Commands() {
		check(c, []string{c.Name()})
	}
}
