// Package apply has the command that brings a file or a folder into a prefix, in one revision. It
// uses only the public API, and must not put a value into a message without --values.
package apply

import (
	"bufio"
	"cmp"
	"context"
	"encoding/hex"
	"errors"
	"fmt"
	"strings"

	"github.com/spf13/cobra"

	"github.com/cairn-kv/cairn/client"
	"github.com/cairn-kv/cairn/internal/base/terminal"
	"github.com/cairn-kv/cairn/internal/base/words"
	"github.com/cairn-kv/cairn/internal/bulk"
	"github.com/cairn-kv/cairn/internal/cli/frame"
	"github.com/cairn-kv/cairn/internal/cli/frame/layout"
	"github.com/cairn-kv/cairn/internal/programs/declared"
	"github.com/cairn-kv/cairn/internal/programs/keylayout"
)

// exitDrift is no code of a failure, so a script can tell drift from an outage.
const exitDrift = 6

// apply is one run of the command.
type apply struct {
	*frame.Session
	sourceOptions
	prune     bool
	parts     bool
	values    bool
	exitCode  bool
	yes       bool
	previewed string

	flags      string // for a command that repeats this one
	connection string // the part of them that undo takes
	files      source
	gaps       []gap
	lists      lists
}

const longHelp = `Brings a file or a folder into a prefix. Without --yes it only shows the changes:
+ is created, ~ is changed, - is deleted. Only --values prints values.
! marks a key that somebody has changed since the last apply, if the history shows that.
All changes are one revision, or nothing is written. The last line is the undo.

Each file is one key, byte for byte: PREFIX, a slash, and its path in the folder.
Broken YAML, JSON or TOML needs --skip-check. A link out of the folder or its git
checkout is refused. .git is skipped. A new key from a hidden file, or with a private key,
needs the command that a preview prints. The path - is standard input, and needs --name.

With --expand, each setting in a file .yaml, .yml, .json, .toml, .env or .properties
is one key, such as db/host or servers/0. In a folder, the path of the file without
its ending comes first. Names and values stay as they are written, without their quotes:
db.host, 1.10, 0755, no. What readers do not agree on is refused, such as $HOME in .env.
null and an empty list give only an empty key, NAME/. Without --prune, only the last
items of a list are deleted, if it is shorter now.

A file of age is stored encrypted, without the ending .age. --expand refuses a file of
settings that is encrypted whole, and each file of sops: decrypt it into a pipe.

The command that a preview prints fails if the prefix has changed since, or if it
would write other keys. After a preview with --values, that also holds for the values.
Only settings are written or deleted: no key with a lease, and no key of a queue, a job
or a service.`

// Command returns "cairn apply".
func Command(app *frame.Session) *cobra.Command {
	a := &apply{Session: app}
	cmd := &cobra.Command{
		Use:   "apply PATH PREFIX",
		Short: "Brings a file or a folder into a prefix, in one revision",
		Long:  longHelp,
		Example: `  cairn apply config app/ --values
  cairn apply config app/ --prune --yes
  cairn apply settings.yaml app/ --expand --prune --exit-code
  sops -d secrets.yaml | cairn apply - app/ --name secrets.yaml --expand`,
		RunE: func(cmd *cobra.Command, args []string) error {
			if err := a.take(cmd, args); err != nil {
				return err
			}
			if err := a.readFiles(cmd.Context()); err != nil {
				return bulk.NothingWritten(err)
			}
			return a.WithCluster(cmd, frame.TextOnly, a.run)
		},
	}
	f := cmd.Flags()
	f.BoolVar(&a.expand, "expand", false, "make one key of each setting, not of each file")
	f.BoolVar(&a.skipCheck, "skip-check", false, "also store files whose syntax looks broken")
	f.StringVar(&a.stdinName, "name", "",
		"with the path -: the `name` of the file, which gives its key and its format")
	f.BoolVar(&a.prune, "prune", false, "also delete the keys that the files lack")
	f.BoolVar(&a.values, "values", false, "also print a diff of each value")
	f.BoolVar(&a.yes, "yes", false, "write the changes")
	f.BoolVar(&a.exitCode, "exit-code", false,
		fmt.Sprint("end a preview with exit code ", exitDrift, " if it has changes"))
	f.BoolVar(&a.parts, "parts", false,
		"write in several revisions if the change is too large for one request")
	f.StringVar(&a.previewed, frame.PreviewedFlag, "",
		"fail unless the changes are those of the preview that has printed this `ID`")
	return cmd
}

// take checks the command line.
func (a *apply) take(cmd *cobra.Command, args []string) error {
	_, err := hex.DecodeString(a.previewed)
	isPin := err == nil && len(a.previewed) == 2*pinHalf
	switch {
	case len(args) != 2 || args[0] == "":
		return frame.BadArgs("name a file or a folder, and a prefix")
	case args[0] == stdinPath && a.stdinName == "":
		return frame.BadArgs("give standard input the name of a file, as in: --name app.yaml")
	case args[0] != stdinPath && a.stdinName != "":
		return frame.BadArgs("--name is for standard input: give the path -, or leave it out")
	case strings.ContainsAny(a.stdinName, `/\`) || a.stdinName == "." || a.stdinName == "..":
		return frame.BadArgs("--name takes the name of a file: put its folder into the prefix")
	case args[0] == stdinPath && terminal.Is(a.Stdin):
		return frame.BadArgs("the path - reads a pipe: put the command that prints the file before it")
	case a.skipCheck && a.expand:
		return frame.BadArgs("--expand must understand each file: leave it out, or --skip-check")
	case a.exitCode && a.yes:
		return frame.BadArgs("--exit-code is for a preview: leave out --yes")
	case cmd.Flags().Changed(frame.PreviewedFlag) && !isPin:
		return frame.BadArgs("--%s takes the ID that a preview has printed", frame.PreviewedFlag)
	}
	a.path, a.prefix, a.stdin = args[0], args[1], a.Stdin
	if a.prefix != "" && !strings.HasSuffix(a.prefix, "/") {
		a.prefix += "/" // app must not reach app2/
	}
	a.flags = frame.RepeatedFlags(cmd, "yes", "exit-code")
	a.connection = frame.RepeatedFlags(cmd, "yes", "exit-code", "expand", "prune", "parts",
		"values", "skip-check", "name")
	a.command = func(arguments string) string {
		return a.ProgramName() + " apply " + arguments + a.connection
	}
	return nil
}

// usedInput answers the question for a password, after the file has come from standard input.
type usedInput struct{}

func (usedInput) Read([]byte) (int, error) {
	return 0, errors.New("standard input has the file: give the password in ETCDCTL_PASSWORD")
}

func (a *apply) readFiles(ctx context.Context) error {
	r, err := readSource(ctx, a.sourceOptions)
	if err != nil {
		return err
	}
	if a.path == stdinPath {
		a.Stdin = usedInput{}
	}
	a.files, a.gaps, a.lists = r.entries, r.gaps, r.lists
	switch {
	case len(a.files) == 0: // this is how a failed checkout looks
		return fmt.Errorf("%s gives no keys. Check the path", words.Shown(a.path))
	case a.prune && a.files.isBlank():
		return fmt.Errorf("%s has only empty values, so --prune deletes nothing. Check the path, "+
			"or delete the keys with `cairn del`", words.Shown(a.path))
	}
	return nil
}

func (a *apply) run(ctx context.Context, c *client.Client) error {
	p, err := a.showPlan(ctx, c)
	if err != nil {
		return bulk.NothingWritten(err)
	}
	if a.previewed != "" {
		if err := p.checkPin(a.previewed); err != nil {
			return bulk.NothingWritten(fmt.Errorf("%w. For a new preview: %s", err, a.line("")))
		}
	}
	switch {
	case len(p.change.Writes) == 0:
		return nil
	case !a.yes:
		return a.endPreview(p)
	}
	if doubt := a.doubtOfPrune(p); doubt != "" && a.previewed == "" {
		return fmt.Errorf("%s, so --prune needs a preview. Nothing was written. To do it: %s",
			doubt, a.pinnedLine(p, ""))
	}
	if p.inherited != "" && a.previewed == "" {
		return fmt.Errorf("%s. Nothing was written. To keep it: %s", doubtOfMove(p),
			a.pinnedLine(p, ""))
	}
	if len(p.secrets) > 0 && a.previewed == "" {
		return fmt.Errorf("a possible secret needs a preview: %s. Nothing was written. Move such "+
			"files out of the source, or check the list above. To do it: %s",
			strings.Join(p.secrets, "; "), a.pinnedLine(p, ""))
	}
	return a.write(ctx, c, p)
}

// doubtOfPrune says why the deletions of a plan look like an accident, or returns "".
func (a *apply) doubtOfPrune(p *plan) string {
	if p.counts[remove] > 0 && strings.Trim(a.prefix, "/") == "" {
		return fmt.Sprintf("the prefix %q may come from an empty variable", a.prefix)
	}
	if doubt := doubtOfTask(p); doubt != "" {
		return doubt
	}
	for _, g := range a.gaps {
		if g.losesKeys(p.change.Writes) {
			return words.Shown(g.path) + " is empty, maybe because a step has failed or a " +
				"submodule is missing"
		}
	}
	return ""
}

// doubtOfTask names a deletion that may hit a queue which nobody has declared yet, or returns "".
func doubtOfTask(p *plan) string {
	for _, w := range p.change.Writes {
		if w.Delete && keylayout.RoleOf(w.Key, "", 0) == keylayout.RoleTask {
			return words.Shown(w.Key) + " may be a task that waits for the first worker of a queue"
		}
	}
	return ""
}

func doubtOfMove(p *plan) string {
	return fmt.Sprintf("an item of a list seems to take the place of another one, and would get its "+
		"key %q, which the files lack. If that is wrong, delete or move the key first, or add --prune",
		p.inherited)
}

// plan reads the prefix at one revision.
func (a *apply) plan(
	ctx context.Context, c *client.Client, show func(action, *client.KeyValue, *client.KeyValue),
) (*plan, error) {
	header, err := frame.CheckReadHeader(ctx, c, a.prefix, 0, client.WithPrefix())
	if err != nil {
		return nil, err
	}
	present := c.Prefix(ctx, a.prefix, client.WithRev(header.Revision))
	compared := a.lists
	if a.prune { // it deletes all that the files lack
		compared = lists{}
	}
	old, err := readOldLists(compared, a.prefix, present)
	if err != nil {
		return nil, err
	}
	queues := declared.NewJudge(c, a.prefix)
	roleOf := func(kv *client.KeyValue) (keylayout.Role, error) { return queues.RoleOf(ctx, kv) }
	return newPlan(a.files, bulk.Change{Prefix: a.prefix, Revision: header.Revision},
		header.ClusterId, present, roleOf, a.prune, old, show)
}

func (a *apply) showPlan(ctx context.Context, c *client.Client) (*plan, error) {
	out := bufio.NewWriter(a.Stdout)
	p, err := a.plan(ctx, c, func(act action, wanted, now *client.KeyValue) {
		_, _ = fmt.Fprintf(out, "%c %s\n", marks[act], words.Shown(string(cmp.Or(wanted, now).Key)))
		if a.values {
			for _, line := range layout.Diff(now.GetValue(), wanted.GetValue()) {
				_, _ = fmt.Fprintf(out, "    %s\n", line)
			}
		}
	})
	if err == nil {
		a.showEdits(ctx, c, p, out)
		_, _ = out.WriteString(summary(p))
	}
	if err == nil && !a.prune && p.counts[remove] > 0 {
		_, _ = out.WriteString("The keys to delete are the last items of a list that is shorter " +
			"now. They also go without --prune.\n")
	}
	return p, errors.Join(err, out.Flush())
}

func summary(p *plan) string {
	list := func(texts map[action]string) string {
		var parts []string
		for a, n := range p.counts {
			if text := texts[action(a)]; text != "" && n > 0 {
				parts = append(parts, words.Counted(n, "key")+" "+text)
			}
		}
		return strings.Join(parts, ", ")
	}
	text := list(map[action]string{create: "to create", update: "to change", remove: "to delete",
		keepEqual: "equal"}) + ".\n"
	if len(p.change.Writes) == 0 {
		text = "Nothing to change: " + text
	}
	left := list(map[action]string{keepExtra: "that the files lack (--prune deletes them)",
		keepLeased: "with a lease", keepOther: "of queues, jobs or services"})
	if left != "" {
		text += "Left alone: " + left + ".\n"
	}
	return text
}

// usualRequestBytes is the default of --max-request-bytes. No call tells a member's own limit.
const usualRequestBytes = 1536 << 10

func (a *apply) endPreview(p *plan) error {
	if len(p.secrets) > 0 {
		a.Say("Everybody who may read the prefix would get a possible secret: %s.",
			strings.Join(p.secrets, "; "))
	}
	if p.inherited != "" {
		a.Say("Warning: %s.", doubtOfMove(p))
	}
	if doubt := doubtOfTask(p); doubt != "" {
		a.Say("Warning: %s.", doubt)
	}
	flags := ""
	if size := p.change.Size(); size > usualRequestBytes && !a.parts {
		a.Say("The change has %s. If that is more than --max-request-bytes of the members, it needs "+
			"--parts, and takes several revisions.", words.Size(size))
		flags = " --parts"
	}
	a.Say("Nothing was written. To do it: %s", a.pinnedLine(p, flags))
	if a.exitCode {
		return frame.ExitSilently(exitDrift)
	}
	return nil
}

// maxTries bounds the writes that fail only because running programs have changed their keys.
const maxTries = 20

func (a *apply) write(ctx context.Context, c *client.Client, p *plan) error {
	access, err := a.Access(ctx, c)
	if err != nil {
		return bulk.NothingWritten(err)
	}
	p.change.IsCairn = access != nil
	done, err := p.change.Run(ctx, c, a.parts)
	for try := 1; errors.Is(err, bulk.ErrChanged) && done.Written == 0 && try < maxTries; try++ {
		now, errOfPlan := a.plan(ctx, c, func(action, *client.KeyValue, *client.KeyValue) {})
		if errOfPlan != nil {
			return bulk.NothingWritten(errOfPlan)
		}
		if now.pin(true) != p.pin(true) {
			break
		}
		p.change.Revision = now.change.Revision
		done, err = p.change.Run(ctx, c, a.parts)
	}
	undo := "To undo it: " + frame.RevertLine(a.prefix, done.Revisions, a.connection)
	if err != nil {
		return a.explain(err, p, done, undo)
	}
	noun := "revision"
	if done.Revisions.First() != done.Revisions.Last() {
		noun = "revisions"
	}
	a.Say("Done: %s in %s %v.", words.Counted(done.Written, "key"), noun, done.Revisions)
	a.Say("%s", undo)
	return nil
}

// explain says what a failed write has left behind, and what to do next.
func (a *apply) explain(err error, p *plan, done bulk.Outcome, undo string) error {
	switch {
	case errors.Is(err, bulk.ErrChanged):
		err = fmt.Errorf("%w. For a new preview: %s", err, a.line(""))
	case errors.Is(err, bulk.ErrNeedsParts):
		err = fmt.Errorf("%w. Raise that limit of the members, or add --parts to write it in "+
			"several revisions", err)
	}
	if done.Written == 0 && done.Unsure == 0 {
		return bulk.NothingWritten(err)
	}
	state := "the change is incomplete\n"
	if done.Unsure > 0 {
		state = "the outcome is unknown\n"
	}
	if done.Written > 0 {
		state += fmt.Sprintf("Stopped after %d of %s. %s\n", done.Written,
			words.Counted(int64(len(p.change.Writes)), "write"), undo)
	}
	if done.Unsure > 0 {
		state += fmt.Sprintf("The cluster has made all or none of %s. `cairn history` lists them "+
			"after rev:%d if it has.\n", words.Counted(done.Unsure, "write"),
			max(p.change.Revision, done.Revisions.Last()))
	}
	// The cause comes last, because the caller may add to it.
	return fmt.Errorf("%sThis shows what is missing: %s\nCause: %w", state, a.line(""), err)
}

func (a *apply) pinnedLine(p *plan, flags string) string {
	return a.line(flags + " --" + frame.PreviewedFlag + " " + p.pin(a.values) + " --yes")
}

// line returns the preview of this command for the user to paste, with further flags.
func (a *apply) line(flags string) string {
	args := layout.ShellKey(a.path) + " " + layout.ShellKey(a.prefix)
	isLikeFlag := a.path != stdinPath && strings.HasPrefix(a.path, "-")
	if isLikeFlag || strings.HasPrefix(a.prefix, "-") {
		return words.LocalShell.Line(a.ProgramName() + " apply" + a.flags + flags + " -- " + args)
	}
	return words.LocalShell.Line(a.ProgramName() + " apply " + args + a.flags + flags)
}
