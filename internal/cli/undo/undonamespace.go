package undo

import (
	"bytes"
	"cmp"
	"context"
	"errors"
	"fmt"
	"maps"
	"slices"
	"strings"

	"github.com/cairn-kv/cairn/client"
	"github.com/cairn-kv/cairn/internal/base/words"
	"github.com/cairn-kv/cairn/internal/cli/layout"
	"github.com/cairn-kv/cairn/internal/cli/past"
	planner "github.com/cairn-kv/cairn/internal/undo"
	"github.com/cairn-kv/cairn/internal/undo/bulk"
	"github.com/cairn-kv/cairn/internal/undo/checks"
	"github.com/cairn-kv/cairn/internal/undo/intent"
	"github.com/cairn-kv/cairn/internal/undo/kube"
)

// objectUndo is one run of `cairn undo --namespace` or `--cascade`, or of `cairn kube undo`.
type objectUndo struct {
	*undo
	client  *client.Client
	root    kube.Root
	targets []*target
	began   int64      // a revision before all writes
	named   *NamedUndo // nil for `cairn undo`

	old     bulk.Spool        // the objects, each at the moment of its target
	folders []past.Selection  // that have them, in order
	above   map[kube.Key]bool // the owners of the targets, and their CRDs
	emptied map[kube.Key]bool // namespaces that a target owns, and whose objects are not read
	remade  map[string]bool   // UIDs of objects that controllers make anew
	kinds   map[string]kindCount
	leftOut map[string]int64 // by resource
	revived []kube.Key       // the targets and their owners that the plan brings back
	shown   bulk.Spool       // the writes, for the diffs
}

type kindCount struct {
	back  int64
	reset int64
}

func (u *undo) runObjects(ctx context.Context, c *client.Client) error {
	return newObjectUndo(u, c).run(ctx)
}

func newObjectUndo(u *undo, c *client.Client) *objectUndo {
	return &objectUndo{undo: u, client: c, old: bulk.Spool{Order: bulk.ByKey},
		above: map[kube.Key]bool{}, emptied: map[kube.Key]bool{}, remade: map[string]bool{}}
}

func (n *objectUndo) run(ctx context.Context) error {
	u, c := n.undo, n.client
	defer n.old.Close()
	defer n.shown.Close()
	defer u.close()
	if err := n.preview(ctx); err != nil {
		return bulk.NothingWritten(n.explainRoot(ctx, err))
	}
	if u.plan.Writes.Count == 0 {
		return u.incomplete()
	}
	u.previewLine, u.replanned = n.line(""), true
	paused := n.line(" --yes --pause-controllers")
	needsPause := u.plan.NeedsPause()
	if needsPause && n.named != nil && n.named.PauseWarning != "" {
		u.Note("%s", n.named.PauseWarning)
	}
	if !u.yes && needsPause {
		u.Say("Nothing was written. %s\n  %s", stopControllers, paused)
		return nil
	} else if !u.yes {
		u.Say("Nothing was written. To do it: %s", n.line(" --yes"))
		return nil
	}
	if err := u.plan.Writes.CheckLargest(ctx); err != nil {
		return bulk.NothingWritten(err)
	}
	manager := &controllerManager{App: u.App, client: c,
		key: n.root.Key("leases", "kube-system", "kube-controller-manager")}
	var done bulk.Outcome
	restore := func(ctx context.Context) (err error) {
		if err := n.makePlan(ctx); err != nil { // the deletion may have gone on
			return bulk.NothingWritten(err)
		}
		if u.plan.NeedsPause() && !needsPause && !u.pause {
			return bulk.NothingWritten(fmt.Errorf("the deletion has gone on. %s\n  %s",
				stopControllers, paused))
		}
		u.report()
		u.plan.Writes.Again = n.line(" --yes")
		if u.pause {
			u.plan.Writes.Again = paused
		}
		done, err = u.plan.Apply(ctx)
		return err
	}
	var err error
	if u.pause {
		err = manager.whilePaused(ctx, restore)
	} else if !needsPause {
		err = restore(ctx)
	} else if err = manager.checkStopped(ctx); errors.Is(err, errManagerRuns) {
		err = bulk.NothingWritten(fmt.Errorf("%w. %s\n  %s", err, stopControllers, paused))
	} else if err == nil {
		defer u.Say("Start kube-controller-manager again.")
		err = restore(ctx)
	}
	n.adviseReverse(done)
	u.noteUnsure(done, n.began)
	if errors.Is(err, errUnchecked) {
		return fmt.Errorf("wrote %s, but %w\nWhen the controllers run, this lists what is missing: %s",
			words.Counted(done.Written, "object"), err, u.previewLine)
	} else if err != nil {
		return err
	}
	return u.finish(ctx, done, n.present(ctx), "object", u.pause)
}

const stopControllers = "Kubernetes deletes restored objects again while its controllers run.\n" +
	"Stop kube-controller-manager on each machine, and use --yes. Or let this command pause the\n" +
	"controllers of the whole cluster. The manager then exits, so the pause takes about half a\n" +
	"minute, and up to 5 minutes more if it has exited in the last 10 minutes: its kubelet doubles\n" +
	"the delay each time. So name all namespaces in one command:"

// line returns the command with further flags.
func (n *objectUndo) line(flags string) string {
	var keys []kube.Key
	moments := ""
	for _, t := range n.targets {
		keys = append(keys, t.key)
		moments += fmt.Sprint(" --at rev:", t.Revision)
	}
	return n.lineFor(keys, moments+n.flags+flags)
}

// lineFor returns an undo of some targets, in the form that the user has chosen.
func (n *objectUndo) lineFor(targets []kube.Key, flags string) string {
	if n.named != nil {
		return past.ObjectLine("undo", targets, flags)
	} else if n.cascade {
		return "cairn undo " + layout.ShellKey(n.Prefix) + flags
	}
	var names []string
	for _, k := range targets {
		names = append(names, k.Name)
	}
	return past.NamespaceLine(n.root, names, flags)
}

// lineForOther returns an undo of an object that is no target. `cairn undo` needs a flag for that.
func (n *objectUndo) lineForOther(k kube.Key, revision int64, flag string) string {
	if n.named != nil {
		return n.lineFor([]kube.Key{k}, fmt.Sprint(" --at rev:", revision, n.connection))
	}
	return past.UndoLine(n.root.Of(k), revision, flag+n.connection)
}

func (n *objectUndo) preview(ctx context.Context) error {
	for _, step := range []func(context.Context) error{n.findTargets, n.readOld, n.makePlan} {
		if err := step(ctx); err != nil {
			return err
		}
	}
	if n.named != nil {
		if err := n.showDiffs(ctx); err != nil {
			return err
		}
		defer n.adviseNamespaces(ctx)
	}
	var moments []string
	for _, t := range n.targets {
		moments = append(moments, fmt.Sprint("rev:", t.Revision))
	}
	from := strings.Join(slices.Compact(moments), ", ")
	if n.plan.Writes.Count == 0 {
		n.Say("Nothing to bring back from %s.", from)
	} else {
		if n.named == nil || n.plan.Writes.Count > previewLines {
			n.Say("%10s  %5s  %s", "BRING BACK", "RESET", "KIND")
			for _, kind := range slices.Sorted(maps.Keys(n.kinds)) {
				n.Say("%10d  %5d  %s", n.kinds[kind].back, n.kinds[kind].reset, words.Shown(kind))
			}
		}
		n.Say("%s from %s.", words.Counted(n.plan.Writes.Count, "object"), from)
	}
	var left []string
	for _, kind := range slices.Sorted(maps.Keys(n.leftOut)) {
		left = append(left, fmt.Sprint(n.leftOut[kind], " ", words.Shown(kind)))
	}
	if left != nil {
		n.Say("Left out, because Kubernetes makes new ones: %s.", strings.Join(left, ", "))
	}
	if n.found.changed > 0 {
		n.Say("Left alone: %s changed or created again since (--changed resets them).",
			words.Counted(n.found.changed, "object"))
	}
	n.report()
	for _, t := range n.targets {
		if n.plan.Writes.Count > 0 {
			n.warnOfNewerObjects(ctx, t)
		}
	}
	return nil
}

func (n *objectUndo) readOld(ctx context.Context) error {
	byMoment := func(a, b *target) int { // the revision of a time is known only after collect
		return cmp.Or(cmp.Compare(a.Revision, b.Revision), a.At.Time.Compare(b.At.Time))
	}
	// A shared owner is whole at the earlier moment.
	for _, t := range slices.SortedStableFunc(slices.Values(n.targets), byMoment) {
		if err := n.collect(ctx, t); err != nil {
			return err
		}
	}
	oldest := slices.MinFunc(n.targets, byMoment)
	n.At, n.Revision = oldest.At, oldest.Revision
	lastFolder := ""
	err := n.old.Each(func(w bulk.Write) error {
		k := n.root.Parse(w.Key)
		if k.Folder == "pods" || k.Folder == "endpointslices" { // containers and addresses are gone
			if o := kube.Decode([]byte(w.Value)); o.Controlled() {
				n.remade[o.UID] = true
			}
		}
		folder := strings.TrimSuffix(w.Key, k.Name)
		if folder == lastFolder {
			n.folders[len(n.folders)-1] = past.Selection{Prefix: folder}
		} else { // a single object must not cost a read of its whole folder
			n.folders = append(n.folders, past.Selection{Prefix: w.Key, Exact: true})
		}
		lastFolder = folder
		return nil
	})
	for known := 0; err == nil && known < len(n.remade); { // one level of owners in each round
		known = len(n.remade)
		err = n.old.Each(func(w bulk.Write) error {
			if o := kube.Decode([]byte(w.Value)); n.isRemade(o) {
				n.remade[o.UID] = true
			}
			return nil
		})
	}
	return err
}

// present returns the objects that the folders of the old ones have now.
func (n *objectUndo) present(ctx context.Context) bulk.KeyStream {
	return bulk.StreamOf(func(each func(*client.KeyValue) error) error {
		for _, folder := range n.folders {
			if err := bulk.EachKey(folder.Read(ctx, n.client), each); err != nil {
				return err
			}
		}
		return nil
	})
}

func (n *objectUndo) makePlan(ctx context.Context) (err error) {
	for _, t := range n.targets {
		if t.now, err = past.GetOne(ctx, n.client, n.root.Of(t.key)); err != nil {
			return err
		}
	}
	if err := n.begin(ctx, n.client); err != nil {
		return err
	}
	n.kinds, n.leftOut = map[string]kindCount{}, map[string]int64{}
	r := n.plan.ReviewOf(ctx, n.root)
	if err := bulk.JoinKeys(n.old.Keys(), n.present(ctx), func(then, now *client.KeyValue) error {
		if then == nil || now != nil && bytes.Equal(then.Value, now.Value) {
			return nil
		}
		return n.compareObject(r, then, now)
	}); err != nil {
		return err
	}
	for _, t := range n.targets {
		for _, k := range t.hidden {
			if !r.After(k).Exists() {
				r.Note(k, []checks.Finding{{Verdict: checks.Skip, Text: checks.Subject +
					": deleted since, but encrypted, so the owner is not known. If it belongs to these objects: " +
					n.lineForOther(k, t.Revision, " --exact")}})
			}
		}
	}
	n.plan.Whole, n.revived = true, nil
	n.shown.Close()
	n.shown = bulk.Spool{Order: bulk.ByKey}
	var spoolErr error
	n.plan.OnObject = func(_ kube.Root, k kube.Key, w bulk.Write) {
		if n.named != nil {
			spoolErr = cmp.Or(spoolErr, n.shown.Add(w))
		}
		if n.revives(k, w) {
			n.revived = append(n.revived, k)
		}
		count := n.kinds[k.Resource()]
		if w.Seen == 0 {
			count.back++
		} else {
			count.reset++
		}
		n.kinds[k.Resource()] = count
		if n.above[k] || n.emptied[k] {
			r.Note(k, []checks.Finding{{Text: checks.Subject + " comes back, too, but not the other " +
				"objects that were deleted with it. For those: " +
				n.lineForOther(k, n.Revision, " --cascade")}})
		}
	}
	err = n.plan.JudgeObjects(ctx)
	return cmp.Or(err, spoolErr)
}

// compareObject decides what happens to an object that is not as it was.
func (n *objectUndo) compareObject(r *planner.Review, then, now *client.KeyValue) error {
	k := n.root.Parse(string(then.Key))
	was, is := kube.Decode(then.Value), kube.Decode(now.GetValue())
	overwritten := n.named.resets(k, then.Value, now.GetValue())
	if n.named != nil && intent.SameContent(then.Value, now.GetValue()) {
		return nil // the present status is the better one
	}
	if k.Folder == "events" || n.isRemade(was) && !overwritten {
		if n.leftOut[k.Resource()]++; k.Folder == kube.Claims {
			r.Note(k, []checks.Finding{{Text: checks.Subject + " belongs to a Pod that is left out. " +
				"The new Pod gets an empty volume"}})
		}
		return nil
	}
	// An encrypted value hides its mark. It has one if the deletion has changed it.
	if now != nil && is.Kind == "" {
		is.Deleting = now.CreateRevision == then.CreateRevision &&
			n.targetOf(k).wasDeletingAt(now.ModRevision)
	}
	switch {
	case now == nil || is.Deleting && !was.Deleting || overwritten:
	case n.above[k] && is.UID == was.UID:
		return nil // it was not deleted, and the user has not asked for it
	case n.resetChanged:
	case k.IsNamespace() && is.Kind == "":
		return errors.New("the namespace is encrypted, and has changed, so it may be " +
			"Terminating. Add --changed, which resets all changed objects")
	default:
		n.found.changed++
		r.Keep(then, now)
		return nil
	}
	if overwritten && kube.IsEncrypted(now.Value) && now.CreateRevision != then.CreateRevision {
		r.Note(k, []checks.Finding{{Text: checks.Subject + ": deleted and written again since. " +
			"It is encrypted, so it may be a new object, which an undo replaces"}})
	}
	w := bulk.Restoring(then)
	w.Seen = now.GetModRevision()
	return r.Add(w)
}

// isRemade is also true of an object that the garbage collector deletes without such objects.
func (n *objectUndo) isRemade(o kube.Object) bool {
	stays := func(owner kube.Owner) bool { return !n.remade[owner.UID] }
	return len(o.Owners) > 0 && (n.remade[o.UID] || !slices.ContainsFunc(o.Owners, stays))
}
