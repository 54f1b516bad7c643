package undo

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"io"
	"slices"
	"time"

	"github.com/cairn-kv/cairn/client"
	"github.com/cairn-kv/cairn/internal/archive"
	"github.com/cairn-kv/cairn/internal/base/words"
	"github.com/cairn-kv/cairn/internal/cli/command"
	"github.com/cairn-kv/cairn/internal/cli/past"
	planner "github.com/cairn-kv/cairn/internal/undo"
	"github.com/cairn-kv/cairn/internal/undo/bulk"
	"github.com/cairn-kv/cairn/internal/undo/kube"
)

// lookBack is how long before the deletion of a namespace the deletions of its objects are shown
// as a possible part of the same mistake.
const lookBack = 10 * time.Minute

// target is a namespace or another object that the user has named, with its own moment.
type target struct {
	past.OldKeys
	key    kube.Key
	value  []byte           // at the moment
	now    *client.KeyValue // nil if it is gone
	hidden []kube.Key       // encrypted objects that may belong to it
}

func (t *target) String() string {
	if t.key.IsNamespace() {
		return "namespace " + t.key.Name
	}
	return words.Shown(t.key.String())
}

// wasDeletingAt reports whether a change of an object may be a part of the target's deletion.
func (t *target) wasDeletingAt(revision int64) bool {
	resumed := bytes.Equal(t.now.GetValue(), t.value) // an undo writes the target first
	return t.now == nil || kube.Decode(t.now.Value).Deleting ||
		resumed && revision < t.now.ModRevision
}

func (n *objectUndo) targetOf(k kube.Key) *target {
	return n.targets[max(0, slices.IndexFunc(n.Namespaces, k.In))]
}

func (n *objectUndo) findTargets(ctx context.Context) (err error) {
	var keys []kube.Key
	for _, name := range n.Namespaces {
		keys = append(keys, kube.Key{Folder: kube.Namespaces, Name: name})
	}
	if n.root = n.Root(); n.cascade {
		if err := n.begin(ctx, n.client); err != nil {
			return err
		}
		if n.root, err = n.plan.RootOf(ctx, n.Prefix); err != nil {
			return err
		} else if n.root == "" {
			return fmt.Errorf("--cascade needs the key of one object of Kubernetes, and %q is none. "+
				"`cairn history /registry/ --prefix --deleted` lists such keys", n.Prefix)
		}
		keys = []kube.Key{n.root.Parse(n.Prefix)}
	}
	_, err = command.CheckRead(ctx, n.client, string(n.root), 0, client.WithPrefix())
	if err != nil {
		return err
	}
	for i, k := range keys {
		t := &target{OldKeys: *n.Below(string(n.root)), key: k}
		if n.targets = append(n.targets, t); n.ats != nil {
			t.At, t.Revision = n.ats[i%len(n.ats)], n.ats[i%len(n.ats)].Revision
		} else if err := n.findMoment(ctx, t); err != nil {
			return err
		}
	}
	for _, t := range n.targets {
		if n.ats == nil && err == nil {
			err = n.checkStillDeleted(ctx, t)
		}
	}
	return err
}

// start is the change with which the deletion of an object began.
type start struct {
	in     past.Revision
	object kube.Object // before it
}

func startOf(c past.Change) (_ start, ok bool) {
	if !c.Deleted && !kube.Decode(c.Kv.Value).Deleting {
		return start{}, false
	}
	before := kube.Decode(c.Previous.GetValue()).Metadata()
	return start{c.In, before}, before.Kind != "" && !before.Deleting
}

// findMoment finds the revision before the last deletion of a target, or of its owner, has begun.
func (n *objectUndo) findMoment(ctx context.Context, t *target) error {
	var began start
	encrypted := false
	own := t.Below(n.root.Of(t.key))
	own.Exact = true
	gone, err := own.Search(ctx, n.client, func(c past.Change) error {
		encrypted = encrypted || kube.IsEncrypted(c.Previous.GetValue())
		if s, ok := startOf(c); ok {
			began = s
		}
		return nil
	}, func() bool { return began.in.Revision > 0 })
	switch {
	case err != nil:
		return err
	case began.in.Revision > 0:
		n.Say("The deletion of %v began at %s.", t, when(began.in))
		if began, err = n.findCause(ctx, t, began); err != nil {
			return err
		}
		t.Revision = began.in.Revision - 1
		t.At = archive.At{Revision: t.Revision}
		return n.noteEarlierDeletions(ctx, t, began.in.Time)
	case encrypted:
		return fmt.Errorf("the %v is encrypted, so the start of its deletion is not known. "+
			"Give --at with a moment before it: `cairn history %s` lists its changes", t, own.Prefix)
	}
	err = fmt.Errorf("found no start of a deletion of %v. Check the name. If only its "+
		"objects were deleted, give --at, such as --at 10m", t)
	if gone != nil {
		err = fmt.Errorf("%w\nThe deletion may be too old: %w. %s", err, gone, past.WhoHasMore)
		return n.WithBackupAdvice(err)
	}
	return err
}

func when(r past.Revision) string {
	if r.Time.IsZero() {
		return fmt.Sprint("rev:", r.Revision)
	}
	return fmt.Sprint(r.Time.UTC().Format(time.DateTime), " UTC, rev:", r.Revision)
}

// findCause follows a deletion back through the owners, and through their CRDs.
func (n *objectUndo) findCause(ctx context.Context, t *target, began start) (start, error) {
	if _, custom := t.key.Definition(); len(began.object.Owners) == 0 && !custom {
		return began, nil
	}
	starts, keys := map[kube.Key]start{}, map[string]kube.Key{} // by UID
	_, err := t.Search(ctx, n.client, func(c past.Change) error {
		k := n.root.Parse(string(c.Kv.Key))
		if k.IsNoise() || k.Namespace != "" && k.Namespace != t.key.Namespace ||
			c.In.Revision >= began.in.Revision {
			return nil
		}
		if s, ok := startOf(c); ok {
			starts[k], keys[s.object.UID] = s, k
		} else if o := kube.Decode(c.Kv.Value); o.Kind != "" && !o.Deleting {
			delete(starts, k) // it has come back
		}
		return nil
	}, func() bool { return len(keys) > 0 })
	for k := t.key; err == nil; {
		next, _ := k.Definition()
		for _, owner := range began.object.Owners {
			if _, deleted := starts[keys[owner.UID]]; deleted {
				next = keys[owner.UID]
			}
		}
		cause, deleted := starts[next]
		if !deleted || cause.in.Revision >= began.in.Revision {
			break
		}
		n.Say("It has followed the deletion of %s, at %s.", words.Shown(next.String()), when(cause.in))
		k, began = next, cause
	}
	return began, err
}

// noteEarlierDeletions helps after "kubectl delete -f", which may delete a namespace last.
func (n *objectUndo) noteEarlierDeletions(ctx context.Context, t *target, began time.Time) error {
	if !t.key.IsNamespace() || began.IsZero() {
		return nil
	}
	var first past.Revision
	deleted := map[string]bool{}
	recent := past.OldKeys{App: n.App, At: archive.At{Time: began.Add(-lookBack)},
		Selection: past.Selection{Prefix: string(n.root), Namespaces: []string{t.key.Name}}}
	err := recent.Since(ctx, n.client, func(c past.Change) error {
		if c.In.Revision > t.Revision {
			return io.EOF
		}
		k := n.root.Parse(string(c.Kv.Key))
		if k.Namespace != t.key.Name || k.IsNoise() || c.In.Time.Before(recent.At.Time) {
			return nil
		}
		s, ok := startOf(c)
		if ok && len(s.object.Owners) == 0 || c.Deleted && kube.IsEncrypted(c.Previous.GetValue()) {
			if deleted[string(c.Kv.Key)] = true; first.Revision == 0 {
				first = c.In
			}
		}
		return nil
	})
	if first.Revision > 0 {
		n.Note("Warning: in the %.0f minutes before, somebody has deleted %s of %v, the first at %s. "+
			"To bring back these, too: %s", lookBack.Minutes(),
			words.Counted(int64(len(deleted)), "object"), t,
			when(first), past.NamespaceLine(n.root, []string{t.key.Name},
				fmt.Sprint(" --at rev:", first.Revision-1, n.flags)))
	}
	if errors.Is(err, io.EOF) || errors.Is(err, planner.ErrIncomplete) {
		return nil
	}
	return err
}

// checkStillDeleted keeps an old deletion from bringing back what was deleted on purpose since.
func (n *objectUndo) checkStillDeleted(ctx context.Context, t *target) error {
	now, err := past.GetOne(ctx, n.client, n.root.Of(t.key))
	if now == nil || kube.Decode(now.Value).Deleting {
		return err
	}
	return fmt.Errorf("%v exists again. For objects that were deleted later, give --at, "+
		"such as --at 10m. For all that it had before that deletion: %s", t, n.line(""))
}

// collect adds a target to the old objects, with all that its deletion takes with it, and with the
// owners without which it would be deleted again.
func (n *objectUndo) collect(ctx context.Context, t *target) error {
	all, family := bulk.Spool{Order: bulk.ByKey}, kube.Family{}
	defer all.Close()
	related := func(k kube.Key) bool {
		return k.Folder != "" && (n.cascade || k.Namespace == "" || k.Namespace == t.key.Name)
	}
	t.Needs = func(key string) bool { return related(n.root.Parse(key)) }
	err := bulk.EachKey(t.Stream(ctx, n.client), func(kv *client.KeyValue) error {
		k := n.root.Parse(string(kv.Key))
		if !related(k) {
			return nil
		}
		if k == t.key {
			t.value = kv.Value
		}
		family[k] = kube.Decode(kv.Value).Metadata()
		return all.Add(bulk.Restoring(kv))
	})
	if err != nil {
		return err
	}
	if problem := "was being deleted already"; t.value == nil || family[t.key].Deleting {
		if t.value == nil {
			problem = "did not exist"
		}
		return fmt.Errorf("%v %s at %v. %s", t, problem, t.At, t.earlierMomentAdvice())
	}
	below, above := family.Below(t.key), family.Above(t.key)
	places := map[string]bool{} // the namespaces in which they can own something
	for k := range below {
		places[k.Namespace] = places[k.Namespace] || k.Folder != kube.Definitions
	}
	return all.Each(func(w bulk.Write) error {
		switch k := n.root.Parse(w.Key); {
		case above[k] && !below[k]:
			n.above[k] = true
		case k == t.key:
		case !below[k]:
			if n.cascade && (places[""] || places[k.Namespace]) &&
				kube.IsEncrypted([]byte(w.Value)) {
				t.hidden = append(t.hidden, k)
			}
			return nil
		case !n.Matches(w.Key):
			return nil
		}
		return n.old.Add(w)
	})
}
