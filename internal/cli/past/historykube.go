package past

import (
	"encoding/json"
	"fmt"
	"path"

	"github.com/cairn-kv/cairn/internal/cli/kube"
	"github.com/cairn-kv/cairn/internal/cli/layout"
)

// maxDeletions bounds the unfinished deletions that a history remembers.
const maxDeletions = 100_000

// storedObject is what a revision has done to an object of Kubernetes.
type storedObject struct {
	kube.Object
	DeletionBegan bool `json:"deletionBegan,omitempty"`
}

func (o *storedObject) String() string {
	text := layout.Shown(o.Kind + " " + path.Join(o.Namespace, o.Name))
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
// key later. Between the two, it deletes the objects of a namespace.
type deletion struct {
	began      int64  // revision
	key        string // set if it is an object of Kubernetes
	unfinished bool
	namespace  string // set if it is a part of the deletion of a namespace
}

// follow returns the deletion that a change begins or ends, if any.
func (h *history) follow(c Change, o *storedObject) (d deletion) {
	key := string(c.Kv.Key)
	switch {
	case o != nil && o.DeletionBegan:
		if d.began, d.unfinished = c.In.Revision, true; len(h.marked) < maxDeletions {
			h.marked[key] = d.began
		}
	case c.Deleted:
		if d.began = h.marked[key]; d.began == 0 {
			d.began = c.In.Revision
		}
		delete(h.marked, key)
	case o == nil || !o.Deleting:
		delete(h.marked, key)
	}
	if o != nil || kube.IsEncrypted(c.Previous.GetValue()) {
		d.key = key
	}
	if k := h.Root().Parse(key); k.IsNamespace() && kube.ValidNamespace(k.Name) {
		d.namespace = k.Name
	} else if h.marked[h.Root().Key("namespaces", k.Namespace)] > 0 {
		d.namespace = k.Namespace
	}
	return d
}

// advice returns the command that undoes the last deletion.
func (h *history) advice() string {
	flags, d := h.undoFlags+h.PatternFlags(), h.deletion
	switch {
	case d.namespace != "":
		return NamespaceLine(h.Root(), d.namespace, h.undoFlags)
	case d.unfinished:
		return UndoLine(d.key, d.began-1, " --exact --changed"+h.undoFlags)
	case d.key != "": // the prefix would bring back what others have deleted since it began
		return UndoLine(d.key, d.began-1, " --exact"+h.undoFlags)
	case h.Namespace != "":
		return NamespaceLine(h.Root(), h.Namespace, fmt.Sprint(" --at rev:", d.began-1, flags))
	case h.Exact:
		flags = " --exact" + flags
	}
	return UndoLine(h.Prefix, d.began-1, flags)
}

// readable returns a value for people. Of Kubernetes' protobuf, that is the metadata.
func readable(value []byte) string {
	if kube.IsEncrypted(value) {
		return "(encrypted by Kubernetes, " + layout.Size(int64(len(value))) + ")"
	}
	if o := kube.Decode(value); o.Kind != "" && !json.Valid(value) {
		metadata, _ := json.Marshal(o) // it has only texts
		return "(protobuf) " + layout.Shown(string(metadata))
	}
	return layout.Shown(string(value))
}
