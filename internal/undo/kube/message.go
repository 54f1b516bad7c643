package kube

import (
	"bytes"
	"cmp"
	"encoding/json"
	"slices"

	"google.golang.org/protobuf/encoding/protowire"
)

// field names a field in both encodings: built-in kinds are in protobuf, and custom ones in JSON.
type field struct {
	number protowire.Number
	name   string
}

// node is a message, or the value of a field. The zero value is a missing one.
type node struct {
	data   []byte // for a varint, its encoding
	isJSON bool
}

// eachField calls fn with the value and all bytes of each field.
func eachField(b []byte, fn func(number protowire.Number, value, whole []byte)) {
	for len(b) > 0 {
		number, kind, size := protowire.ConsumeField(b)
		if size < 0 {
			return
		}
		_, _, tag := protowire.ConsumeTag(b)
		value := b[tag:size]
		if kind == protowire.BytesType {
			value, _ = protowire.ConsumeBytes(value)
		}
		fn(number, value, b[:size])
		b = b[size:]
	}
}

func (n node) members() (all map[string]json.RawMessage) {
	_ = json.Unmarshal(n.data, &all) // anything else has none
	return all
}

// all returns the values of a repeated field.
func (n node) all(f field) (values []node) {
	if !n.isJSON {
		eachField(n.data, func(number protowire.Number, value, _ []byte) {
			if number == f.number {
				values = append(values, node{data: value})
			}
		})
		return values
	}
	var list []json.RawMessage
	if value := n.members()[f.name]; value != nil && json.Unmarshal(value, &list) != nil {
		list = []json.RawMessage{value}
	}
	for _, value := range list {
		values = append(values, node{value, true})
	}
	return values
}

func (n node) get(f field) node {
	if all := n.all(f); len(all) > 0 {
		return all[len(all)-1]
	}
	return node{isJSON: n.isJSON}
}

func (n node) text() (s string) {
	if !n.isJSON {
		return string(n.data)
	}
	_ = json.Unmarshal(n.data, &s)
	return s
}

// number returns 1 for true.
func (n node) number() (x uint64) {
	switch {
	case !n.isJSON:
		x, _ = protowire.ConsumeVarint(n.data)
	case bytes.Equal(n.data, []byte("true")):
		x = 1
	default:
		_ = json.Unmarshal(n.data, &x)
	}
	return x
}

// entry returns the text that a map has for a name.
func (n node) entry(f field, name string) string {
	if n.isJSON {
		return n.get(f).get(member(name)).text()
	}
	return n.pair(f, name).get(entryValue).text()
}

// In protobuf, a map is a list of pairs with these fields.
var (
	entryKey   = field{number: 1}
	entryValue = field{number: 2}
)

// pair returns the item of a map in protobuf that has a name.
func (n node) pair(f field, name string) node {
	for _, pair := range n.all(f) {
		if pair.get(entryKey).text() == name {
			return pair
		}
	}
	return node{}
}

// withEntry is the inverse of pair. It sorts the items, as the API server does.
func (n node) withEntry(f field, name string, pair node) node {
	keyOf := func(item node) string { return item.get(entryKey).text() }
	pairs := slices.DeleteFunc(n.all(f), func(item node) bool { return keyOf(item) == name })
	if pair.data != nil {
		pairs = append(pairs, pair)
	}
	slices.SortStableFunc(pairs, func(a, b node) int { return cmp.Compare(keyOf(a), keyOf(b)) })
	return n.withAll(f, pairs)
}

func (n node) equals(other node) bool { return bytes.Equal(n.data, other.data) }

func textNode(text string, isJSON bool) node {
	if !isJSON {
		return node{data: []byte(text)}
	}
	quoted, _ := json.Marshal(text) // a string has no error
	return node{quoted, true}
}

// raw returns all bytes of a field, or nil. In protobuf, they include the tags.
func (n node) raw(f field) (b []byte) {
	if n.isJSON {
		return n.members()[f.name]
	}
	eachField(n.data, func(number protowire.Number, _, whole []byte) {
		if number == f.number {
			b = append(b, whole...)
		}
	})
	return b
}

// with returns a message in which a field has another text or message.
func (n node) with(f field, value node) node {
	if n.isJSON {
		return n.withRaw(f, value.data)
	}
	tag := protowire.AppendTag(nil, f.number, protowire.BytesType)
	return n.withRaw(f, protowire.AppendBytes(tag, value.data))
}

// withAll is the inverse of all, for texts and messages.
func (n node) withAll(f field, values []node) node {
	var raw []byte
	var list []json.RawMessage
	for _, value := range values {
		if n.isJSON {
			list = append(list, value.data)
		} else {
			raw = append(raw, node{}.with(f, value).data...)
		}
	}
	if list != nil {
		raw, _ = json.Marshal(list) // all parts are valid
	}
	return n.withRaw(f, raw)
}

func (n node) withFieldOf(other node, f field) node { return n.withRaw(f, other.raw(f)) }

// withRaw is the inverse of raw.
func (n node) withRaw(f field, raw []byte) node {
	if bytes.Equal(n.raw(f), raw) {
		return n
	}
	var b []byte
	if n.isJSON {
		all := n.members()
		if all == nil {
			all = map[string]json.RawMessage{}
		}
		all[f.name] = raw
		if raw == nil {
			delete(all, f.name)
		}
		b, _ = json.Marshal(all) // all parts are valid
		return node{b, true}
	}
	eachField(n.data, func(number protowire.Number, _, whole []byte) {
		if number > f.number { // with the API server's order, equal messages have equal bytes
			b, raw = append(b, raw...), nil
		}
		if number != f.number {
			b = append(b, whole...)
		}
	})
	return node{data: append(b, raw...)}
}
