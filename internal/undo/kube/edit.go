package kube

import (
	"bytes"
	"slices"
	"strconv"

	"google.golang.org/protobuf/encoding/protowire"
)

var (
	metadata   = field{1, "metadata"}
	generation = field{7, "generation"}
	claimRef   = field{4, "claimRef"}
)

// assignedFields are those of a spec that Kubernetes sets once. No request can take them back.
var assignedFields = map[string][]field{
	"Pod":                   {{10, "nodeName"}},
	"PersistentVolumeClaim": {{3, "volumeName"}},
	"Node":                  {{1, "podCIDR"}, {7, "podCIDRs"}, {3, "providerID"}},
}

// AssignedFields returns the names of the fields in the spec of a built-in kind that Kubernetes
// sets once.
func AssignedFields(kind string) (names []string) {
	for _, f := range assignedFields[kind] {
		names = append(names, f.name)
	}
	return names
}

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
	same := func(a, b node) bool { return bytes.Equal(a.data, b.data) }
	if o.IsProtobuf() != live.IsProtobuf() ||
		slices.EqualFunc(part(o, true), part(live, true), same) {
		return o
	}

	merged := append(part(o, false), part(live, true)...)
	o.body = o.body.with(spec, o.body.get(spec).withAll(taints, merged))
	return o
}

// WithAssignmentsOf takes the node of a Pod, the ranges of a Node, and the binding of a volume.
func (o Object) WithAssignmentsOf(live Object) Object {
	if o.APIVersion != "v1" || o.IsProtobuf() != live.IsProtobuf() {
		return o
	}
	fields := assignedFields[o.Kind]
	if o.Kind == "PersistentVolume" {
		oldClaim, _ := o.Claim()
		liveClaim, _ := live.Claim()
		if oldClaim == "" && liveClaim != "" {
			fields = []field{claimRef}
		}
	}

	for _, f := range fields {
		own, other := o.body.get(spec), live.body.get(spec)
		if len(other.get(f).data) > 0 && !bytes.Equal(own.raw(f), other.raw(f)) {
			o.body = o.body.with(spec, own.withFieldOf(other, f))
		}
	}
	return o
}

// WithGenerationAbove leaves a kind without generations as it is.
func (o Object) WithGenerationAbove(live Object) Object {
	last := live.body.get(metadata).get(generation).number()
	if last == 0 {
		return o
	}
	raw := strconv.AppendUint(nil, last+1, 10)
	if o.IsProtobuf() {
		raw = protowire.AppendTag(nil, generation.number, protowire.VarintType)
		raw = protowire.AppendVarint(raw, last+1)
	}
	o.body = o.body.with(metadata, o.body.get(metadata).withRaw(generation, raw))
	return o
}

// WithoutDeletion removes the mark of a deletion that has begun.
func (o Object) WithoutDeletion() Object {
	meta := o.body.get(metadata).withRaw(field{9, "deletionTimestamp"}, nil)
	meta = meta.withRaw(field{10, "deletionGracePeriodSeconds"}, nil)
	o.body, o.Deleting = o.body.with(metadata, meta), false
	return o
}
