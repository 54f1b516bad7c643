// Package undo has the command that brings back the keys of an earlier moment.
package undo

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"

	"github.com/dustin/go-humanize"
	"github.com/spf13/cobra"
	"github.com/spf13/pflag"

	inspectpb "github.com/cairn-kv/cairn/api/inspect/v1"
	"github.com/cairn-kv/cairn/client"
	"github.com/cairn-kv/cairn/internal/archive"
	"github.com/cairn-kv/cairn/internal/base/words"
	"github.com/cairn-kv/cairn/internal/bulk"
	"github.com/cairn-kv/cairn/internal/cli/admin/past"
	"github.com/cairn-kv/cairn/internal/cli/frame"
	"github.com/cairn-kv/cairn/internal/cli/frame/layout"
	planner "github.com/cairn-kv/cairn/internal/undo"
	"github.com/cairn-kv/cairn/internal/undo/kube"
)

const previewLines = 20

// undo is one run of `cairn undo`.
type undo struct {
	past.OldKeys
	consent
	flags         string          // for a command that repeats this one
	connection    string          // the part of them that any undo takes
	moments       layout.Repeated // the values of --at
	ats           []archive.At    // those of `cairn kube undo`, parsed
	foundMoment   bool            // the user has named none, so a later run may find another
	ambiguous     bool            // see past.Offer
	ofObjects     bool            // it is `cairn kube undo`, whose preview has whole objects
	previewLine   string          // a new preview of the same moment, which shows what is missing
	pause         bool
	yes           bool
	listAll       bool
	resetChanged  bool
	deleteCreated bool
	values        bool
	revisionList  layout.Repeated      // the values of --revisions
	revisions     planner.Revisions    // the same, parsed
	mayGoOn       bool                 // they have a marked change that may get further requests
	reverseFlags  string               // for the command that undoes this one
	clusterFlags  string               // for the same undo without its backup
	sourceFlags   string               // with which `cairn kube` reads the same source
	momentOf      func(kube.Key) int64 // set if each target has its own revision

	plan     *planner.Plan
	access   *inspectpb.AccessAnswer // nil for an etcd
	seen     *planner.Preview        // set with --previewed, while a plan is made
	progress *frame.Progress
	found    differences
	reported []string // findings
}

// differences counts the keys that are not as they were.
type differences struct {
	deleted int64
	reset   int64
	changed int64 // and left alone
	created int64
	expired int64 // deleted or changed, and the old lease has ended
	objects int64 // of Kubernetes, among the writes

	later      int64 // changed after --revisions or --previewed
	lastCopies int64 // of moved values
	owned      int64 // by running programs, and left alone
	leaseNotes int64 // lines about keys with a lease

	sample   map[string]bool // of the keys to write
	copies   []string        // the first keys with the last copy of a moved value
	released []string        // the first keys whose owners may have let them go
}

// Command returns `cairn undo`.
func Command(a *frame.Session) *cobra.Command {
	u := &undo{OldKeys: past.OldKeys{Session: a}}
	var prefix bool
	cmd := &cobra.Command{
		Use:   "undo PREFIX [--at MOMENT]",
		Short: "Brings back the keys that a prefix had at an earlier moment",
		Long: `Brings back the keys that a prefix had at an earlier moment. Without --yes it only
shows the changes: + comes back, ~ is reset, - is deleted. Without --at, it offers
the last change there, and --yes does it only if that is a deletion. "cairn history"
finds other moments.
The old keys come from the archive, or else from the cluster's own history.
With --backup they come from that file, by default from its last revision. The file and
the cluster can be those of cairn or of etcd.

Each write checks that nobody has changed the key meanwhile. A key whose lease has
ended does not come back. Older keys are written first, and all are read again at the
end. A large undo is not atomic, and can be run again. Locks, elections and the claims
of queues are left alone, unless --exact or --include names them. So is a key with a
lease that its owner may have let go, and a task that a worker has finished.

The command that a preview prints writes only what the preview has shown.

In place of --at, --revisions takes back only what some revisions have done. All other
writes stay. One revision of an apply, a load, an undo or an action in the console
stands for that whole change. A key with the last copy of a moved value stays, unless
--exact or --include names it.

For objects and namespaces of Kubernetes, use "cairn kube undo". This command also leaves
out the objects that would destroy data or break the cluster, and names them.`,
		Example: `  cairn undo app/
  cairn undo app/ --at rev:88122 --exclude ` + words.ShellWord("app/cache/*") + ` --yes
  cairn undo app/ --revisions 83-87,90 --values
  cairn undo app/ --backup snapshot.db`,
		RunE: func(cmd *cobra.Command, args []string) (err error) {
			if err := u.Take(args, past.PrefixUsage()); err != nil {
				return err
			}
			u.flags = past.RepeatedFlags(cmd, "at", "revisions", "yes") + u.PatternFlags()
			u.connection = past.RepeatedFlags(cmd, "at", "yes", "exact", "changed", "created",
				"prefix", "revisions")
			u.sourceFlags = past.RepeatedFlags(cmd, "at", "yes", "exact", "changed", "created",
				"prefix", "revisions", "list", "values")
			u.reverseFlags = u.flagsOfReverse(cmd)
			if err := u.takeRevisions(); err != nil {
				return err
			}
			if err := u.takeBackup(cmd); err != nil {
				return err
			}
			switch {
			case u.Exact && (prefix || u.Prefix == ""):
				return frame.BadArgs("--exact needs one key, and no --prefix")
			case u.moments == nil && !u.resetChanged && !u.deleteCreated:
				return a.WithCluster(cmd, frame.TextOnly, u.runOnLastChange)
			case u.moments.String() == "":
				return frame.BadArgs("give --at rev:N, a moment before the mistake. " +
					"`cairn history PREFIX --prefix` finds the revision. Or give --backup FILE")
			}
			if err := u.takeMoment(); err != nil {
				return err
			}
			return a.WithCluster(cmd, frame.TextOnly, u.withBackup(u.run))
		},
	}
	f := cmd.Flags()
	f.Var(&u.moments, "at", past.AtHelp)
	f.Var(&u.revisionList, "revisions",
		"in place of --at: undo only the changes of these revisions, such as 83-87,90")
	f.BoolVar(&u.values, "values", false, "also print each value, now and after the undo")
	f.BoolVar(&u.Exact, "exact", false, "only this key, not all keys that begin with it")
	f.BoolVar(&prefix, "prefix", false, "has no effect: that is the default")
	f.BoolVar(&u.yes, "yes", false, "write the changes")
	f.BoolVar(&u.resetChanged, "changed", false, "also reset keys that were changed since")
	f.BoolVar(&u.deleteCreated, "created", false, "also delete keys that were created since")
	f.BoolVar(&u.listAll, "list", false, fmt.Sprint("list all changes, not only ", previewLines))
	u.AddPatternFlags(f)
	u.addFlags(f)
	u.Archive.Add(f)
	past.AddBackupFlag(f)
	cmd.SetFlagErrorFunc(explainFlagOfKube)
	return cmd
}

// explainFlagOfKube is for a user who has left out the word "kube".
func explainFlagOfKube(cmd *cobra.Command, err error) error {
	unknown, ok := errors.AsType[*pflag.NotExistError](err)
	ofKube := []string{"namespace", "cascade", "pause-controllers"}
	if !ok || !slices.Contains(ofKube, unknown.GetSpecifiedName()) {
		return cmd.Parent().FlagErrorFunc()(cmd, err)
	}
	return fmt.Errorf("%w. For Kubernetes, run `cairn kube undo namespace/NAME`, or "+
		"`cairn kube undo KIND/NAME -n NAMESPACE`", err)
}

// takeMoment reads --at.
func (u *undo) takeMoment() error {
	if len(slices.Compact(slices.Clone(u.moments))) > 1 {
		layout.WarnOfRepeatedFlag(u.Stderr, "at")
	}
	return u.ParseAt(u.moments[len(u.moments)-1])
}

// takeRevisions reads --revisions, which also gives the moment.
func (u *undo) takeRevisions() (err error) {
	if u.revisionList == nil {
		return nil
	}
	if u.moments != nil {
		return frame.BadArgs("--revisions takes no --at")
	}
	if u.revisions, err = planner.ParseRevisions(u.revisionList.String()); err != nil {
		return frame.BadArgs("--revisions: %w", err)
	}
	u.moments, u.deleteCreated = layout.Repeated{fmt.Sprint("rev:", u.revisions.First()-1)}, true
	return nil
}

// begin starts with an empty plan.
func (u *undo) begin(ctx context.Context, c *client.Client) error {
	u.close()
	cluster, err := clusterOf(ctx, u.Session, c)
	if err != nil {
		return err
	}
	u.access = cluster.Access
	choice := planner.Choice{Range: u.Range(), Changed: u.resetChanged, Created: u.deleteCreated,
		Named: u.Names, Revisions: u.revisions, Preview: u.seen, Values: u.values,
		Unseen: u.yes && u.previewed == 0}
	u.found, u.progress = differences{}, u.NewProgress("comparing: %s keys")
	u.plan = planner.NewPlan(cluster, source{&u.OldKeys, c, u.sourceFlags, u.momentOf}, choice,
		u.show)
	u.plan.OnProgress, u.plan.OnObject = u.progress.Set, u.countObject
	u.ShowProgressOf(u.plan.Writes)
	return nil
}

func (u *undo) close() {
	if u.plan != nil {
		u.plan.Close()
	}
}

// commandWith returns this undo with further flags.
func (u *undo) commandWith(flags string) string {
	if u.revisions != nil {
		return frame.RevertLine(u.Prefix, u.revisions, u.flags+flags)
	}
	return frame.UndoLine(u.Prefix, u.Revision, u.flags+flags)
}

func (u *undo) run(ctx context.Context, c *client.Client) (err error) {
	latest, err := frame.CheckRead(ctx, c, u.Prefix, 0, u.Options()...)
	if err != nil {
		return err
	}
	if u.revisions.Last() > latest { // the writes of the undo would be among them
		return fmt.Errorf("the cluster has not reached revision %d. `cairn history` shows its "+
			"revisions", u.revisions.Last())
	}
	u.KeepChanges()
	if err := u.takeWholeChanges(ctx, c, latest); err != nil {
		return bulk.NothingWritten(err)
	}
	// Revisions from before the preview need no comparison: they leave each later write alone.
	if u.revisions == nil || u.revisions.Last() > int64(u.previewed) {
		u.seen = u.openPreview(ctx, c, u.Selection)
	}
	if err := u.begin(ctx, c); err != nil {
		return err
	}
	defer u.close()
	err = u.plan.Compare(ctx)
	u.seen.Close()
	u.progress.Clear()
	if err != nil {
		return bulk.NothingWritten(err)
	}
	if err := u.checkPrefix(ctx, c); err != nil {
		return err
	}
	u.summarize(u.plan.Compared)
	if u.plan.Compared == 0 {
		u.noteV2(ctx, c)
	}
	if u.plan.Writes.Count == 0 && u.yes && u.ambiguous {
		return errors.New("the last change has nothing to bring back. Nothing was written. " +
			"For another deletion, run the command that is printed above")
	}
	if u.plan.Writes.Count == 0 {
		u.warnOfOutside(ctx)
		return u.incomplete()
	}
	u.hintAtPlan(ctx, c)
	toWrite := u.flagsToWrite(latest)
	u.previewLine = frame.UndoLine(u.Prefix, u.Revision, u.flags)
	u.plan.Writes.Again = u.commandWith(toWrite)
	if err := u.checkOrigin(latest, u.plan.Writes.Again); err != nil {
		return err
	}
	if !u.yes {
		if toWrite == " --yes" && !u.foundMoment {
			u.Say("Nothing was written. Add --yes to do it.")
		} else {
			u.Say("Nothing was written. To do it: %s", u.plan.Writes.Again)
		}
		return nil
	}
	if err := u.checkOnlyBringsBack(); err != nil {
		return err
	}
	done, err := u.plan.Apply(ctx)
	defer u.noteUnsure(done, latest)
	if done.Written > 0 {
		defer u.Note(reverseAdvice, frame.RevertLine(u.Prefix, done.Revisions, u.reverseFlags))
	}
	if err != nil {
		return err
	}
	return u.finish(ctx, done, u.Read(ctx, c, client.WithKeysOnly()), "key", u.found.objects == 0)
}

func (u *undo) finish(
	ctx context.Context, done bulk.Outcome, present bulk.KeyStream, noun string, checked bool,
) error {
	if err := u.check(ctx, done, present, noun); err != nil {
		return err
	}
	u.Say("Done: %s.", words.Counted(done.Written, noun))
	if !checked {
		u.Say("The result is unchecked: the controllers of Kubernetes may not have seen it yet. "+
			"When they have, this lists what is missing: %s", u.previewLine)
	}
	if done.Conflicts+done.Expired > 0 {
		u.Say("Left alone: %d changed meanwhile, %d whose lease has ended meanwhile.",
			done.Conflicts, done.Expired)
		if err := u.nameConflicts(); err != nil {
			return err
		}
	}
	if done.Denied > 0 {
		return fmt.Errorf("left out %s whose lease also holds a key that this user may not write. "+
			"Repeat the undo as a user who may: %s", words.Counted(done.Denied, "key"),
			u.plan.Writes.Again)
	}
	return u.incomplete()
}

// countObject takes an object of Kubernetes that has passed the checks.
func (u *undo) countObject(kube.Root, kube.Key, bulk.Write) { u.found.objects++ }

// laterWords describes the keys of differences.later.
func (u *undo) laterWords() string {
	if u.revisions == nil {
		return "changed after the preview"
	}
	return "written again later"
}

func (u *undo) summarize(keys int64) {
	if more := u.plan.Writes.Count - previewLines; more > 0 && !u.listAll {
		u.Say("  ... %s more (--list shows all)", humanize.Comma(more))
	}
	var planned, left []string
	for _, kind := range []struct {
		keys    int64
		wanted  bool
		planned string
		left    string
	}{
		{u.found.deleted, true, "to bring back", ""},
		{u.found.expired, false, "", "whose lease has ended"},
		{u.found.reset, true, "to reset", ""},
		{u.found.changed, false, "", "changed since (--changed resets them)"},
		{u.found.created, u.deleteCreated, "to delete", "created since (--created deletes them)"},
		{u.found.later, false, "", u.laterWords()},
		{u.found.lastCopies, false, "", "with the last copy of a moved value"},
		{u.found.owned, false, "", "of running programs"},
	} {
		if kind.keys > 0 && kind.wanted {
			planned = append(planned, words.Counted(kind.keys, "key")+" "+kind.planned)
		} else if kind.keys > 0 {
			left = append(left, humanize.Comma(kind.keys)+" "+kind.left)
		}
	}
	switch {
	case len(planned) > 0:
		u.Say("%s.", strings.Join(planned, ", "))
	case keys == 0 && u.revisions != nil:
		u.Say("These revisions have changed none of the selected keys.")
	case keys == 0 && u.PatternFlags() != "":
		u.Say("The patterns select no key at %v. A pattern must match the whole key.", u.At)
	case keys == 0 && u.Exact:
		u.Say("There was no key %q at %v. Name a moment before the deletion.", u.Prefix, u.At)
	case keys == 0:
		u.Say("No key began with %q at %v. Name a moment before the deletion.", u.Prefix, u.At)
	default:
		u.Say("Nothing to bring back from %v.", u.At)
	}
	if len(left) > 0 {
		u.Say("Left alone: %s.", strings.Join(left, ", "))
	}
	u.summarizeLeases()
	u.summarizeLeft()
	u.report()
	u.warnOfWhole()
}
