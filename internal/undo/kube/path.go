package kube

import "google.golang.org/protobuf/encoding/protowire"

// Step leads from a message to one of its fields. Package manifest finds the steps for names.
type Step struct {
	Number protowire.Number // for protobuf
	Name   string
	// IsEntry is set if the field is a map in protobuf. The step then leads to its item with Name.
	IsEntry bool
}

// Path leads from an object to one of its parts.
type Path []Step

func (s Step) field() field { return field{s.Number, s.Name} }

// Part returns the stored bytes at a path, or nil.
func (o Object) Part(path Path) []byte {
	n, last := o.body, path[len(path)-1]
	for _, step := range path[:len(path)-1] {
		n = n.get(step.field())
	}
	if last.IsEntry {
		return n.pair(last.field(), last.Name).data
	}
	return n.raw(last.field())
}

// WithPartOf takes a part from an object of the same encoding. If that lacks it, the part goes.
func (o Object) WithPartOf(other Object, path Path) Object {
	o.body = o.body.withPartOf(other.body, path)
	return o
}

// Blank returns an object of the same kind without any fields.
func (o Object) Blank() Object {
	blank := node{isJSON: o.body.isJSON}
	if blank.isJSON {
		blank = blank.with(member("apiVersion"), textNode(o.APIVersion, true))
		blank = blank.with(member("kind"), textNode(o.Kind, true))
		blank = blank.with(metadata, node{[]byte("{}"), true})
	}
	return Object{APIVersion: o.APIVersion, Kind: o.Kind, envelope: o.envelope, body: blank}
}

// WithoutMetadata leaves what a person means by the content of an object, and its status.
func (o Object) WithoutMetadata() Object {
	o.body = o.body.withRaw(metadata, nil)
	return o
}

func (n node) withPartOf(other node, path Path) node {
	f := path[0].field()
	if path[0].IsEntry {
		return n.withEntry(f, f.name, other.pair(f, f.name))
	}
	if len(path) == 1 {
		return n.withFieldOf(other, f)
	}
	before := n.get(f)
	after := before.withPartOf(other.get(f), path[1:])
	if after.equals(before) {
		return n // this adds no empty parent
	}
	return n.with(f, after)
}
