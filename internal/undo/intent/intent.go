// Package intent tells what a user has done to the objects of Kubernetes from what Kubernetes has
// done by itself. All writes come from the API server, so only keys and values can show that. The
// result chooses what to offer for an undo. It never decides whether a write is safe.
package intent

import (
	"cmp"
	"strings"

	"github.com/cairn-kv/cairn/internal/undo/kube"
)

const (
	maxDeletions = 50_000 // that a tracker remembers
	maxName      = 1024   // bytes of a key or a UID; an API server writes no longer one
)

// RootOf returns the prefix of the API server that has written a value, or "". Below another than
// the usual prefixes, it needs a readable object that fits its key.
func RootOf(key string, value []byte) kube.Root {
	if !strings.HasPrefix(key, "/") || len(key) > maxName {
		return ""
	}
	for _, root := range []kube.Root{kube.DefaultRoot, kube.OpenShiftRoot} {
		if root.Parse(key).Folder != "" && kube.IsStored(value) {
			return root
		}
	}
	o := kube.Decode(value)
	for i := 1; i < len(key) && o.UID != ""; i++ {
		root := kube.Root(key[:i+1])
		if key[i] != '/' {
			continue
		}
		if k := root.Parse(key); k.Folder != "" && k.Name == o.Name && k.Namespace == o.Namespace {
			return root
		}
	}
	return ""
}

// Deletion is one request of a user or a controller, with all that follows from it. Kubernetes
// first marks an object, and deletes its key later. Between the two, it deletes the objects of a
// namespace or a CRD. The garbage collector then deletes what all these have owned.
type Deletion struct {
	Began      int64 // revision
	Root       kube.Root
	Key        string // of the object with which it began
	Unfinished bool   // that object is only marked
	Automatic  bool   // Kubernetes has begun it
}

// Verdict is what one change means.
type Verdict struct {
	Root kube.Root // empty if the key has no object
	Kind string    // empty if the object is encrypted, or was not decoded
	// Automatic is set if there is nothing to take back: Kubernetes has made the change by itself,
	// and would make the object anew if it were needed.
	Automatic bool
	// Deletion is the one that the change is a part of, if any.
	Deletion Deletion
	// Begins is set if the object was not being deleted before.
	Begins bool
	Helm   HelmRole
}

// HelmRole is what an object is to Helm.
type HelmRole struct {
	Release    kube.Release // that has installed it, or whose record it is
	IsRecord   bool
	Unsure     bool // the record is not readable, so the release may have another namespace
	Uninstalls bool // it is a record or a hook that only an uninstall writes
}

func helmRoleOf(k kube.Key, o kube.Object) HelmRole {
	if _, isRecord := kube.RecordOf(k); isRecord {
		release, isKnown := o.ReleaseIn(k)
		return HelmRole{Release: release, IsRecord: true, Unsure: !isKnown,
			Uninstalls: strings.HasPrefix(o.ReleaseStatus(), "uninstall")}
	}
	return HelmRole{Release: o.Release(), Uninstalls: o.IsUninstallHook()}
}

// Change is one change of one key. A value is nil if it is missing or not known.
type Change struct {
	Revision int64
	Key      string
	Before   []byte
	After    []byte
	Deleted  bool
}

// Tracker follows changes in the order of their revisions. The zero value is ready.
type Tracker struct {
	root   kube.Root           // of the last object
	marked map[string]Deletion // the unfinished ones, by key
	causes map[string]Deletion // those that others may follow: by UID, and by the key of a Service
}

// Add takes the next change.
func (t *Tracker) Add(c Change) Verdict {
	_, custom := t.root.Parse(c.Key).Definition()
	if t.root != "" && custom && isStatusOfCustomResource(c.Before, c.After) {
		return Verdict{Root: t.root, Automatic: true}
	}
	value := c.After
	if c.Deleted {
		value = c.Before
	}
	root := RootOf(c.Key, value)
	if root == "" && t.root != "" && t.root.Parse(c.Key).Folder != "" && kube.IsStored(value) {
		root = t.root
	}
	if root == "" {
		return Verdict{}
	}
	t.root = root
	k, o := root.Parse(c.Key), kube.Decode(value)
	v := Verdict{Root: root, Kind: o.Kind, Automatic: IsOwn(k, o, value), Helm: helmRoleOf(k, o)}
	// An encrypted value hides its mark.
	hiddenMark := o.Kind == "" && t.marked[root.Key(kube.Namespaces, k.Namespace)].Began > 0
	if !c.Deleted && !o.Deleting && !hiddenMark {
		delete(t.marked, c.Key) // an undo may have brought it back
		delete(t.causes, c.Key)
		delete(t.causes, o.UID)
		v.Automatic = v.Automatic || isOwnWrite(k, c.Before, c.After)
		return v
	}
	own, known := t.marked[c.Key]
	v.Begins = !known && (c.Deleted || c.Before != nil && !kube.Decode(c.Before).Deleting)
	if !known && !v.Begins { // it began before the history
		v.Automatic = true
		return v
	}
	d := cmp.Or(own, t.causeOf(k, o, value),
		Deletion{Began: c.Revision, Root: root, Key: c.Key, Automatic: v.Automatic})
	if d.Key == c.Key {
		d.Unfinished = !c.Deleted
	}
	v.Deletion, v.Automatic = d, v.Automatic || d.Automatic
	if !k.IsNoise() && max(len(c.Key), len(o.UID)) <= maxName {
		t.remember(c, o, d)
	}
	return v
}

// causeOf returns the earlier deletion that has led to that of an object, if any.
func (t *Tracker) causeOf(k kube.Key, o kube.Object, value []byte) Deletion {
	definition, _ := k.Definition()
	d := cmp.Or(t.marked[t.root.Key(kube.Namespaces, k.Namespace)], t.marked[t.root.Of(definition)])
	for _, owner := range o.Owners {
		d = cmp.Or(d, t.causes[owner.UID])
	}
	// These kinds name no owner, although they end with another object.
	other := ""
	switch k.Kind().EndsWith {
	case kube.Services:
		other = t.root.Key(kube.Services, k.Namespace, k.Name)
	case kube.Claims:
		if claim, retained := o.Claim(); !retained {
			other = claim
		}
	case kube.ServiceAccounts:
		annotations := decode(value).Map("metadata", "annotations")
		other, _ = annotations["kubernetes.io/service-account.uid"].(string)
	}
	return cmp.Or(d, t.causes[other])
}

func (t *Tracker) remember(c Change, o kube.Object, d Deletion) {
	if t.marked == nil {
		t.marked, t.causes = map[string]Deletion{}, map[string]Deletion{}
	}
	delete(t.marked, c.Key)
	if !c.Deleted && len(t.marked) < maxDeletions {
		t.marked[c.Key] = d
	}
	if len(t.causes) >= maxDeletions {
		clear(t.causes) // the collector follows an owner soon
	}
	if o.UID != "" {
		t.causes[o.UID] = d
	}
	if o.Kind == "Service" {
		t.causes[c.Key] = d
	}
}
