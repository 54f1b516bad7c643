package undo

import (
	"context"
	"fmt"

	"github.com/cairn-kv/cairn/client"
	"github.com/cairn-kv/cairn/internal/cli/past"
	"github.com/cairn-kv/cairn/internal/undo/bulk"
	"github.com/cairn-kv/cairn/internal/undo/kube"
)

// collect adds a target to the old objects, with all that its deletion takes with it, and with the
// owners without which it would be deleted again.
func (n *objectUndo) collect(ctx context.Context, t *target) error {
	all, family := bulk.Spool{Order: bulk.ByKey}, kube.Family{}
	defer all.Close()
	if done, err := n.collectOverwritten(ctx, t); done || err != nil {
		return err
	}
	related, err := n.relativesOf(ctx, t)
	if err != nil {
		return err
	}
	t.Needs = func(key string) bool { return related(n.root.Parse(key)) }
	err = bulk.EachKey(t.Stream(ctx, n.client), func(kv *client.KeyValue) error {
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
	if t.value == nil {
		n.warnOfNewerObjects(ctx, t)
		err = fmt.Errorf("%v did not exist at %v. %s", t, t.At, t.earlierMomentAdvice())
		return NoTargetError{err, t.key}
	} else if family[t.key].Deleting {
		return fmt.Errorf("%v was being deleted already at %v. %s", t, t.At, t.earlierMomentAdvice())
	}
	below, above := family.Below(t.key), family.Above(t.key)
	if n.named != nil && !n.named.cascadeGiven {
		folder := remadeFolder(t.key, t.value)
		for k := range below {
			if k.Folder == folder && family[k].Controlled() && n.targetOf(k).key != k {
				n.remade[family[k].UID] = true
			}
		}
	}
	places := map[string]bool{} // the namespaces in which they can own something
	for k := range below {
		places[k.Namespace] = places[k.Namespace] || k.Folder != kube.Definitions
		if k.IsNamespace() && n.targetOf(k).key != k &&
			!related(kube.Key{Folder: "configmaps", Namespace: k.Name}) {
			n.emptied[k] = true
		}
	}
	return all.Each(func(w bulk.Write) error {
		switch k := n.root.Parse(w.Key); {
		case above[k] && !below[k]:
			n.above[k] = true
		case k == t.key:
		case !below[k] && !t.takesAlong(k, w.Value):
			if n.cascade && (places[""] || places[k.Namespace]) &&
				kube.IsEncrypted([]byte(w.Value)) {
				t.hidden = append(t.hidden, k)
			}
			return nil
		case !n.selects(k):
			return nil
		}
		return n.old.Add(w)
	})
}

// collectOverwritten adds only the target if it was never deleted. That also saves a read of all
// objects.
func (n *objectUndo) collectOverwritten(ctx context.Context, t *target) (done bool, _ error) {
	if n.named == nil || n.named.cascade || t.key.HoldsObjects() && !n.named.onlyNamed() {
		return false, nil
	}
	key := n.root.Of(t.key)
	now, err := past.GetOne(ctx, n.client, key)
	if now == nil {
		return false, err
	}
	own := t.Below(key)
	err = bulk.EachKey(own.Stream(ctx, n.client), func(old *client.KeyValue) error {
		if string(old.Key) != key || !n.named.resets(t.key, old.Value, now.Value) {
			return nil
		}
		done, t.value, t.Revision = true, old.Value, own.Revision
		return n.old.Add(bulk.Restoring(old))
	})
	return done, err
}

// selects applies the patterns. Those of `cairn kube` may also have kubectl's names.
func (n *objectUndo) selects(k kube.Key) bool {
	if n.named != nil {
		return n.Matches(append(n.named.NamesOf(k), n.root.Of(k))...)
	}
	return n.Matches(n.root.Of(k))
}
