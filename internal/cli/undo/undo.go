// Package undo has the command that brings back the keys of an earlier moment.
package undo

import (
	"bytes"
	"cmp"
	"context"
	"fmt"
	"maps"
	"slices"
	"strings"

	"github.com/dustin/go-humanize"
	"github.com/spf13/cobra"

	"github.com/cairn-kv/cairn/client"
	"github.com/cairn-kv/cairn/internal/archive"
	"github.com/cairn-kv/cairn/internal/cli/command"
	"github.com/cairn-kv/cairn/internal/cli/etcdctl"
	"github.com/cairn-kv/cairn/internal/cli/layout"
	"github.com/cairn-kv/cairn/internal/cli/past"
	"github.com/cairn-kv/cairn/internal/undo/bulk"
	"github.com/cairn-kv/cairn/internal/undo/kube"
)

const (
	previewLines = 20
	maxLeases    = 100_000 // whose state an undo remembers
)

// undo is one run of `cairn undo`.
type undo struct {
	past.OldKeys
	flags         string          // for a command that repeats this one
	connection    string          // the part of them that any undo takes
	moments       layout.Repeated // the values of --at
	ats           []archive.At    // the same, parsed
	cascade       bool
	replanned     bool   // the user has seen a preview
	previewLine   string // the same undo without --yes
	pause         bool
	yes           bool
	listAll       bool
	resetChanged  bool
	deleteCreated bool

	plan     *bulk.Plan
	expected bulk.Spool // the keys that the plan puts, without values
	refused  bulk.Spool // the keys that have changed between plan and write
	progress *command.Progress
	alive    map[int64]bool // by lease
	found    differences
	roots    map[kube.Root]bool // whether an API server has a prefix
	reviews  map[kube.Root]*review
	reported []string // findings
}

// differences counts the keys that are not as they were.
type differences struct {
	deleted int64
	reset   int64
	changed int64 // and left alone
	created int64
	expired int64  // deleted or changed, and the old lease has ended
	marked  int64  // objects of Kubernetes that come back with a deletionTimestamp
	objects int64  // of Kubernetes, among the writes
	whole   string // a command for a namespace or a CRD among the deleted keys
}

// Command returns `cairn undo`.
func Command(a *command.App) *cobra.Command {
	u := &undo{OldKeys: past.OldKeys{App: a}, alive: map[int64]bool{},
		roots: map[kube.Root]bool{}}
	var prefix bool
	cmd := &cobra.Command{
		Use:   "undo PREFIX --at MOMENT",
		Short: "Brings back the keys that a prefix had at an earlier moment",
		Long: `Brings back the keys that a prefix had at an earlier moment. Without --yes it only
shows the changes: + comes back, ~ is reset, - is deleted. "cairn history" finds the
moment. The old keys come from the archive, or else from the cluster's own history.

Each write checks that nobody has changed the key meanwhile. A key whose lease has
ended does not come back. Older keys are written first, and all are read again at the
end. A large undo is not atomic, and can be run again.

For Kubernetes, --namespace brings back deleted namespaces, and --cascade one object, such
as a CRD, with all that was deleted with it. Both find the moment themselves. Each undo
leaves out the objects that would destroy data or break the cluster, and names them.`,
		Example: `  cairn undo app/ --at rev:88122
  cairn undo app/ --at 10m --exclude 'app/cache/*' --yes
  cairn undo --namespace shop --namespace pay`,
		RunE: func(cmd *cobra.Command, args []string) (err error) {
			u.Spreads = u.cascade
			if err := u.Take(args, `name one prefix, or "" for all keys`); err != nil {
				return err
			}
			u.flags = past.RepeatedFlags(cmd, "at", "yes", "pause-controllers") + u.PatternFlags()
			u.connection = past.RepeatedFlags(cmd, "at", "yes", "exact", "changed", "created",
				"cascade", "prefix", "pause-controllers")
			objects := u.byKind()
			switch {
			case u.Exact && (prefix || u.Prefix == ""):
				return etcdctl.BadArgs("--exact needs one key, and no --prefix")
			case u.Namespaces != nil && (u.Exact || u.deleteCreated):
				return etcdctl.BadArgs("--namespace takes neither --exact nor --created")
			case u.cascade && (u.Namespaces != nil || prefix || u.deleteCreated):
				return etcdctl.BadArgs("--cascade takes one key, and no --namespace, --prefix or --created")
			case !objects && u.pause:
				return etcdctl.BadArgs("--pause-controllers needs --namespace or --cascade")
			case !objects && u.moments.String() == "":
				return etcdctl.BadArgs("give --at rev:N or --at 10m, a moment before the mistake. " +
					"`cairn history PREFIX --prefix` finds the revision")
			}
			if err := u.takeMoments(); err != nil {
				return err
			}
			if objects {
				return a.WithCluster(cmd, etcdctl.TextOnly, u.runObjects)
			}
			return a.WithCluster(cmd, etcdctl.TextOnly, u.run)
		},
	}
	f := cmd.Flags()
	f.Var(&u.moments, "at", past.AtHelp+"; once, or once for each --namespace")
	f.BoolVar(&u.cascade, "cascade", false,
		"this object of Kubernetes, and all that its deletion has taken with it")
	f.BoolVar(&u.Exact, "exact", false, "only this key, not all keys that begin with it")
	f.BoolVar(&prefix, "prefix", false, "has no effect: that is the default")
	f.BoolVar(&u.yes, "yes", false, "write the changes")
	f.BoolVar(&u.resetChanged, "changed", false, "also reset keys that were changed since")
	f.BoolVar(&u.deleteCreated, "created", false, "also delete keys that were created since")
	f.BoolVar(&u.listAll, "list", false, fmt.Sprint("list all changes, not only ", previewLines))
	f.BoolVar(&u.pause, "pause-controllers", false,
		"with --namespace or --cascade: pause kube-controller-manager, for the whole cluster")
	u.AddFlags(f)
	u.Archive.Add(f)
	return cmd
}

// takeMoments reads --at. Namespaces that were deleted one after the other need a moment each.
func (u *undo) takeMoments() error {
	if n := len(u.moments); n > 1 && n != len(u.Namespaces) {
		if len(slices.Compact(slices.Clone(u.moments))) > 1 {
			layout.WarnOfRepeatedFlag(u.Stderr, "at")
		}
		u.moments = u.moments[n-1:]
	}
	for _, text := range u.moments {
		if err := u.ParseAt(text); err != nil {
			return err
		}
		u.ats = append(u.ats, u.At)
	}
	return nil
}

// begin starts with an empty plan.
func (u *undo) begin(ctx context.Context, c *client.Client) (err error) {
	u.close()
	u.found, u.expected, u.refused = differences{}, bulk.Spool{Order: bulk.ByKey},
		bulk.Spool{Order: bulk.ByKey}
	u.reviews = map[kube.Root]*review{}
	u.progress = u.NewProgress("comparing: %s keys")
	if u.plan, err = bulk.NewPlan(ctx, u.App, c, true); err == nil {
		u.plan.Refused = &u.refused
	}
	return err
}

func (u *undo) close() {
	for _, r := range u.reviews {
		r.writes.Close()
	}
	u.refused.Close()
	if u.expected.Close(); u.plan != nil {
		u.plan.Close()
	}
}

func (u *undo) run(ctx context.Context, c *client.Client) (err error) {
	if _, err := command.CheckRead(ctx, c, u.Prefix, 0, u.Options()...); err != nil {
		return err
	}
	if err := u.begin(ctx, c); err != nil {
		return err
	}
	defer u.close()
	var keys int64
	err = bulk.JoinKeys(u.Stream(ctx, c), u.Read(ctx, c), func(then, now *client.KeyValue) error {
		keys++
		u.progress.Set(keys)
		return u.compare(ctx, then, now)
	})
	for _, root := range slices.Sorted(maps.Keys(u.reviews)) {
		if err == nil {
			err = u.reviews[root].judge(func(k kube.Key, w bulk.Write) error {
				return u.addObject(root, k, w)
			})
		}
	}
	u.progress.Clear()
	if err != nil {
		return bulk.NothingWritten(err)
	}
	u.summarize(keys)
	if u.plan.Count == 0 {
		return u.incomplete()
	}
	u.previewLine = past.UndoLine(u.Prefix, u.Revision, u.flags)
	u.plan.Again = past.UndoLine(u.Prefix, u.Revision, u.flags+" --yes")
	if !u.yes {
		if u.At.Revision > 0 {
			u.Say("Nothing was written. Add --yes to do it.")
		} else {
			u.Say("Nothing was written. To do it: %s", u.plan.Again)
		}
		return nil
	}
	done, err := u.plan.Run(ctx)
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
	u.Say("Done: %s.", layout.Counted(done.Written, noun))
	if !checked {
		u.Say("The result is unchecked: the controllers of Kubernetes may not have seen it yet. "+
			"When they have, this lists what is missing: %s", u.previewLine)
	}
	if done.Conflicts+done.Expired > 0 {
		u.Say("Left alone: %d changed meanwhile, %d whose lease has ended meanwhile.",
			done.Conflicts, done.Expired)
	}
	if done.Denied > 0 {
		return fmt.Errorf("left out %s whose lease also holds a key that this user may not write. "+
			"Repeat the undo with --at rev:%d as a user who may", layout.Counted(done.Denied, "key"),
			u.Revision)
	}
	return u.incomplete()
}

// compare decides what happens to one key.
func (u *undo) compare(ctx context.Context, then, now *client.KeyValue) error {
	if then == nil && !u.deleteCreated {
		u.found.created++
		return nil
	}
	w := bulk.Write{Key: string(now.GetKey()), Delete: true, Created: now.GetCreateRevision()}
	if then != nil {
		if now != nil && now.Lease == then.Lease && bytes.Equal(now.Value, then.Value) {
			return nil
		}
		if alive, err := u.leaseAlive(ctx, then.Lease); err != nil || !alive {
			u.found.expired++
			return err
		}
		w = bulk.Restoring(then)
	}
	w.Seen = now.GetModRevision()
	value := cmp.Or(then, now).Value
	objects, err := u.reviewFor(ctx, w.Key, then.GetValue(), now.GetValue())
	switch {
	case err != nil:
		return err
	case then != nil && now != nil && !u.resetChanged:
		if u.found.changed++; objects != nil {
			objects.keep(then, now)
		}
		return nil
	case objects != nil:
		w.Value = string(value) // for the size in the preview, if it is a deletion
		return objects.add(w)
	}
	return u.add(w, len(value))
}

// addObject adds an object of Kubernetes that has passed the checks.
func (u *undo) addObject(root kube.Root, k kube.Key, w bulk.Write) error {
	size := len(w.Value)
	if w.Delete {
		w.Value = ""
	}
	if u.found.objects++; w.Seen == 0 {
		if kube.Decode([]byte(w.Value)).Deleting {
			u.found.marked++
		}
		if k.IsNamespace() && kube.ValidNamespace(k.Name) {
			u.found.whole = "a namespace of Kubernetes. To bring it back whole, and nothing else: " +
				past.NamespaceLine(root, []string{k.Name}, u.connection)
		} else if k.Folder == kube.Definitions {
			u.found.whole = "a CRD. To bring it back with its objects, and nothing else: " +
				past.UndoLine(w.Key, u.Revision, " --cascade"+u.connection)
		}
	}
	return u.add(w, size)
}

// add puts a write into the plan. size is that of the value which it writes or deletes.
func (u *undo) add(w bulk.Write, size int) error {
	mark, count := '+', &u.found.deleted
	if w.Delete {
		mark, count = '-', &u.found.created
	} else if w.Seen != 0 {
		mark, count = '~', &u.found.reset
	}
	if *count++; u.listAll && !u.replanned || !u.byKind() && u.plan.Count < previewLines {
		u.progress.Clear()
		u.Say("%c %s  %s", mark, layout.Shown(w.Key), layout.Size(int64(size)))
	}
	if !w.Delete && !w.MayEnd {
		if err := u.expected.Add(bulk.Write{Key: w.Key, Lease: w.Lease}); err != nil {
			return err
		}
	}
	return u.plan.Add(w)
}

// byKind reports whether the undo is one of whole objects, whose preview counts them by kind.
func (u *undo) byKind() bool { return u.Namespaces != nil || u.cascade }

func (u *undo) leaseAlive(ctx context.Context, id int64) (bool, error) {
	if alive, known := u.alive[id]; known || id == 0 {
		return alive || id == 0, nil
	}
	resp, err := command.Pace(ctx, u.App,
		func(ctx context.Context) (*client.LeaseTimeToLiveResponse, error) {
			return u.plan.Client.TimeToLive(ctx, client.LeaseID(id))
		})
	if err != nil {
		return false, err
	}
	if len(u.alive) == maxLeases {
		clear(u.alive)
	}
	u.alive[id] = resp.TTL >= 0
	return u.alive[id], nil
}

func (u *undo) summarize(keys int64) {
	if more := u.plan.Count - previewLines; more > 0 && !u.listAll {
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
	} {
		if kind.keys > 0 && kind.wanted {
			planned = append(planned, layout.Counted(kind.keys, "key")+" "+kind.planned)
		} else if kind.keys > 0 {
			left = append(left, humanize.Comma(kind.keys)+" "+kind.left)
		}
	}
	switch {
	case len(planned) > 0:
		u.Say("%s.", strings.Join(planned, ", "))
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
	if u.found.marked > 0 {
		u.Note("Warning: at that moment, Kubernetes was deleting %s already, and will go on. Name a "+
			`moment before the line "deletion began" of cairn history.`, layout.Counted(u.found.marked, "object"))
	}
	u.report()
	if u.found.whole != "" {
		u.Note("Warning: these keys have %s", u.found.whole)
	} else if slices.ContainsFunc(slices.Collect(maps.Values(u.reviews)), func(r *review) bool {
		return r.needsPause
	}) {
		u.Note("Warning: some of these objects come back with their owners. The garbage collector " +
			"may delete them again. To prevent that, undo the owner with --cascade.")
	}
}
