package etcdctl

import (
	"cmp"
	"fmt"
	"strings"

	"github.com/spf13/cobra"
	"github.com/spf13/pflag"

	"github.com/cairn-kv/cairn/internal/base/words"
	"github.com/cairn-kv/cairn/internal/cli/app/lockcmd"
	"github.com/cairn-kv/cairn/internal/cli/frame"
	"github.com/cairn-kv/cairn/internal/cli/frame/layout"
	"github.com/cairn-kv/cairn/internal/cli/frame/unused"
)

// The groups of commands in the help text, in this order.
const (
	groupKV          = "kv"
	groupMaintenance = "maintenance"
	groupConcurrency = "concurrency"
	GroupAuth        = "auth" // for a command that another package adds
	groupUtility     = "utility"
)

// Users may shorten commands, and help lists them in the order of the source. cobra has both
// settings as global variables.
func init() {
	cobra.EnablePrefixMatching = true
	cobra.EnableCommandSorting = false
}

// newSession builds the tree of commands.
func (p *Program) newSession() *frame.Session {
	root := &cobra.Command{
		Use:           "etcdctl",
		Short:         "A simple command line client for etcd3.",
		SilenceErrors: true,
		SilenceUsage:  true,
		Args:          unknownCommand,
		RunE:          frame.ShowHelp,
	}
	a := frame.NewSession(&p.Program, root)
	layout.UsePlainSwitches(root)
	root.CompletionOptions.DisableDefaultCmd = true
	root.SetFlagErrorFunc(func(cmd *cobra.Command, err error) error {
		adaptHelp(a, cmd)
		return badFlag(cmd, err)
	})
	root.SetHelpFunc(func(cmd *cobra.Command, _ []string) {
		adaptHelp(a, cmd)
		fmt.Fprint(a.Stdout, a.AsCalled(helpText(cmd)))
	})
	root.AddGroup(
		&cobra.Group{ID: groupKV, Title: "Key-value commands:"},
		&cobra.Group{ID: groupMaintenance, Title: "Cluster maintenance commands:"},
		&cobra.Group{ID: groupConcurrency, Title: "Concurrency commands:"},
		&cobra.Group{ID: GroupAuth, Title: "Authentication commands:"},
		&cobra.Group{ID: groupUtility, Title: "Utility commands:"},
	)
	root.SetHelpCommandGroupID(groupUtility)
	for _, g := range []struct {
		id   string
		cmds []*cobra.Command
	}{
		{groupKV, []*cobra.Command{getCommand(a), putCommand(a), delCommand(a), txnCommand(a),
			compactionCommand(a), watchCommand(a), leaseCommand(a)}},
		{groupMaintenance, []*cobra.Command{alarmCommand(a), defragCommand(a),
			endpointCommand(a), moveLeaderCommand(a), memberCommand(a), snapshotCommand(a),
			downgradeCommand(a)}},
		{groupConcurrency, []*cobra.Command{lockcmd.Command(a), lockcmd.ElectCommand(a)}},
		{GroupAuth, []*cobra.Command{authCommand(a), userCommand(a), roleCommand(a)}},
		{groupUtility, []*cobra.Command{mirrorCommand(a), checkCommand(a), completionCommand(a),
			versionCommand(a), optionsCommand(a)}},
	} {
		for _, c := range g.cmds {
			c.GroupID = g.id
			root.AddCommand(c)
		}
	}
	if p.Extend != nil {
		p.Extend(a)
	}
	for _, c := range root.Commands() {
		c.GroupID = cmp.Or(c.GroupID, groupMaintenance)
	}
	for path, aliases := range abbreviations {
		if c, _, err := root.Find(strings.Fields(path)); err == nil {
			c.Aliases = append(c.Aliases, aliases...)
		}
	}
	for _, path := range withoutArguments {
		if c, rest, err := root.Find(strings.Fields(path)); err == nil && len(rest) == 0 {
			c.Args = unused.Args
		}
	}
	return a
}

// withoutArguments are the commands that accept arguments, and use none. All others refuse an
// argument too many.
var withoutArguments = []string{"check datascale", "check perf", "defrag", "doctor",
	"downgrade cancel", "endpoint hashkv", "endpoint health", "endpoint status", "lease list",
	"member list", "options", "version"}

// abbreviations work with etcd's tool. The commands that cairn adds would make them ambiguous.
var abbreviations = map[string][]string{
	"user": {"u"}, "downgrade": {"do"}, "member remove": {"r", "re"}, "snapshot save": {"s"},
}

// Describe returns the commands of Run, for completion and man pages. Do not execute them.
func (p *Program) Describe() *cobra.Command {
	root := p.newSession().Root()
	showGlobalFlags(root)
	return root
}

func showGlobalFlags(root *cobra.Command) {
	root.PersistentFlags().VisitAll(func(f *pflag.Flag) { f.Hidden = false })
}

// SuccessorOf returns the command of v3 that does the work of a command of the v2 API, or "".
func SuccessorOf(v2 string) string { return v2Commands[v2] }

// chooseV2 ends a line of advice with the command that selects the v2 API.
var chooseV2 = words.LocalShell.ExportInSentence(
	words.Variable{Name: "ETCDCTL_API", Value: "2"}) + "\n"

// v2Commands maps commands of the v2 API to those of v3. Many articles still use the old names.
var v2Commands = map[string]string{
	"set": "put KEY VALUE", "update": "txn", "mk": "txn",
	"mkdir": "put DIR/KEY VALUE", "setdir": "put DIR/KEY VALUE", "updatedir": "lease keep-alive ID",
	"ls": "get PREFIX --prefix --keys-only", "rm": "del KEY", "rmdir": "del PREFIX --prefix",
	"exec-watch": "watch KEY -- COMMAND", "cluster-health": "endpoint health --cluster",
	"backup": "snapshot save FILE",
}

// unknownCommand also names the successor of a command of the v2 API.
func unknownCommand(cmd *cobra.Command, args []string) error {
	if len(args) == 0 || v2Commands[args[0]] == "" {
		return frame.UnknownCommand(cmd, args)
	}
	return &frame.UsageError{
		Err: fmt.Errorf("unknown command %q for %q", args[0], cmd.CommandPath()),
		Text: fmt.Sprintf("%q is a command of the v2 API. In v3 it is: etcdctl %s\n"+
			"For v2, which has keys of its own, run: %s", args[0], v2Commands[args[0]], chooseV2),
	}
}
