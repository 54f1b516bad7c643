package kube

import (
	"slices"
	"strconv"

	"google.golang.org/protobuf/encoding/protowire"
)

var (
	metadata    = field{1, "metadata"}
	generation  = field{7, "generation"}
	annotations = field{12, "annotations"}
	finalizers  = field{14, "finalizers"}
	claimRef    = field{4, "claimRef"}
)

// IsProtobuf reports whether the fields of the stored object have numbers, and no names.
func (o Object) IsProtobuf() bool { return !o.body.isJSON }

// Value returns the bytes to store for an edited object.
func (o Object) Value() []byte { return o.encode(o.body) }

// WithStatusOf needs an object of the same version and encoding, whose kind has a status.
func (o Object) WithStatusOf(live Object) Object {
	o.body = o.body.withFieldOf(live.body, status)
	return o
}

// WithFittingStoredVersions adapts the status of a CRD to its spec. The API server would let a user
// remove a version that the list lacks, and could then not read the objects.
func (o Object) WithFittingStoredVersions() Object {
	var names []node
	listed := o.StoredVersions()
	for _, version := range o.body.get(spec).all(member("versions")) {
		name := version.get(member("name"))
		if version.get(member("storage")).number() == 1 || slices.Contains(listed, name.text()) {
			names = append(names, name)
		}
	}
	if names != nil {
		o.body = o.body.with(status, o.body.get(status).withAll(member("storedVersions"), names))
	}
	return o
}

// WithTaintsOf takes the taints with some keys from a live Node, and keeps the others.
func (o Object) WithTaintsOf(live Object, takes func(key string) bool) Object {
	taints := field{5, "taints"}
	part := func(of Object, taken bool) []node {
		return slices.DeleteFunc(of.body.get(spec).all(taints),
			func(n node) bool { return takes(n.get(field{1, "key"}).text()) != taken })
	}
	if o.IsProtobuf() != live.IsProtobuf() ||
		slices.EqualFunc(part(o, true), part(live, true), node.equals) {
		return o
	}

	merged := append(part(o, false), part(live, true)...)
	o.body = o.body.with(spec, o.body.get(spec).withAll(taints, merged))
	return o
}

// WithBindingOf gives a PersistentVolume without a claim that of the live one.
func (o Object) WithBindingOf(live Object) Object {
	oldClaim, _ := o.Claim()
	liveClaim, _ := live.Claim()
	if oldClaim == "" && liveClaim != "" && o.IsProtobuf() == live.IsProtobuf() {
		o.body = o.body.with(spec, o.body.get(spec).withFieldOf(live.body.get(spec), claimRef))
	}
	return o
}

// Generation returns 0 for a kind without generations.
func (o Object) Generation() uint64 { return o.body.get(metadata).get(generation).number() }

// WithGeneration sets it.
func (o Object) WithGeneration(number uint64) Object {
	raw := strconv.AppendUint(nil, number, 10)
	if o.IsProtobuf() {
		raw = protowire.AppendTag(nil, generation.number, protowire.VarintType)
		raw = protowire.AppendVarint(raw, number)
	}
	o.body = o.body.with(metadata, o.body.get(metadata).withRaw(generation, raw))
	return o
}

// WithFinalizers replaces all of them.
func (o Object) WithFinalizers(names []string) Object {
	if slices.Equal(names, o.Finalizers) {
		return o
	}
	var values []node
	for _, name := range names {
		values = append(values, textNode(name, o.body.isJSON))
	}
	o.body = o.body.with(metadata, o.body.get(metadata).withAll(finalizers, values))
	o.Finalizers = names
	return o
}

// WithAnnotation sets one.
func (o Object) WithAnnotation(name, text string) Object {
	meta, value := o.body.get(metadata), textNode(text, o.body.isJSON)
	if o.body.isJSON {
		meta = meta.with(annotations, meta.get(annotations).with(member(name), value))
	} else {
		pair := node{}.with(entryKey, node{data: []byte(name)}).with(entryValue, value)
		meta = meta.withEntry(annotations, name, pair)
	}
	o.body = o.body.with(metadata, meta)
	return o
}

// WithManagersOf takes some entries of managedFields from a live object of the same encoding, and
// keeps the others.
func (o Object) WithManagersOf(live Object, takes func(manager, subresource string) bool) Object {
	managedFields := field{17, "managedFields"}
	part := func(of Object, taken bool) []node {
		return slices.DeleteFunc(of.body.get(metadata).all(managedFields), func(n node) bool {
			manager, subresource := n.get(field{1, "manager"}), n.get(field{8, "subresource"})
			return takes(manager.text(), subresource.text()) != taken
		})
	}
	if !slices.EqualFunc(part(o, true), part(live, true), node.equals) {
		merged := append(part(o, false), part(live, true)...)
		o.body = o.body.with(metadata, o.body.get(metadata).withAll(managedFields, merged))
	}
	return o
}

// WithoutDeletion removes the mark of a deletion that has begun.
func (o Object) WithoutDeletion() Object {
	meta := o.body.get(metadata).withRaw(field{9, "deletionTimestamp"}, nil)
	meta = meta.withRaw(field{10, "deletionGracePeriodSeconds"}, nil)
	o.body, o.Deleting = o.body.with(metadata, meta), false
	return o
}
