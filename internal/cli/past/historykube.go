package past

import (
	"cmp"
	"encoding/json"
	"path"

	"github.com/cairn-kv/cairn/internal/base/words"
	"github.com/cairn-kv/cairn/internal/undo/kube"
)

// maxDeletions bounds the unfinished deletions that a history remembers.
const maxDeletions = 100_000

// storedObject is what a revision has done to an object of Kubernetes.
type storedObject struct {
	kube.Object
	DeletionBegan bool `json:"deletionBegan,omitempty"`
}

func (o *storedObject) String() string {
	text := words.Shown(o.Kind + " " + path.Join(o.Namespace, o.Name))
	switch {
	case o.DeletionBegan:
		text += ": deletion began"
	case o.Deleting:
		text += ": is being deleted"
	}
	return text
}

// objectOf returns nil if the value is no readable object.
func objectOf(c Change) *storedObject {
	value := c.Kv.Value
	if c.Deleted {
		value = c.Previous.GetValue()
	}
	o := &storedObject{Object: kube.Decode(value).Metadata()}
	if o.Kind == "" {
		return nil
	}
	if o.Deleting = o.Deleting && !c.Deleted; o.Deleting {
		before := kube.Decode(c.Previous.GetValue())
		o.DeletionBegan = before.Kind != "" && !before.Deleting
	}
	return o
}

// deletion is what an undo needs to know of one. Kubernetes first marks an object, and deletes its
// key later. Between the two, it deletes the objects of a namespace or a CRD. The garbage collector
// then deletes what all these have owned.
type deletion struct {
	began      int64  // revision
	key        string // of the object of Kubernetes with which it began
	unfinished bool
	leased     bool // all its keys had a lease, as Events have
}

// followedBy returns the deletion to offer. An expiry does not hide an earlier mistake.
func (d deletion) followedBy(next deletion) deletion {
	if next.leased {
		return cmp.Or(d, deletion{began: next.began})
	}
	return next
}

// follow returns the deletion that a change begins, continues or ends, if any.
func (h *history) follow(c Change, o *storedObject) (d deletion) {
	key := string(c.Kv.Key)
	if !c.Deleted && (o == nil || !o.DeletionBegan) {
		if o == nil || !o.Deleting {
			delete(h.marked, key)
		}
		if o != nil && !o.Deleting {
			delete(h.owners, o.UID) // an undo has brought it back
		}
		return d
	}
	if d = h.cause(key, o); d.began == 0 {
		if d.began = c.In.Revision; o != nil || kube.IsEncrypted(c.Previous.GetValue()) {
			d.key = key
		}
	}
	if d.key == key {
		d.unfinished = !c.Deleted
	}
	if delete(h.marked, key); !c.Deleted && len(h.marked) < maxDeletions {
		h.marked[key] = d
	}
	if len(h.owners) == maxDeletions {
		clear(h.owners) // the collector follows an owner soon
	}
	if o != nil && o.UID != "" {
		h.owners[o.UID] = d
	}
	return d
}

// cause returns the earlier deletion that has led to that of a key, if any.
func (h *history) cause(key string, o *storedObject) deletion {
	root := h.Root()
	k := root.Parse(key)
	definition, _ := k.Definition()
	d := cmp.Or(h.marked[root.Key(kube.Namespaces, k.Namespace)], h.marked[root.Of(definition)],
		h.marked[key])
	for i := 0; o != nil && i < len(o.Owners); i++ {
		d = cmp.Or(d, h.owners[o.Owners[i].UID])
	}
	return d
}

// objectAdvice returns the command that undoes the last deletion of an object.
func (h *history) objectAdvice() string {
	d := h.deletion
	k := h.Root().Parse(d.key)
	_, custom := k.Definition()
	switch {
	case k.IsNamespace() && kube.ValidNamespace(k.Name):
		return NamespaceLine(h.Root(), []string{k.Name}, h.backup.MomentFlag(d.began-1)+h.undoFlags)
	case custom || k.Folder == kube.Definitions: // no built-in controller makes their objects anew
		return UndoLine(d.key, d.began-1, " --cascade"+h.undoFlags)
	case d.unfinished:
		return UndoLine(d.key, d.began-1, " --exact --changed"+h.undoFlags)
	}
	// The prefix would bring back what others have deleted since it began.
	return UndoLine(d.key, d.began-1, " --exact"+h.undoFlags)
}

// Readable returns a value for people. Of Kubernetes' protobuf, that is the metadata.
func Readable(value []byte) string {
	if kube.IsEncrypted(value) {
		return "(encrypted by Kubernetes, " + words.Size(int64(len(value))) + ")"
	}
	if kube.IsStored(value) {
		value = kube.Expand(value)
	}
	if o := kube.Decode(value); o.Kind != "" && !json.Valid(value) {
		metadata, _ := json.Marshal(o) // it has only texts
		return "(protobuf) " + words.Shown(string(metadata))
	}
	return words.Shown(string(value))
}
