package cairnctl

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
	"github.com/cairn-kv/cairn/internal/cli/kube"
)

// namespaceUndo is one run of `cairn undo --namespace`.
type namespaceUndo struct {
	*undo
	client *client.Client
	key    string // of the namespace
	value  []byte // of the namespace at the moment

	old     spool           // the objects at the moment
	folders []selection     // that have them, in order
	remade  map[string]bool // UIDs of objects that controllers make anew
	kinds   map[string]kindCount
	leftOut map[string]int64 // by resource
	needs   outsideNeeds
}

type kindCount struct {
	back  int64
	reset int64
}

func (u *undo) runNamespace(ctx context.Context, c *client.Client) error {
	n := &namespaceUndo{undo: u, client: c, key: u.root().Key("namespaces", u.namespace),
		old: spool{order: byKey}, remade: map[string]bool{}}
	defer n.old.close()
	defer u.close()
	if err := n.preview(ctx); err != nil {
		return nothingWritten(err)
	}
	if u.plan.count == 0 {
		return nil
	}
	paused := n.line(" --yes --pause-controllers")
	if !u.yes {
		u.say("Nothing was written. %s\n  %s", stopControllers, paused)
		return nil
	}
	if err := u.plan.checkLargest(ctx); err != nil {
		return nothingWritten(err)
	}
	manager := &controllerManager{app: u.app, client: c,
		key: u.root().Key("leases", "kube-system", "kube-controller-manager")}
	var done outcome
	restore := func(ctx context.Context) (err error) {
		if err := n.makePlan(ctx); err != nil { // the deletion may have gone on
			return nothingWritten(err)
		}
		if u.plan.again = n.line(" --yes"); u.pause {
			u.plan.again = paused
		}
		done, err = u.plan.run(ctx)
		return err
	}
	u.listAll = false
	var err error
	if u.pause {
		err = manager.whilePaused(ctx, restore)
	} else if err = manager.checkStopped(ctx); errors.Is(err, errManagerRuns) {
		err = nothingWritten(fmt.Errorf("%w. %s\n  %s", err, stopControllers, paused))
	} else if err == nil {
		err = restore(ctx)
	}
	if err != nil {
		return err
	}
	if err = u.finish(ctx, done, n.present(ctx), "object"); !u.pause {
		u.say("Start kube-controller-manager again.")
	}
	return err
}

const stopControllers = "Kubernetes deletes restored objects again while its controllers run.\n" +
	"Stop kube-controller-manager on each machine, and use --yes. Or let this command pause the\n" +
	"controllers of the whole cluster, for about half a minute:"

// line returns the command with further flags.
func (n *namespaceUndo) line(flags string) string {
	flags = fmt.Sprint(" --at rev:", n.revision, n.flags, flags)
	return namespaceLine(n.root(), n.namespace, flags)
}

func (n *namespaceUndo) preview(ctx context.Context) error {
	if _, err := checkRead(ctx, n.client, n.prefix, 0, n.options()...); err != nil {
		return err
	}
	for _, step := range []func(context.Context) error{n.findMoment, n.readOld, n.makePlan} {
		if err := step(ctx); err != nil {
			return err
		}
	}
	if n.plan.count == 0 {
		n.say("Nothing to bring back from rev:%d.", n.revision)
	} else {
		n.say("%10s  %5s  %s", "BRING BACK", "RESET", "KIND")
		for _, kind := range slices.Sorted(maps.Keys(n.kinds)) {
			n.say("%10d  %5d  %s", n.kinds[kind].back, n.kinds[kind].reset, shown(kind))
		}
		n.say("%s from rev:%d.", counted(n.plan.count, "object"), n.revision)
	}
	var left []string
	for _, kind := range slices.Sorted(maps.Keys(n.leftOut)) {
		left = append(left, fmt.Sprint(n.leftOut[kind], " ", shown(kind)))
	}
	if left != nil {
		n.say("Left out, because Kubernetes makes new ones: %s.", strings.Join(left, ", "))
	}
	if n.found.changed > 0 {
		n.say("Left alone: %s changed or created again since (--changed resets them).",
			counted(n.found.changed, "object"))
	}
	return n.warn(ctx)
}

// findMoment finds the revision before the last deletion of the namespace has begun.
func (n *namespaceUndo) findMoment(ctx context.Context) error {
	if n.atGiven {
		return nil
	}
	var began revision
	encrypted := false
	h := &history{app: n.app, selection: selection{prefix: n.key, exact: true}, archive: n.archive,
		kubernetes: true, quiet: true}
	h.sink = func(c change) error {
		before := kube.Decode(c.previous.GetValue())
		encrypted = encrypted || kube.IsEncrypted(c.previous.GetValue())
		ends := c.deleted || kube.Decode(c.kv.Value).Deleting
		if ends && before.Kind != "" && !before.Deleting {
			began = c.in
		}
		return nil
	}
	err := h.readCluster(ctx, n.client)
	if err == nil && began.Revision == 0 && n.archive.URL != "" {
		h.gone = nil
		err = h.searchArchive(ctx, n.client, func() bool { return began.Revision > 0 })
	}
	switch {
	case err != nil:
		return err
	case began.Revision > 0:
		when := ""
		if !began.Time.IsZero() {
			when = began.Time.UTC().Format(time.DateTime) + " UTC, "
		}
		n.say("The deletion of namespace %s began at %srev:%d.", n.namespace, when, began.Revision)
		n.at, n.revision = archive.At{Revision: began.Revision - 1}, began.Revision-1
		return n.checkStillDeleted(ctx)
	case encrypted:
		return fmt.Errorf("the namespace is encrypted, so the start of its deletion is not known. "+
			"Give --at with a moment before it: `cairn history %s` lists its changes", n.key)
	}
	err = fmt.Errorf("found no start of a deletion of namespace %s. Check the name. If only its "+
		"objects were deleted, give --at, such as --at 10m", n.namespace)
	if h.gone != nil {
		err = fmt.Errorf("%w\nThe deletion may be too old: %w. %s", err, h.gone, whoHasMore)
	}
	return err
}

// checkStillDeleted keeps an old deletion from bringing back what was deleted on purpose since.
func (n *namespaceUndo) checkStillDeleted(ctx context.Context) error {
	now, err := getOne(ctx, n.client, n.key)
	if now == nil || kube.Decode(now.Value).Deleting {
		return err
	}
	return fmt.Errorf("namespace %s exists again. For objects that were deleted later, give --at, "+
		"such as --at 10m. For all that it had before that deletion: %s", n.namespace, n.line(""))
}

func (n *namespaceUndo) readOld(ctx context.Context) error {
	problem := "did not exist"
	err := eachKey(n.stream(ctx, n.client), func(kv *client.KeyValue) error {
		k := n.root().Parse(string(kv.Key))
		folder := selection{prefix: n.root().Key(k.Folder, k.Namespace, "")}
		switch k.Folder {
		case "namespaces":
			folder, problem = selection{prefix: n.key, exact: true}, ""
			if n.value = kv.Value; kube.Decode(kv.Value).Deleting {
				problem = "was being deleted already"
			}
		case "pods", "endpointslices": // their containers and addresses are gone
			if o := kube.Decode(kv.Value); o.Controlled() {
				n.remade[o.UID] = true
			}
		}
		if last := len(n.folders) - 1; last < 0 || n.folders[last].prefix != folder.prefix {
			n.folders = append(n.folders, folder)
		}
		return n.old.add(restoring(kv))
	})
	if err == nil && problem != "" {
		return fmt.Errorf("namespace %s %s at %v. Without --at, the command finds the moment "+
			"before its deletion", n.namespace, problem, n.at)
	}
	for known := 0; err == nil && known < len(n.remade); { // one level of owners in each round
		known = len(n.remade)
		err = n.old.each(func(w write) error {
			if o := kube.Decode([]byte(w.Value)); n.isRemade(o) {
				n.remade[o.UID] = true
			}
			return nil
		})
	}
	return err
}

// present returns the objects that the namespace has now, of the kinds that it had.
func (n *namespaceUndo) present(ctx context.Context) keyStream {
	return streamOf(func(each func(*client.KeyValue) error) error {
		for _, folder := range n.folders {
			if err := eachKey(folder.read(ctx, n.client), each); err != nil {
				return err
			}
		}
		return nil
	})
}

func (n *namespaceUndo) makePlan(ctx context.Context) error {
	namespace, err := getOne(ctx, n.client, n.key)
	if err = cmp.Or(err, n.begin(ctx, n.client)); err != nil {
		return err
	}
	n.kinds, n.leftOut, n.needs = map[string]kindCount{}, map[string]int64{}, newOutsideNeeds()
	terminating := namespace == nil || kube.Decode(namespace.Value).Deleting
	resumed := bytes.Equal(namespace.GetValue(), n.value) // an undo writes the namespace first
	return joinKeys(n.old.keys(), n.present(ctx), func(then, now *client.KeyValue) error {
		if then == nil || now != nil && bytes.Equal(then.Value, now.Value) {
			return nil
		}
		k, was, is := n.root().Parse(string(then.Key)), kube.Decode(then.Value), kube.Object{}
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
		w := restoring(then)
		w.Seen, w.MayEnd = now.GetModRevision(), was.Deleting
		return n.add(mark, w, then)
	})
}

// isRemade is also true of an object that the garbage collector deletes without such objects.
func (n *namespaceUndo) isRemade(o kube.Object) bool {
	stays := func(owner kube.Owner) bool { return !n.remade[owner.UID] }
	return len(o.Owners) > 0 && (n.remade[o.UID] || !slices.ContainsFunc(o.Owners, stays))
}
