package undo

import (
	"cmp"
	"context"
	"fmt"
	"slices"

	"github.com/spf13/cobra"
	"github.com/spf13/pflag"

	"github.com/cairn-kv/cairn/client"
	"github.com/cairn-kv/cairn/internal/archive"
	"github.com/cairn-kv/cairn/internal/base/words"
	"github.com/cairn-kv/cairn/internal/cli/past"
	"github.com/cairn-kv/cairn/internal/undo/bulk"
	"github.com/cairn-kv/cairn/internal/undo/intent"
	"github.com/cairn-kv/cairn/internal/undo/kube"
	"github.com/cairn-kv/cairn/internal/undo/kube/manifest"
)

// NamedUndo is one run of `cairn kube undo`. Unlike --cascade, it also resets an object that the
// user has named, and its preview has diffs.
type NamedUndo struct {
	Source  past.OldKeys // with an open backup, if there is one
	Root    kube.Root
	Objects []kube.Key
	Moments []archive.At // none, one for all objects, or one for each
	// NamesOf returns the names that kubectl has for an object.
	NamesOf func(kube.Key) []string
	// Repeat returns the flags that the user has given, apart from some.
	Repeat func(except ...string) string
	// StoreFlags connect `cairn undo`, which does not look for the store of a node by itself.
	StoreFlags string
	// PauseWarning, if set, follows the request for a pause.
	PauseWarning string

	yes          bool
	pause        bool
	resetChanged bool
	listAll      bool
	cascade      bool
	cascadeGiven bool
}

// NoTargetError says that the source has nothing to undo for an object. The name may be wrong.
type NoTargetError struct {
	error
	Object kube.Key
}

// AddFlags adds the flags that choose what the undo writes.
func (r *NamedUndo) AddFlags(f *pflag.FlagSet) {
	f.BoolVar(&r.yes, "yes", false, "write the changes")
	f.BoolVar(&r.pause, "pause-controllers", false,
		"pause kube-controller-manager for the whole cluster, if the preview asks for that")
	f.BoolVar(&r.resetChanged, "changed", false,
		"also reset an object that was created again, and the changed objects that belong to it")
	f.BoolVar(&r.listAll, "list", false, "show each object of the plan with its diff")
	f.BoolVar(&r.cascade, "cascade", false, "also bring back what Kubernetes would make anew, "+
		"such as old ReplicaSets; --cascade=false takes only the named objects")
}

// Run prints the preview, and writes the objects if the user has said so.
func (r *NamedUndo) Run(ctx context.Context, cmd *cobra.Command, c *client.Client) error {
	r.cascadeGiven = cmd.Flag("cascade").Changed
	flags := func(except ...string) string {
		return r.Repeat(append(except, "at", "yes", "pause-controllers", "all-namespaces")...) +
			r.Source.PatternFlags()
	}
	sources := []string{"archive", "archive-key-file", "backup", "skip-hash-check"}
	choices := []string{"at", "yes", "pause-controllers", "all-namespaces", "changed", "list",
		"cascade"}
	u := &undo{OldKeys: r.Source, ats: r.Moments, cascade: true, yes: r.yes, pause: r.pause,
		resetChanged: r.resetChanged, listAll: r.listAll, flags: flags(),
		clusterFlags: flags(sources...), connection: r.Repeat(choices...),
		replanned: true} // showDiffs lists the objects, in place of their keys
	u.reverseFlags = r.Repeat(slices.Concat(sources, choices, []string{"etcd-prefix"})...) +
		r.StoreFlags
	u.BackupLine = past.ObjectLine("undo", r.Objects, u.clusterFlags+" --backup FILE")
	n := newObjectUndo(u, c)
	n.named, n.root = r, r.Root
	return n.run(ctx)
}

// lastMistake returns the last change of a target that has overwritten it, or has begun its
// deletion. Its revision is 0 if there is none.
func (n *objectUndo) lastMistake(
	ctx context.Context, source *past.OldKeys, k kube.Key,
) (last past.Change, gone *archive.GoneError, err error) {
	own := source.Below(n.root.Of(k))
	own.Exact = true
	gone, err = own.Search(ctx, n.client, func(c past.Change) error {
		if c.BeginsDeletion() || c.Overwrites() {
			last = c
		}
		return nil
	}, func() bool { return last.In.Revision > 0 })
	return last, gone, err
}

// findNamedMoment is findMoment for an object that may also have been overwritten.
func (n *objectUndo) findNamedMoment(ctx context.Context, t *target) error {
	last, gone, err := n.lastMistake(ctx, &t.OldKeys, t.key)
	encrypted := kube.IsEncrypted(last.Previous.GetValue())
	switch {
	case err != nil:
		return err
	case last.In.Revision == 0:
		err = fmt.Errorf("found no deletion of %v, and no change by a user", t)
		if t.key.HoldsObjects() {
			err = fmt.Errorf("%w. If only its objects were deleted, give --at, such as --at 10m",
				err)
		} else {
			err = fmt.Errorf("%w. To take back other changes, give --at", err)
		}
		if gone != nil {
			err = n.WithBackupAdvice(fmt.Errorf("%w\nThe mistake may be too old: %w", err, gone))
		}
		return NoTargetError{err, t.key}
	case last.BeginsDeletion() && !encrypted,
		t.key.HoldsObjects() && (encrypted || len(n.named.Objects) > 1):
		return n.findMoment(ctx, t)
	case last.Deleted:
		n.Say("The deletion of %v was at %s.", t, when(last.In))
		if last.Previous.Version > 1 {
			n.Note("Warning: %v is encrypted. If it had finalizers, its deletion has begun "+
				"earlier, and will go on. Then give an earlier --at.", t)
		}
	default:
		n.Say("The last change of %v was at %s.", t, when(last.In))
		t.overwritten = true
		if t.key.HoldsObjects() && !n.named.cascadeGiven { // --at alone would add its objects
			n.named.cascadeGiven = true
			n.flags += " --cascade=false"
		}
	}
	t.Revision = last.In.Revision - 1
	t.At = archive.At{Revision: t.Revision}
	return nil
}

// onlyNamed reports whether the user has excluded all objects but the named ones.
func (r *NamedUndo) onlyNamed() bool { return r != nil && r.cascadeGiven && !r.cascade }

// resets reports whether a named object has been overwritten, so that it needs no --changed.
func (r *NamedUndo) resets(k kube.Key, then, now []byte) bool {
	if r == nil || !slices.Contains(r.Objects, k) || now == nil {
		return false
	}
	was, is := kube.Decode(then), kube.Decode(now)
	return was.UID == is.UID && !is.Deleting && (is.Kind != "" || !k.HoldsObjects()) &&
		!intent.SameContent(then, now)
}

// remadeFolder returns the kind that the controller of a workload makes anew from the workload
// alone. Without such objects, the undo needs no pause. A rollout that is paused or half done
// depends on the old ones.
func remadeFolder(k kube.Key, value []byte) string {
	o, _ := manifest.Decode(value)
	status := o.Map("status")
	equal := func(a, b string) bool { return fmt.Sprint(status[a]) == fmt.Sprint(status[b]) }
	switch {
	case k.Folder == "deployments" && o.Map("spec")["paused"] != true &&
		equal("replicas", "updatedReplicas"):
		return "replicasets"
	case k.Folder == "statefulsets" && equal("currentRevision", "updateRevision"),
		k.Folder == "daemonsets":
		return "controllerrevisions"
	case k.Folder == "cronjobs":
		return "jobs"
	}
	return ""
}

// showDiffs prints the plan. Without --list, the many objects that come back with a named one get
// no diff, and only the first ones get a line.
func (n *objectUndo) showDiffs(ctx context.Context) error {
	var others int64
	err := n.shown.Each(func(w bulk.Write) (err error) {
		k := n.root.Parse(w.Key)
		inFull := n.listAll || slices.Contains(n.named.Objects, k)
		if !inFull {
			others++
		}
		if !inFull && others > previewLines {
			return nil
		}
		var now *client.KeyValue
		mark := '+'
		if w.Seen != 0 {
			mark = '~'
			now, err = past.GetOne(ctx, n.client, w.Key)
		}
		n.Say("%c %s", mark, words.Shown(k.Located()))
		if inFull || now != nil {
			for _, line := range manifest.Diff(now.GetValue(), []byte(w.Value)) {
				n.Say("    %s", line)
			}
		}
		return cmp.Or(err, ctx.Err())
	})
	if others > previewLines {
		n.Say("  ... %s (--list shows all)", words.Counted(others-previewLines, "more object"))
	}
	return err
}

// adviseNamespaces names the next step for objects that have gone with their namespace.
func (n *objectUndo) adviseNamespaces(ctx context.Context) {
	for _, t := range n.targets {
		k := kube.Key{Folder: kube.Namespaces, Name: t.key.Namespace}
		if k.Name != "" && n.plan.Refusals() > 0 && !n.plan.ReviewOf(ctx, n.root).After(k).Stays() {
			n.Note("To bring back the namespace with its objects: %s",
				past.ObjectLine("undo", []kube.Key{k}, n.connection))
			return
		}
	}
}
