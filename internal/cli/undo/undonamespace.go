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
	"time"

	"github.com/cairn-kv/cairn/client"
	"github.com/cairn-kv/cairn/internal/archive"
	"github.com/cairn-kv/cairn/internal/cli/bulk"
	"github.com/cairn-kv/cairn/internal/cli/command"
	"github.com/cairn-kv/cairn/internal/cli/kube"
	"github.com/cairn-kv/cairn/internal/cli/layout"
	"github.com/cairn-kv/cairn/internal/cli/past"
)

// namespaceUndo is one run of `cairn undo --namespace`.
type namespaceUndo struct {
	*undo
	client *client.Client
	key    string // of the namespace
	value  []byte // of the namespace at the moment

	old     bulk.Spool       // the objects at the moment
	folders []past.Selection // that have them, in order
	remade  map[string]bool  // UIDs of objects that controllers make anew
	kinds   map[string]kindCount
	leftOut map[string]int64 // by resource
	needs   outsideNeeds
}

type kindCount struct {
	back  int64
	reset int64
}

func (u *undo) runNamespace(ctx context.Context, c *client.Client) error {
	n := &namespaceUndo{undo: u, client: c, key: u.Root().Key("namespaces", u.Namespace),
		old: bulk.Spool{Order: bulk.ByKey}, remade: map[string]bool{}}
	defer n.old.Close()
	defer u.close()
	if err := n.preview(ctx); err != nil {
		return bulk.NothingWritten(err)
	}
	if u.plan.Count == 0 {
		return nil
	}
	paused := n.line(" --yes --pause-controllers")
	if !u.yes {
		u.Say("Nothing was written. %s\n  %s", stopControllers, paused)
		return nil
	}
	if err := u.plan.CheckLargest(ctx); err != nil {
		return bulk.NothingWritten(err)
	}
	manager := &controllerManager{App: u.App, client: c,
		key: u.Root().Key("leases", "kube-system", "kube-controller-manager")}
	var done bulk.Outcome
	restore := func(ctx context.Context) (err error) {
		if err := n.makePlan(ctx); err != nil { // the deletion may have gone on
			return bulk.NothingWritten(err)
		}
		if u.plan.Again = n.line(" --yes"); u.pause {
			u.plan.Again = paused
		}
		done, err = u.plan.Run(ctx)
		return err
	}
	u.listAll = false
	var err error
	if u.pause {
		err = manager.whilePaused(ctx, restore)
	} else if err = manager.checkStopped(ctx); errors.Is(err, errManagerRuns) {
		err = bulk.NothingWritten(fmt.Errorf("%w. %s\n  %s", err, stopControllers, paused))
	} else if err == nil {
		err = restore(ctx)
	}
	if err != nil {
		return err
	}
	if err = u.finish(ctx, done, n.present(ctx), "object"); !u.pause {
		u.Say("Start kube-controller-manager again.")
	}
	return err
}

const stopControllers = "Kubernetes deletes restored objects again while its controllers run.\n" +
	"Stop kube-controller-manager on each machine, and use --yes. Or let this command pause the\n" +
	"controllers of the whole cluster, for about half a minute:"

// line returns the command with further flags.
func (n *namespaceUndo) line(flags string) string {
	flags = fmt.Sprint(" --at rev:", n.Revision, n.flags, flags)
	return past.NamespaceLine(n.Root(), n.Namespace, flags)
}

func (n *namespaceUndo) preview(ctx context.Context) error {
	if _, err := command.CheckRead(ctx, n.client, n.Prefix, 0, n.Options()...); err != nil {
		return err
	}
	for _, step := range []func(context.Context) error{n.findMoment, n.readOld, n.makePlan} {
		if err := step(ctx); err != nil {
			return err
		}
	}
	if n.plan.Count == 0 {
		n.Say("Nothing to bring back from rev:%d.", n.Revision)
	} else {
		n.Say("%10s  %5s  %s", "BRING BACK", "RESET", "KIND")
		for _, kind := range slices.Sorted(maps.Keys(n.kinds)) {
			n.Say("%10d  %5d  %s", n.kinds[kind].back, n.kinds[kind].reset, layout.Shown(kind))
		}
		n.Say("%s from rev:%d.", layout.Counted(n.plan.Count, "object"), n.Revision)
	}
	var left []string
	for _, kind := range slices.Sorted(maps.Keys(n.leftOut)) {
		left = append(left, fmt.Sprint(n.leftOut[kind], " ", layout.Shown(kind)))
	}
	if left != nil {
		n.Say("Left out, because Kubernetes makes new ones: %s.", strings.Join(left, ", "))
	}
	if n.found.changed > 0 {
		n.Say("Left alone: %s changed or created again since (--changed resets them).",
			layout.Counted(n.found.changed, "object"))
	}
	return n.warn(ctx)
}

// findMoment finds the revision before the last deletion of the namespace has begun.
func (n *namespaceUndo) findMoment(ctx context.Context) error {
	if n.atGiven {
		return nil
	}
	var began past.Revision
	encrypted := false
	each := func(c past.Change) error {
		before := kube.Decode(c.Previous.GetValue())
		encrypted = encrypted || kube.IsEncrypted(c.Previous.GetValue())
		ends := c.Deleted || kube.Decode(c.Kv.Value).Deleting
		if ends && before.Kind != "" && !before.Deleting {
			began = c.In
		}
		return nil
	}
	namespace := past.OldKeys{App: n.App, Selection: past.Selection{Prefix: n.key, Exact: true},
		Archive: n.Archive}
	gone, err := namespace.Search(ctx, n.client, each, func() bool { return began.Revision > 0 })
	switch {
	case err != nil:
		return err
	case began.Revision > 0:
		when := ""
		if !began.Time.IsZero() {
			when = began.Time.UTC().Format(time.DateTime) + " UTC, "
		}
		n.Say("The deletion of namespace %s began at %srev:%d.", n.Namespace, when, began.Revision)
		n.At, n.Revision = archive.At{Revision: began.Revision - 1}, began.Revision-1
		return n.checkStillDeleted(ctx)
	case encrypted:
		return fmt.Errorf("the namespace is encrypted, so the start of its deletion is not known. "+
			"Give --at with a moment before it: `cairn history %s` lists its changes", n.key)
	}
	err = fmt.Errorf("found no start of a deletion of namespace %s. Check the name. If only its "+
		"objects were deleted, give --at, such as --at 10m", n.Namespace)
	if gone != nil {
		err = fmt.Errorf("%w\nThe deletion may be too old: %w. %s", err, gone, past.WhoHasMore)
	}
	return err
}

// checkStillDeleted keeps an old deletion from bringing back what was deleted on purpose since.
func (n *namespaceUndo) checkStillDeleted(ctx context.Context) error {
	now, err := past.GetOne(ctx, n.client, n.key)
	if now == nil || kube.Decode(now.Value).Deleting {
		return err
	}
	return fmt.Errorf("namespace %s exists again. For objects that were deleted later, give --at, "+
		"such as --at 10m. For all that it had before that deletion: %s", n.Namespace, n.line(""))
}

func (n *namespaceUndo) readOld(ctx context.Context) error {
	problem := "did not exist"
	err := bulk.EachKey(n.Stream(ctx, n.client), func(kv *client.KeyValue) error {
		k := n.Root().Parse(string(kv.Key))
		folder := past.Selection{Prefix: n.Root().Key(k.Folder, k.Namespace, "")}
		switch k.Folder {
		case "namespaces":
			folder, problem = past.Selection{Prefix: n.key, Exact: true}, ""
			if n.value = kv.Value; kube.Decode(kv.Value).Deleting {
				problem = "was being deleted already"
			}
		case "pods", "endpointslices": // their containers and addresses are gone
			if o := kube.Decode(kv.Value); o.Controlled() {
				n.remade[o.UID] = true
			}
		}
		if last := len(n.folders) - 1; last < 0 || n.folders[last].Prefix != folder.Prefix {
			n.folders = append(n.folders, folder)
		}
		return n.old.Add(bulk.Restoring(kv))
	})
	if err == nil && problem != "" {
		return fmt.Errorf("namespace %s %s at %v. Without --at, the command finds the moment "+
			"before its deletion", n.Namespace, problem, n.At)
	}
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

// present returns the objects that the namespace has now, of the kinds that it had.
func (n *namespaceUndo) present(ctx context.Context) bulk.KeyStream {
	return bulk.StreamOf(func(each func(*client.KeyValue) error) error {
		for _, folder := range n.folders {
			if err := bulk.EachKey(folder.Read(ctx, n.client), each); err != nil {
				return err
			}
		}
		return nil
	})
}

func (n *namespaceUndo) makePlan(ctx context.Context) error {
	namespace, err := past.GetOne(ctx, n.client, n.key)
	if err = cmp.Or(err, n.begin(ctx, n.client)); err != nil {
		return err
	}
	n.kinds, n.leftOut, n.needs = map[string]kindCount{}, map[string]int64{}, newOutsideNeeds()
	terminating := namespace == nil || kube.Decode(namespace.Value).Deleting
	resumed := bytes.Equal(namespace.GetValue(), n.value) // an undo writes the namespace first
	return bulk.JoinKeys(n.old.Keys(), n.present(ctx), func(then, now *client.KeyValue) error {
		if then == nil || now != nil && bytes.Equal(then.Value, now.Value) {
			return nil
		}
		k, was, is := n.Root().Parse(string(then.Key)), kube.Decode(then.Value), kube.Object{}
		if k.Folder == "events" || n.isRemade(was) {
			n.leftOut[k.Resource()]++
			if k.Folder == "persistentvolumeclaims" {
				n.needs.ephemeral = append(n.needs.ephemeral, k)
			}
			return nil
		}
		// An encrypted value hides its mark. It has one if the deletion has changed it.
		if is = kube.Decode(now.GetValue()); now != nil && is.Kind == "" {
			is.Deleting = now.CreateRevision == then.CreateRevision &&
				(terminating || resumed && now.ModRevision < namespace.ModRevision)
		}
		count, mark := n.kinds[k.Resource()], '+'
		switch {
		case now == nil:
			count.back++
		case n.resetChanged || is.Deleting && !was.Deleting:
			count.reset, mark = count.reset+1, '~'
		case k.IsNamespace() && is.Kind == "":
			return errors.New("the namespace is encrypted, and has changed, so it may be " +
				"Terminating. Add --changed, which resets all changed objects")
		default:
			n.found.changed++
			n.needs.noteKept(k, was, is)
			return nil
		}
		n.kinds[k.Resource()] = count
		n.needs.add(k, was, now == nil)
		w := bulk.Restoring(then)
		w.Seen, w.MayEnd = now.GetModRevision(), was.Deleting
		return n.add(mark, w, then)
	})
}

// isRemade is also true of an object that the garbage collector deletes without such objects.
func (n *namespaceUndo) isRemade(o kube.Object) bool {
	stays := func(owner kube.Owner) bool { return !n.remade[owner.UID] }
	return len(o.Owners) > 0 && (n.remade[o.UID] || !slices.ContainsFunc(o.Owners, stays))
}
